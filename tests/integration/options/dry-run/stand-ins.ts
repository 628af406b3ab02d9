/**
 * The functions at which a command hands its work to a node, a group or a long job. Each stand-in records
 * what it was given. Where a command passes on all of its flags, the stand-in is further down or picks
 * the fields that the original reads, because every flag would otherwise seem to have an effect.
 */
import type { Replacement, Replacements } from './replace-declarations.ts';

/** What the current command has handed over. */
export const handovers: unknown[] = [];

const record = (...facts: unknown[]): void => void handovers.push(facts);
const ok = (value?: unknown) => ({ ok: true, value });
const nothing = (): undefined => undefined;
const CLOSABLE = { close: async (): Promise<void> => undefined };

const returning =
  (value: unknown): Replacement =>
  () =>
  () =>
    value;

type Pick = (...args) => unknown;
const first: Pick = (argument) => argument;

/** Records a call, and continues with `result`, or without one with the original function. */
const recording =
  (pick: Pick, result?: unknown): Replacement =>
  (original) =>
  (...args) => {
    record(original.name, pick(...args));
    return result ?? original(...args);
  };

/** Records a call, and ends the command there. */
const stopping =
  (pick: Pick = first): Replacement =>
  (original) =>
  (...args) => {
    record(original.name, pick(...args));
    throw new Error('The dry run ends here.');
  };

/** This node has already shut down, so the command goes through its start and returns. */
const NODE = {
  id: 'node',
  recovered: [],
  ended: Promise.resolve({ reason: { kind: 'shutdown' } }),
  close: nothing,
  status: () => ({ readiness: { isReady: true }, sandboxes: [] }),
  workers: {
    createWorker({ slots, labels, cheats }) {
      record('createWorker', slots, labels, cheats());
      return { run: ok };
    },
  },
};

const NODES: Replacements = {
  'runtime/start-node.ts': {
    startNodeWith: () => async (_features, options, _ports, openEndpoints) => {
      record('startNode', options);
      await openEndpoints?.(NODE);
      return ok(NODE);
    },
  },
  'api/control/server.ts': {
    startControlServer: returning(ok(CLOSABLE)),
    startGroupServer: returning(ok(CLOSABLE)),
  },
  'cli/gateway/gateway-process.ts': {
    freePort: returning(0),
    startGatewayProcess:
      () =>
      ({ httpPort, httpHost, httpName, behindProxy, trustedProxies, loginFile, auditReads }) =>
        httpPort === undefined
          ? undefined
          : record(
              'startGatewayProcess',
              httpPort,
              httpHost,
              httpName,
              behindProxy,
              trustedProxies,
              loginFile,
              auditReads,
            ),
  },
  'api/http/gateway.ts': { startGateway: stopping(({ extensions: _, ...options }) => options) },
  'cli/cluster/startup-checks.ts': { startChecks: returning(nothing) },
  'cli/cluster/feature-monitors.ts': { startFeatureMonitors: returning(nothing) },
  'cli/shared/stop-signals.ts': { onStopSignal: returning(nothing) },
  'host/heap-growth.ts': { limitHeapGrowth: returning(undefined) },
};

/** A group is followed to the command line of each node. */
const GROUPS: Replacements = {
  'runtime/cluster/join-cluster.ts': {
    joinOrCreateCluster: recording(
      ({ log: _log, keySeed: _seed, nodes, ...options }) => [options, nodes.length],
      ok({ ...CLOSABLE, cluster: 'dry', access: { url: 'nats://127.0.0.1' }, members: {} }),
    ),
  },
  'ops/groups/start-group.ts': {
    launchSpec: (original) => (dataDir, settings) => {
      const { args, env } = original(dataDir, settings);
      return stopping(() => [args, env])(original)();
    },
  },
  'supervisor/node-group/node-group.ts': {
    NodeGroup: () => ({
      start({ nodes, start }) {
        for (const node of nodes) Promise.try(start, node).catch(nothing);
        const done = async (): Promise<void> => undefined;
        return { nodes: () => [], settled: done, stop: done, ready: ok };
      },
    }),
  },
  'ops/groups/group-operator.ts': {
    GroupOperator: () =>
      class {
        left = new Promise(nothing);
        status = () => ({ nodes: [] });
      },
  },
};

const AUTHORING: Replacements = {
  'host/run-attached.ts': { runAttached: recording(first, 0) },
  'cli/authoring/watch-folder.ts': {
    watchFolder:
      () =>
      async ({ round, signal }) =>
        ok(await round(signal)),
  },
  'cli/authoring/testing/test-folder.ts': { testSkillFolder: stopping((...args) => args) },
  'cli/authoring/import-tools.ts': { importTools: stopping() },
  'features/evolution/evolve.ts': { evolve: stopping((_host, options) => options) },
};

const ADMINISTRATION: Replacements = {
  'transport/nats/connection.ts': {
    dialNats: recording(({ url, credsFile, caFile }) => [url, credsFile, caFile]),
  },
  'cluster/join/invitation.ts': { invite: stopping(({ cluster, nats }) => [cluster, nats]) },
  'ops/members/members.ts': { removeMembers: stopping((_access, selection) => selection) },
  'ops/members/data-key.ts': { startKeyRotation: returning(true), dataKeyStatus: returning({}) },
  'cli/cluster/rotate-key.ts': { follow: stopping(nothing) },
  'cli/gateway/login.ts': { logIn: stopping(({ url }, { tenant, paste }) => [url, tenant, paste]) },
  'ops/members/cluster-access.ts': {
    credentialsBySecret: recording(({ joinSecret, joinSecretFile }) => [
      joinSecret,
      joinSecretFile,
    ]),
    admissionOf: (original) => () => ({
      secrets: () => ({ slots: [] }),
      rotate: stopping((_secret, graceMs) => graceMs)(original),
    }),
  },
  'store/loss/storage-record.ts': { acceptStreams: stopping((_nats, cluster) => cluster) },
  'ops/backup/encryption.ts': { encrypting: recording(nothing) },
  'ops/backup/create-backup.ts': {
    createBackup: stopping(({ source, maxAgeMs, blobStore }) => [
      source?.cluster,
      maxAgeMs,
      blobStore?.address,
      blobStore?.objects !== undefined,
    ]),
  },
  'ops/doctor/run-doctor.ts': {
    runDoctor: stopping(({ cluster, access, isProduction }) => [cluster, access, isProduction]),
  },
  'cli/shared/input.ts': { readStdin: returning(ok('the value of a secret')) },
  'cli/config/secrets.ts': { secretsOf: returning(ok([{ name: 'token' }])) },
  'cli/gateway/key-store.ts': {
    keyStoreOf: (original) => () => ({ create: stopping()(original) }),
  },
  'features/federation/commands/peers.ts': { change: recording((_data, _key, edits) => edits) },
  'features/accounts/commands/disputes.ts': {
    disputesOf: stopping((nodes) => nodes.map(({ name }) => name)),
  },
};

const EXPERIMENTS: Replacements = {
  'api/experiments/run-experiment.ts': {
    runExperiment: stopping(({ ready: { plan, seed, forMs }, load }) => [plan, seed, forMs, load]),
  },
  'chaos/sweep/shrink.ts': { shrink: recording(first, { schedule: [], from: {} }) },
  'entry/test-kit/scenarios/explore.ts': { runSeed: stopping((_prepared, options) => options) },
  'cli/troubleshoot/drill.ts': {
    Drill: () =>
      class {
        end = nothing;
        async run(isManual: boolean) {
          record('drill', isManual);
          return { name: 'drill', toldAfterMs: null, wellAfterMs: null, problems: [] };
        }
      },
  },
  'cli/demo/demo.ts': { showPrices: recording((_node, { json }) => json, 0) },
  'cli/demo/cluster-demo.ts': {
    show: returning(0),
    interruption: returning(undefined),
    dataOf: returning('n1'),
  },
  'cli/demo/price-feed.ts': { startPriceFeed: returning(CLOSABLE) },
  'cli/demo/report-service.ts': { startReportService: returning(CLOSABLE) },
  'cli/demo/sample-model.ts': { startSampleModel: returning(CLOSABLE) },
  'cli/demo/sample-webhook.ts': { startSampleWebhook: returning(CLOSABLE) },
  'cli/demo/network/network-demo.ts': { networkDemo: stopping(nothing) },
};

const RELEASES: Replacements = {
  'features/releases/commands/releases.ts': {
    ownInstallation: returning(ok({ key: 'own', into: 'installed', versions: ['0.0.1'] })),
  },
  'bin/install.mjs': {
    lock: returning(undefined),
    install: stopping(),
    checkInstalled: stopping(),
    checkRelease: stopping((...args) => args),
    checkInstallation: stopping((...args) => args),
  },
};

export const STAND_INS: Replacements = {
  ...NODES,
  ...GROUPS,
  ...AUTHORING,
  ...ADMINISTRATION,
  ...EXPERIMENTS,
  ...RELEASES,
};

/**
 * Starts the services behind the capabilities other than `http` and `kv`: workspaces,
 * notifications, models, memory and virtual actors.
 */

import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  ActorWaits,
  effectsActor,
  type GuardedCaller,
  type HostPermits,
  linesActor,
  type TransientEvent,
} from '../../actors/index.ts';
import type { TraceContext } from '../../contracts/index.ts';
import {
  type Json,
  LIMITS,
  type NodeId,
  type Ports,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';
import type { RunIndex } from '../../runs/index.ts';
import {
  type GuardLink,
  HaltableCalls,
  type HaltCheck,
  type MemoryCall,
  type Models,
  Notifier,
  type Notify,
  SecretStore,
  sharedSecretsOf,
  Workspaces,
} from '../../sandbox/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { NodeConfig } from '../cluster-config/node-config.ts';
import { TenantLimits } from '../config-files/tenants-file.ts';
import { groupDirOf } from '../data-directory/index.ts';
import type { FeatureHost } from '../features/feature-host.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodePorts } from '../node-ports.ts';
import type { TenantStorage } from '../storage/tenant-storage.ts';
import type { NodeTenants } from '../tenants/node-tenants.ts';
import { actorCalls } from './actor-calls.ts';
import type { NodeActors } from './durable-actors.ts';

export interface NodeEffectsParts {
  readonly system: ActorSystem;
  readonly ports: Ports & Pick<NodePorts, 'http'>;
  readonly options: Pick<NodeOptions, 'dataDir' | 'effects'>;
  readonly features: Pick<FeatureHost, 'load'>;
  readonly halted: HaltCheck;
  readonly storage: Pick<TenantStorage, 'admit' | 'isLimited'>;
  readonly config: Pick<NodeConfig, 'document'>;
  readonly tenants: Pick<NodeTenants, 'find'>;
  readonly runs: () => Pick<RunIndex, 'open' | 'find'>;
  /** Passes a transient event to the clients that follow a run. */
  readonly hear: (run: RunId, event: TransientEvent) => void;
  /** Undefined until the node is ready. */
  readonly actors: () => NodeActors | undefined;
  readonly hosts: () => HostPermits;
  readonly guardsOf: (caller: GuardedCaller, trace: TraceContext | undefined) => GuardLink;
  /** Returns the members of the cluster. */
  readonly members: () => readonly { readonly node: NodeId }[];
}

export interface OpenedEffects {
  readonly poolArgs: {
    readonly effects: ActorRef;
    readonly lines: ActorRef;
    readonly secretsFile?: string;
    readonly limitedHosts?: readonly string[];
  };
  readonly tenants: TenantLimits;
  readonly secrets: SecretStore;
  readonly workspaces: Pick<Workspaces, 'endAll'>;
  /** Sends to the operator's notification channels. */
  readonly notify: Notify;
  /** Must be called before the first run. Fails with FILE_FAILED or SECRETS_UNUSABLE. */
  readonly prepare: () => Promise<Result<void>>;
  readonly close: () => Promise<void>;
}

const SECRETS_POLL_MS = 2_000;

/** Creates the services from the operator's configuration. */
export function openNodeEffects(parts: NodeEffectsParts): OpenedEffects {
  const { system, options, ports, features } = parts;
  const { dataDir, effects: { secretsFile, notify = {}, hosts } = {} } = options;
  const file = secretsFile === undefined ? {} : { secretsFile };
  const workspaces = new Workspaces({
    folder: workspaceFolder(dataDir, ports),
    quota: { bytes: LIMITS.workspaceBytes, files: LIMITS.workspaceFiles },
    ports,
    // An in-memory node never resumes a run.
    goesOn: async ({ run }) => {
      if (dataDir === 'memory') return false;
      const found = await parts.runs().find(run);
      return found.ok && found.value?.elapsedMs === null;
    },
  });
  const secrets = new SecretStore({
    env: process.env,
    file: secretsFile,
    shared: sharedSecretsOf(system.node),
    onChange: (names) => {
      if (names.ok) system.log.info('secrets reloaded', { file: secretsFile, names: names.value });
      else
        system.log.error("secrets reload failed; the node's own secrets are unavailable", {
          reason: names.error.message,
        });
    },
  });
  let isClosed = false;
  // Worker threads load the secrets themselves. This poll only reports changes and errors to the
  // operator.
  const pollSecrets = (): void => {
    if (isClosed || secretsFile === undefined) return;
    secrets.load();
    ports.timers.after(SECRETS_POLL_MS, pollSecrets);
  };
  const configDir = dataDir === 'memory' ? undefined : (groupDirOf(dataDir) ?? dataDir);
  const tenants = new TenantLimits(
    configDir,
    ({ message: error }) =>
      system.log.error('tenants.yaml reload failed; keeping the previous limits', { error }),
    () => parts.config.document('tenants'),
    parts.tenants.find,
  );
  const notifier = new Notifier({
    http: ports.http,
    secrets,
    clock: ports.clock,
    channels: notify,
    log: ({ channel, subject, id: _id, html, attachments, ...fields }) =>
      system.log.info(`notification to ${channel}: ${subject}`, {
        ...fields,
        ...(html === undefined ? {} : { htmlLength: html.length }),
        ...(attachments && { attachments: attachments.map(({ name }) => name) }),
      }),
  });
  const models: Models = {
    price: (model) => features.load('models').price(model),
    complete: (request, signal, onText) =>
      features.load('models').complete(request, signal, onText),
    embed: (request, signal) => features.load('models').embed(request, signal),
  };
  const waits = new ActorWaits({
    system,
    members: parts.members,
    mailboxOf: (address) => parts.actors()?.virtual.mailboxOf(address),
  });
  const effects = {
    hosts: parts.hosts,
    guardsOf: parts.guardsOf,
    workspaces,
    notify: notifier,
    models,
    memories: {
      serve: (call: MemoryCall) => serveMemory(call, parts),
    },
    actors: actorCalls(parts.actors, waits, ports),
    calls: new HaltableCalls(parts.halted),
  };
  const ref = treeOf(system).start('services', 'effects', effectsActor, effects);
  const lines = treeOf(system).start('services', 'lines', linesActor, parts.hear);
  return {
    tenants,
    secrets,
    workspaces,
    notify: notifier,
    poolArgs: { effects: ref, lines, ...file, ...(hosts && { limitedHosts: Object.keys(hosts) }) },
    prepare: async () => {
      const loaded = secrets.load();
      pollSecrets();
      // An in-memory node has no workspaces from an earlier incarnation.
      if (!loaded.ok || dataDir === 'memory') return loaded;
      const isUsed = existsSync(workspaceFolder(dataDir, ports));
      const open = isUsed ? await parts.runs().open() : success([]);
      return open.ok ? workspaces.prepare(open.value) : open;
    },
    close: async () => {
      isClosed = true;
      await workspaces.close();
    },
  };
}

async function serveMemory(
  { call, owner, asked }: MemoryCall,
  { features, storage }: NodeEffectsParts,
): Promise<Result<Json>> {
  if ((call === 'remember' || call === 'index') && storage.isLimited(owner.tenant, 'memory')) {
    const admitted = await storage.admit(
      owner.tenant,
      'memory',
      Buffer.byteLength(JSON.stringify(asked)),
    );
    if (!admitted.ok) return admitted;
  }
  return features.load('memories')[call](owner, asked as never);
}

const workspaceFolder = (dataDir: string | 'memory', { random }: Ports): string =>
  dataDir === 'memory'
    ? join(tmpdir(), `skein-workspaces-${Buffer.from(random.bytes(12)).toString('hex')}`)
    : join(dataDir, 'workspaces');

/**
 * Checks based on the running node's status. Without a node, the sandbox check starts a host
 * process itself.
 */
import { counted, ERROR_TABLE } from '../../contracts/index.ts';
import { realProcesses } from '../../host/index.ts';
import { DEGRADED, withoutStorageFull } from '../../runtime/index.ts';
import { type SandboxLevel, startSandbox } from '../../sandbox/index.ts';
import { probeSourceBuilder } from '../../skills/index.ts';
import { type GroupNode, partsOf } from '../../supervisor/index.ts';
import {
  type Check,
  type Finding,
  fail,
  NO_CLUSTER,
  ok,
  type RespondingNode,
  skipped,
  warn,
} from './check.ts';
import { lacksFixes, SECURITY_RELEASES } from './security-releases.ts';

const RECENT_MS = 10 * 60_000;

export const sandboxCheck: Check = {
  layer: 'sandbox',
  needs: [],
  run: async ({ status, ports }) => {
    const [first] = status?.sandboxes ?? [];
    if (status && first && status.sandboxes.length >= status.threads.length)
      return checkSandboxLevel(first.level);
    const sandbox = await startSandbox({ ports, processes: realProcesses, warmHosts: 0 });
    if (!sandbox.ok)
      return fail(
        `a sandbox host process failed to start: ${sandbox.error.message}`,
        'Fix the error above. A host needs a supported Node, an intact install of Skein and permission to start processes: see docs/guides/install.md.',
      );
    await sandbox.value.close();
    if (!status) return checkSandboxLevel(sandbox.value.level);
    return fail(
      `${status.sandboxes.length} of ${status.threads.length} threads have a sandbox`,
      "A host process starts from this shell. Check the node's log for why the node's own hosts do not.",
    );
  },
};

async function checkSandboxLevel(level: SandboxLevel): Promise<Finding> {
  const { isolatedVm, permissions, missing } = level;
  if (!permissions)
    return fail(
      'host processes run without Node’s permission model',
      'Use a supported Node: see docs/guides/install.md.',
    );
  const filter = level.systemCallFilter ? ' with a system call filter' : '';
  const reached = `isolated-vm ${isolatedVm} sandboxes in ${enclosureOf(level)}${filter}`;
  if (lacksFixes('isolatedVm', isolatedVm))
    return warn(
      `${reached}, but lacks the fixes of ${SECURITY_RELEASES.isolatedVm}`,
      'Run `npm install isolated-vm@7`, and restart the node.',
    );
  const ofBundler = await checkBundler(level);
  if (ofBundler) return ofBundler;
  const [first] = missing;
  if (first)
    return warn(
      `${reached}, without ${missing.map(({ layer }) => layer).join(', ')}`,
      `For ${first.layer}: ${first.how}`,
    );
  return ok(`${reached}, all isolation layers active`);
}

/** The bundler needs more files than a host, so on some installations it starts only in a weaker confinement. */
async function checkBundler({ missing }: SandboxLevel): Promise<Finding | undefined> {
  const advice =
    'Check that every user can read the folders of Skein and its packages, and that the temporary folder is writable.';
  const probed = await probeSourceBuilder();
  if (!probed.ok)
    return warn(`uploaded source files cannot be built: ${probed.error.message}`, advice);
  const lost = probed.value.missing
    .map(({ layer }) => layer)
    .filter((name) => !missing.some(({ layer }) => layer === name));
  if (lost.length === 0) return undefined;
  return warn(
    `uploaded source files are built without these layers of a sandbox host: ${lost.join(', ')}`,
    advice,
  );
}

const enclosureOf = ({ enclosure, namespaces }: SandboxLevel): string =>
  enclosure === 'none' ? 'processes' : `${enclosure} (${namespaces.join(', ')})`;

export const slowConsumerCheck: Check = {
  layer: 'slow consumer',
  needs: [],
  run: async ({ access, status, slowConsumers, group = [], ports: { clock } }) => {
    if (!access) return skipped(NO_CLUSTER);
    const slow = slowConsumers ?? status?.cluster?.slowConsumers;
    if (!slow) return skipped('Skein does not manage this server; see slow_consumers in its /varz');
    if (slow.lastAtMs === null) return ok('no slow consumer was disconnected');
    const agoMs = clock.wallMs() - slow.lastAtMs;
    const [id, thread] = slow.last?.split('/') ?? [];
    const { name = id } = group.find(({ node }) => node === id) ?? {};
    const who = name === undefined ? '' : `(${name}, thread ${thread}) `;
    const found = `${counted(slow.count, 'slow consumer was', 'slow consumers were')} disconnected, the last ${who}${Math.round(agoMs / 1_000)} s ago`;
    const advice =
      'Use the load in `skein status` to find the node with a blocked thread or a slow network. It lost the messages that it had not read.';
    return agoMs < RECENT_MS ? fail(found, advice) : warn(found, advice);
  },
};

export const runningNodeCheck: Check = {
  layer: 'running node',
  needs: [],
  run: async ({ status, group, asked = [], dataDir, wasKilled, unsupervised = [] }) => {
    if (group) return checkGroup(group, asked);
    if (unsupervised.length > 0)
      return fail(
        `the group's supervisor is not running; ${unsupervised.join(', ')} are still running without it`,
        'Run `skein up`. The new supervisor adopts the running nodes.',
      );
    if (wasKilled)
      return fail(
        `no node is running; the last one on ${dataDir} was killed, or its machine went down`,
        'Restart it with `skein up`. `skein runs` shows the interrupted runs.',
      );
    if (!status) return skipped(`no node is running on ${dataDir}`);
    const { node, pid, cluster, deadLetters, supervision } = status;
    if (cluster && !cluster.isConnected)
      return fail(
        `${node} is disconnected from NATS`,
        'See the checks above, starting with "server".',
      );
    const { troubles } = status.readiness;
    const degraded = withoutStorageFull(status.readiness.degraded);
    if (troubles.length > 0)
      return fail(
        `${node} is running (process ${pid}) but unhealthy: ${troubles.join('; ')}`,
        'Fix the problem. The node then becomes ready by itself.',
      );
    if (degraded !== undefined)
      return warn(`${node} is running (process ${pid}), ${degraded}`, STORE_ADVICE);
    const restarts = supervision?.totalRestarts ?? 0;
    if (restarts > 0 || deadLetters > 0)
      return warn(
        `${node} is running (process ${pid}), with ${counted(restarts, 'thread restart')} and ${counted(deadLetters, 'dead letter')}`,
        "Check `skein status` and the node's log for the cause.",
      );
    return ok(
      `${node} is running (process ${pid}) with ${counted(status.threads.length, 'thread')}`,
    );
  },
};

const STORE_ADVICE = ERROR_TABLE.STORE_UNAVAILABLE.advice;

/**
 * The minimum share of one node's requests that another must answer. A lower share is not explained
 * by random loss.
 */
const REACHED_SHARE = 0.3;

interface WeakLink {
  readonly from: string;
  readonly to: string;
  /** Whether a request over the link was answered just now. */
  readonly isUp: boolean;
}

/**
 * Lists the links on which most recent probes were lost, although other nodes keep both ends in the
 * cluster. The score is an average that stays low after an outage, so each link is tested again.
 */
const weakLinks = (
  nodes: readonly GroupNode[],
  asked: readonly RespondingNode[],
): Promise<readonly WeakLink[]> =>
  Promise.all(
    asked.flatMap(({ name: from, status, reaches = async () => false }) =>
      (status.cluster?.health ?? []).flatMap(({ node, score }) => {
        const other = nodes.find((each) => each.node === node && each.state === 'ready');
        if (!other || score >= REACHED_SHARE) return [];
        return reaches(node).then((isUp) => ({ from, to: other.name, isUp }));
      }),
    ),
  );

async function checkGroup(
  nodes: readonly GroupNode[],
  asked: readonly RespondingNode[],
): Promise<Finding> {
  const bad = nodes.flatMap(({ name, state, facts, error }) => {
    const why = state === 'ready' ? facts?.troubles.join(', ') : (error?.message ?? state);
    return why ? [`${name}: ${why}`] : [];
  });
  const parts = partsOf(nodes);
  // An isolated node is also unhealthy, because it cannot reach JetStream. If no node can, NATS is the cause.
  const areRunning = nodes.every(({ state }) => state === 'ready');
  if (areRunning && bad.length < nodes.length && parts.length > 1)
    return fail(
      [`the nodes are running but partitioned: ${parts.join(' | ')}`, ...bad].join('. '),
      'Repair the network between the nodes, or their connection to NATS. See `skein runbook partition`.',
    );
  const weak = bad.length === 0 ? await weakLinks(nodes, asked) : [];
  const pairs = weak.flatMap(({ from, to, isUp }) => (isUp ? [] : `${from} cannot reach ${to}`));
  if (pairs.length > 0)
    return fail(
      `${pairs.join(', ')}; other nodes still reach both`,
      'Requests between these nodes fail. Check the network between them, and see `skein runbook partition`.',
    );
  const degraded = nodes.flatMap(({ name, facts }) =>
    (facts?.warnings ?? [])
      .map(withoutStorageFull)
      .flatMap((each) => (each?.startsWith(DEGRADED) ? `${name} is ${each}` : [])),
  );
  if (bad.length === 0 && degraded.length > 0) return warn(degraded.join('; '), STORE_ADVICE);
  if (weak.length > 0)
    return warn(
      `the nodes reach each other, but most recent probes were lost: ${weak.map(({ from, to }) => `${from} to ${to}`).join(', ')}`,
      'This clears shortly after an outage. If it persists, check the network for packet loss.',
    );
  const restarted = nodes.filter(({ restarts }) => restarts > 0);
  if (bad.length === 0 && restarted.length > 0)
    return warn(
      `${counted(nodes.length, 'node of the group is', 'nodes of the group are')} ready; restarted since the group started: ${restarted.map(({ name, restarts }) => `${name}, ${counted(restarts, 'time')}`).join('; ')}`,
      "The group's log shows why each node exited.",
    );
  if (bad.length === 0)
    return ok(`${counted(nodes.length, 'node of the group is', 'nodes of the group are')} ready`);
  return fail(
    `${bad.length} of ${nodes.length} nodes are not ready. ${bad.join('; ')}`,
    'Start with the first node listed, and check its log.',
  );
}

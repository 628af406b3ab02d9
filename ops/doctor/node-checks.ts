/** What the running node says of itself; of the sandbox also without one, by starting a host. */
import { ERROR_TABLE } from '../../contracts/index.ts';
import { realProcesses } from '../../host/index.ts';
import { DEGRADED } from '../../runtime/index.ts';
import { type SandboxLevel, startSandbox } from '../../sandbox/index.ts';
import { type GroupNode, partsOf } from '../../supervisor/index.ts';
import {
  type AskedNode,
  type Check,
  type Finding,
  fail,
  NO_CLUSTER,
  ok,
  skipped,
  warn,
} from './check.ts';

const RECENT_MS = 10 * 60_000;

export const sandboxCheck: Check = {
  layer: 'sandbox',
  needs: [],
  look: async ({ status, ports }) => {
    const [first] = status?.sandboxes ?? [];
    if (status && first && status.sandboxes.length >= status.threads.length)
      return judgeLevel(first.level);
    const sandbox = await startSandbox({ ports, processes: realProcesses, warmHosts: 0 });
    if (!sandbox.ok)
      return fail(
        `no host process starts: ${sandbox.error.message}`,
        'Fix the error above. A host needs a supported Node, an intact install of Skein and permission to start processes: see docs/guides/install.md.',
      );
    await sandbox.value.close();
    if (!status) return judgeLevel(sandbox.value.level);
    return fail(
      `${status.sandboxes.length} of ${status.threads.length} threads have a sandbox`,
      'A host process starts from this shell. The node’s log says why its own do not.',
    );
  },
};

function judgeLevel(level: SandboxLevel): Finding {
  const { isolatedVm, permissions, missing } = level;
  if (!permissions)
    return fail(
      'host processes run without Node’s permission model',
      'Use a supported Node: see docs/guides/install.md.',
    );
  const reached = `sandboxes of isolated-vm ${isolatedVm} in ${enclosureOf(level)}`;
  const [first] = missing;
  const canConnect = level.node.startsWith('v24.') && !level.namespaces.includes('net');
  const network = canConnect
    ? '; Node 24 has no network permission, so only the isolate keeps skills off the network'
    : '';
  if (first)
    return warn(
      `${reached}, without ${missing.map(({ layer }) => layer).join(', ')}${network}`,
      `For ${first.layer}: ${first.how}`,
    );
  return ok(`${reached}, every layer in force`);
}

const enclosureOf = ({ enclosure, namespaces }: SandboxLevel): string =>
  enclosure === 'none' ? 'processes' : `${enclosure} (${namespaces.join(', ')})`;

export const slowConsumerCheck: Check = {
  layer: 'slow consumer',
  needs: [],
  look: async ({ access, status, slowConsumers, group = [], ports: { clock } }) => {
    if (!access) return skipped(NO_CLUSTER);
    const slow = slowConsumers ?? status?.cluster?.slowConsumers;
    if (!slow)
      return skipped('the server counts them: Skein does not run it (slow_consumers in /varz)');
    if (slow.lastAtMs === null) return ok('none was cut off');
    const agoMs = clock.wallMs() - slow.lastAtMs;
    const [id, thread] = slow.last?.split('/') ?? [];
    const { name = id } = group.find(({ node }) => node === id) ?? {};
    const who = name === undefined ? '' : `(${name}, thread ${thread}) `;
    const found = `${slow.count} slow consumers were cut off, the last ${who}${Math.round(agoMs / 1_000)} s ago`;
    const advice =
      'Find the node whose thread is busy or whose way is narrow (its load in `skein status`); it lost what it had not read.';
    return agoMs < RECENT_MS ? fail(found, advice) : warn(found, advice);
  },
};

export const runningNodeCheck: Check = {
  layer: 'running node',
  needs: [],
  look: async ({ status, group, asked = [], dataDir, wasKilled, unsupervised = [] }) => {
    if (group) return judgeGroup(group, asked);
    if (unsupervised.length > 0)
      return fail(
        `the supervisor of the group is gone; ${unsupervised.join(', ')} work on without it`,
        'Start it again with `skein up`: it takes them over.',
      );
    if (wasKilled)
      return fail(
        `none; what ran on ${dataDir} was killed, or its machine went down`,
        'Start it again with `skein up`; `skein runs` shows what was lost with it.',
      );
    if (!status) return skipped(`none runs on ${dataDir}`);
    const { node, pid, cluster, deadLetters, supervision } = status;
    if (cluster && !cluster.isConnected)
      return fail(`${node} has lost its way to NATS`, 'See the layers above, from the server on.');
    const { troubles, degraded } = status.readiness;
    if (troubles.length > 0)
      return fail(
        `${node} runs (process ${pid}) and is in trouble: ${troubles.join('; ')}`,
        'Mend what it names; the node takes work again by itself.',
      );
    if (degraded !== undefined)
      return warn(`${node} runs (process ${pid}), ${degraded}`, MEND_STORE);
    const restarts = supervision?.totalRestarts ?? 0;
    if (restarts > 0 || deadLetters > 0)
      return warn(
        `${node} runs (process ${pid}) after ${restarts} thread restarts, with ${deadLetters} dead letters`,
        'Look at `skein status` and the node’s log for what failed.',
      );
    return ok(`${node} runs (process ${pid}), ${status.threads.length} threads`);
  },
};

const MEND_STORE = ERROR_TABLE.STORE_UNAVAILABLE.advice;

/** Of the questions that one node puts to another; fewer answers are no bad luck. */
const REACHED_SHARE = 0.3;

/** Who does not reach whom, though others keep both in the cluster. */
const apart = (nodes: readonly GroupNode[], asked: readonly AskedNode[]): readonly string[] =>
  asked.flatMap(({ name, status }) =>
    (status.cluster?.health ?? []).flatMap(({ node, score }) => {
      const other = nodes.find((each) => each.node === node && each.state === 'ready');
      return other && score < REACHED_SHARE ? `${name} does not reach ${other.name}` : [];
    }),
  );

function judgeGroup(nodes: readonly GroupNode[], asked: readonly AskedNode[]): Finding {
  const bad = nodes.flatMap(({ name, state, facts, error }) => {
    const why = state === 'ready' ? facts?.troubles.join(', ') : (error?.message ?? state);
    return why ? [`${name}: ${why}`] : [];
  });
  const parts = partsOf(nodes);
  if (bad.length === 0 && parts.length > 1)
    return fail(
      `the nodes run and do not hear each other: ${parts.join(' | ')}`,
      'The network between them is parted, or their way to NATS: mend it. `skein runbook partition` says more.',
    );
  const pairs = apart(nodes, asked);
  if (bad.length === 0 && pairs.length > 0)
    return fail(
      `${pairs.join(', ')}: others keep them together`,
      'What they ask each other fails. Look at the network between the two; `skein runbook partition` says more.',
    );
  const degraded = nodes.flatMap(({ name, facts }) =>
    (facts?.warnings ?? []).flatMap((each) =>
      each.startsWith(DEGRADED) ? `${name} is ${each}` : [],
    ),
  );
  if (bad.length === 0 && degraded.length > 0) return warn(degraded.join('; '), MEND_STORE);
  const again = nodes.filter(({ restarts }) => restarts > 0);
  if (bad.length === 0 && again.length > 0)
    return warn(
      `${nodes.length} nodes of a group are ready; started again since it began: ${again.map(({ name, restarts }) => `${name}, ${restarts} times`).join('; ')}`,
      'The log of the group says why each of them ended.',
    );
  if (bad.length === 0) return ok(`${nodes.length} nodes of a group are ready`);
  return fail(
    `${bad.length} of ${nodes.length} nodes are not ready. ${bad.join('; ')}`,
    'Begin with the first that is named; its log says more.',
  );
}

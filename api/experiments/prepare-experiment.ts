/**
 * Lists fault profiles and checks an experiment against the running nodes. Nothing here injects a
 * fault.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  FAULTS,
  type FaultPlan,
  type LiveNode,
  liveSchedule,
  loadProfile,
  plannedId,
  readFaultPlan,
  simulatedOnly,
} from '../../chaos/index.ts';
import {
  failure,
  MAIN_THREAD,
  type Result,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { nodeDirsIn } from '../../data-directory/index.ts';
import { packageFile, pidIn, realPorts } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import { FAULTS_BARRED_FILE, type NodeStatus } from '../../runtime/index.ts';
import { ControlClient } from '../control/client.ts';

const SEED_MAX = 1_000_000;
const POLL_MS = 500;

/** A built-in fault profile. */
export interface FaultProfile {
  readonly name: string;
  readonly title: string;
  /** False if the profile has faults that only the simulator supports. */
  readonly isLive: boolean;
}

/** Lists the built-in fault profiles. */
export function faultProfiles(): Promise<readonly FaultProfile[]> {
  const names = readdirSync(packageFile('profiles')).map((name) => name.replace(/\.yaml$/, ''));
  return Promise.all(
    names.map(async (name) => {
      const plan = await loadProfile(name);
      const title = plan.ok ? plan.value.title : plan.error.message;
      return { name, title, isLive: plan.ok && simulatedOnly(plan.value).length === 0 };
    }),
  );
}

/** A request for an experiment. */
export interface ExperimentRequest {
  /** A file, the name of a built-in profile, or the name of a single fault. */
  readonly profile: string;
  readonly seed?: number | undefined;
  /** How long faults are injected. */
  readonly forMs: number;
  /** The target of a single fault, by the group's node names: `n2`, `n2/t1`, `n1>n2`. */
  readonly target?: string | undefined;
  /** The parameters of a single fault, such as `status=429`. */
  readonly figures?: readonly string[] | undefined;
}

/** A fault plan that has been checked against the running nodes, with its seed. */
export interface PreparedExperiment {
  readonly plan: FaultPlan;
  readonly seed: number;
  readonly forMs: number;
  readonly nodes: readonly LiveNode[];
  readonly natsPid: () => number | undefined;
  /** Fault injection is disabled on these nodes until an operator enables it again. */
  readonly isBarred: boolean;
}

/**
 * Loads and checks an experiment without starting it. `signal` stops the polling of process IDs.
 * Fails with FAULT_PLAN_INVALID, ARGUMENT_INVALID, NODE_UNREACHABLE or NODE_AWAY.
 */
export async function prepareExperiment(
  dataDir: string,
  {
    profile,
    forMs,
    seed = Math.floor(realPorts.random.next() * SEED_MAX),
    ...of
  }: ExperimentRequest,
  signal?: AbortSignal,
): Promise<Result<PreparedExperiment>> {
  const loaded = await loadProfile(profile, forMs);
  if (!loaded.ok) return loaded;
  const found = await liveNodes(dataDir, signal);
  if (!found.ok) return found;
  const { nodes, isGroup } = found.value;
  const plan = withTarget(loaded.value, nodes, of);
  if (!plan.ok) return plan;
  const invalid = (pointer: string, what: string, expected: string) =>
    failure('FAULT_PLAN_INVALID', { file: profile, pointer, found: what, expected });
  const natsPid = () => natsPidOf(dataDir);
  const impossible = unsupportedFault(plan.value, { isGroup, hasNats: natsPid() !== undefined });
  if (impossible !== undefined)
    return invalid(
      '/faults',
      impossible,
      'faults that these nodes support (`skein sim` supports all faults)',
    );
  const schedule = liveSchedule({ plan: plan.value, seed, forMs }, nodes);
  const missed = schedule.find(({ target }) => !targetExists(target, nodes))?.target;
  if (missed !== undefined) {
    const known = nodes.map(({ name }, at) => `${plannedId(at)} (${name})`).join(', ');
    return invalid('/faults', `the target ${missed}`, `a running node or thread: ${known}`);
  }
  if (schedule.length === 0) {
    const none = `no fault in ${forMs / 1_000} s on ${nodes.length} nodes`;
    return invalid(
      '/faults',
      none,
      'at least one fault; change the duration, the plan or the group',
    );
  }
  return success({ plan: plan.value, seed, forMs, nodes, natsPid, isBarred: isBarred(dataDir) });
}

/** Returns whether fault injection is disabled on any of these nodes. */
export const isBarred = (dataDir: string): boolean =>
  nodeDirsIn(dataDir).some((folder) => existsSync(join(folder, FAULTS_BARRED_FILE)));

/** Applies the requested target and parameters to a single-fault plan. */
function withTarget(
  plan: FaultPlan,
  nodes: readonly LiveNode[],
  { target, figures }: Pick<ExperimentRequest, 'target' | 'figures'>,
): Result<FaultPlan> {
  if (target === undefined && figures === undefined) return success(plan);
  const [fault, ...more] = plan.faults ?? [];
  if (!fault || more.length > 0 || plan.draw) {
    const argument = target === undefined ? 'with' : 'target';
    const expected = 'the name of a single fault, such as disk-full; a plan sets this in its file';
    return failure('ARGUMENT_INVALID', { argument, found: plan.title, expected });
  }
  const [node = ''] = target?.split(/[/>]/, 1) ?? [];
  const names = nodes.map(({ name }) => name);
  if (target !== undefined && target !== 'cluster' && !names.includes(node))
    return failure('ARGUMENT_INVALID', {
      argument: 'target',
      found: target,
      expected: `one of ${names.join(', ')}`,
    });
  const { target: kind = 'cluster' } = FAULTS[fault.fault] ?? {};
  const shape = { cluster: undefined, node: /^[^/>]+$/, thread: /\//, link: />/ }[kind];
  if (target !== undefined && !shape?.test(target)) {
    const [one = 'n1', two = 'n2'] = names;
    const like = {
      cluster: 'no target, because this fault affects the whole cluster',
      node: one,
      thread: `${one}/t1`,
      link: `${one}>${two}`,
    };
    const expected = kind === 'cluster' ? like.cluster : `a ${kind}, such as ${like[kind]}`;
    return failure('ARGUMENT_INVALID', { argument: 'target', found: target, expected });
  }
  const planned = target?.replace(/[^/>]+/g, (name) => {
    const at = nodes.findIndex((each) => each.name === name);
    return at < 0 ? name : plannedId(at);
  });
  const typed = figures?.map((each) => each.split('=', 2) as [string, string?]);
  const odd = typed?.find(([, value]) => !value || Number.isNaN(Number(value)));
  if (odd) {
    const expected = 'a parameter with a numeric value, such as status=429';
    return failure('ARGUMENT_INVALID', { argument: 'with', found: odd.join('='), expected });
  }
  const own = {
    ...fault,
    ...(planned === undefined ? {} : { target: { names: [planned] } }),
    ...(typed
      ? { attributes: Object.fromEntries(typed.map(([name, value]) => [name, Number(value)])) }
      : {}),
  };
  return readFaultPlan(JSON.stringify({ ...plan, faults: [own] }), 'the command line');
}

/** Returns whether the target's nodes and thread exist. */
function targetExists(target: string, nodes: readonly LiveNode[]): boolean {
  const [node = '', thread] = target.split('/');
  const ids = node.split('>').map((id) => nodes[Number(id.slice(2)) - 1]);
  if (target === 'cluster') return true;
  return ids.every((each) => each?.threads.includes((thread ?? MAIN_THREAD) as ThreadName));
}

function unsupportedFault(
  plan: FaultPlan,
  { isGroup, hasNats }: { readonly isGroup: boolean; readonly hasNats: boolean },
): string | undefined {
  const [simulated] = simulatedOnly(plan);
  if (simulated !== undefined) return `${simulated}, which only the simulator supports`;
  const names = [...(plan.faults ?? []).map(({ fault }) => fault), ...(plan.draw?.faults ?? [])];
  const deadly = names.find((name) => name === 'crash-node' || name === 'stop-node');
  if (deadly !== undefined && !isGroup)
    return `${deadly} on a standalone node, which nothing would restart (use \`skein up --nodes 3\`)`;
  if (names.includes('server-down') && !hasNats)
    return 'server-down with a nats-server that these nodes do not manage';
  return undefined;
}

/** Returns the process ID of the nats-server that these nodes manage. */
export const natsPidOf = (dataDir: string): number | undefined =>
  pidIn(join(dataDir, 'nats', 'nats-server.pid'));

/**
 * Returns a data directory's nodes as fault targets. Their process IDs are refreshed until `signal`
 * aborts. Fails with NODE_UNREACHABLE or NODE_AWAY.
 */
export async function liveNodes(
  dataDir: string,
  signal?: AbortSignal,
): Promise<Result<{ readonly nodes: readonly LiveNode[]; readonly isGroup: boolean }>> {
  const client = new ControlClient(dataDir, () => undefined);
  const statusNow = () => client.get<GroupStatus | NodeStatus>('/v1/status');
  const status = await statusNow();
  if (!status.ok)
    return failure('NODE_UNREACHABLE', {
      endpoint: dataDir,
      reason: 'fault injection needs running nodes',
    });
  const { value } = status;
  const all = 'nodes' in value ? value.nodes : [{ name: value.node, dataDir }];
  const pids = new Map<string, number | null>();
  const refreshPids = async (): Promise<void> => {
    const now = await statusNow();
    const running = now.ok ? now.value : undefined;
    if (running && 'nodes' in running)
      for (const { name, pid } of running.nodes) pids.set(name, pid);
    else if (running) pids.set(running.node, running.pid);
    if (!signal?.aborted) realPorts.timers.after(POLL_MS, () => void refreshPids());
  };
  await refreshPids();
  const nodes: LiveNode[] = [];
  for (const { name, dataDir: own } of all) {
    const node = new ControlClient(own);
    const seen = await node.get<NodeStatus>('/v1/status');
    if (!seen.ok)
      return failure('NODE_AWAY', { reason: `${name} is not responding: ${seen.error.message}` });
    const { node: id, threads } = seen.value;
    nodes.push({
      name,
      id,
      threads: [MAIN_THREAD, ...threads.map((each) => each.name as ThreadName)],
      pid: () => pids.get(name) ?? undefined,
      inject: (request) => node.post('/v1/nodes/self/faults', request),
      reach: (others, timeoutMs) => node.post('/v1/nodes/self/reach', { nodes: others, timeoutMs }),
      hold: (forMs) => client.post(`/v1/nodes/${name}/hold`, { forMs }),
    });
  }
  return success({ nodes, isGroup: 'nodes' in value });
}

/** Which experiments there are, and whom one would meet: nothing is done here. */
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
import { packageFile, pidIn, realPorts } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import { FAULTS_BARRED_FILE, type NodeStatus, nodeDirsIn } from '../../runtime/index.ts';
import { ControlClient } from '../control/client.ts';

const SEED_MAX = 1_000_000;
const LOOK_MS = 500;

/** One that comes with Skein. */
export interface FaultProfile {
  readonly name: string;
  readonly title: string;
  /** False: it has faults that only a simulated machine can have. */
  readonly isLive: boolean;
}

/** The plans that come with Skein. */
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

// --- whom it would meet ---------------------------------------------------------------------------------------------

/** What somebody wants to break. */
export interface ExperimentWanted {
  /** A file, the name of a plan that comes with Skein, or that of a fault. */
  readonly profile: string;
  readonly seed?: number | undefined;
  /** Milliseconds with faults. */
  readonly forMs: number;
  /** Of a plan that is a single fault, as the cluster names its nodes: `n2`, `n2/t1`, `n1>n2`. */
  readonly target?: string | undefined;
  /** Its figures: `status=429`. */
  readonly figures?: readonly string[] | undefined;
}

/** A plan that fits these nodes, with its seed. */
export interface ReadyExperiment {
  readonly plan: FaultPlan;
  readonly seed: number;
  readonly forMs: number;
  readonly nodes: readonly LiveNode[];
  readonly natsPid: () => number | undefined;
  /** They take no faults until somebody lifts that. */
  readonly isBarred: boolean;
}

/** Nothing is done yet. `left`: whoever wanted it is gone. Failures: FAULT_PLAN_INVALID, ARGUMENT_INVALID, NODE_UNREACHABLE, NODE_AWAY. */
export async function readyExperiment(
  dataDir: string,
  {
    profile,
    forMs,
    seed = Math.floor(realPorts.random.next() * SEED_MAX),
    ...of
  }: ExperimentWanted,
  left?: AbortSignal,
): Promise<Result<ReadyExperiment>> {
  const loaded = await loadProfile(profile, forMs);
  if (!loaded.ok) return loaded;
  const found = await liveNodes(dataDir, left);
  if (!found.ok) return found;
  const { nodes, isGroup } = found.value;
  const plan = aimed(loaded.value, nodes, of);
  if (!plan.ok) return plan;
  const wrong = (pointer: string, what: string, expected: string) =>
    failure('FAULT_PLAN_INVALID', { file: profile, pointer, found: what, expected });
  const natsPid = () => natsPidOf(dataDir);
  const impossible = whyImpossible(plan.value, { isGroup, hasNats: natsPid() !== undefined });
  if (impossible !== undefined)
    return wrong('/faults', impossible, 'faults that these nodes can have; `skein sim` has all');
  const schedule = liveSchedule({ plan: plan.value, seed, forMs }, nodes);
  const missed = schedule.find(({ target }) => !isThere(target, nodes))?.target;
  if (missed !== undefined) {
    const known = nodes.map(({ name }, at) => `${plannedId(at)} (${name})`).join(', ');
    return wrong('/faults', `the target ${missed}`, `nodes and threads that run: ${known}`);
  }
  if (schedule.length === 0) {
    const none = `no fault in ${forMs / 1_000} s on ${nodes.length} nodes`;
    return wrong('/faults', none, 'one at least: another time, plan or group');
  }
  return success({ plan: plan.value, seed, forMs, nodes, natsPid, isBarred: isBarred(dataDir) });
}

/** Whether somebody has barred all faults on these nodes. */
export const isBarred = (dataDir: string): boolean =>
  nodeDirsIn(dataDir).some((folder) => existsSync(join(folder, FAULTS_BARRED_FILE)));

/** With the target and the figures that were typed. */
function aimed(
  plan: FaultPlan,
  nodes: readonly LiveNode[],
  { target, figures }: Pick<ExperimentWanted, 'target' | 'figures'>,
): Result<FaultPlan> {
  if (target === undefined && figures === undefined) return success(plan);
  const [fault, ...more] = plan.faults ?? [];
  if (!fault || more.length > 0 || plan.draw) {
    const argument = target === undefined ? 'with' : 'target';
    const expected = 'the name of a single fault, as disk-full; a plan says it in its file';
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
      cluster: 'none: it meets all',
      node: one,
      thread: `${one}/t1`,
      link: `${one}>${two}`,
    };
    const expected = kind === 'cluster' ? like.cluster : `a ${kind}, as ${like[kind]}`;
    return failure('ARGUMENT_INVALID', { argument: 'target', found: target, expected });
  }
  const planned = target?.replace(/[^/>]+/g, (name) => {
    const at = nodes.findIndex((each) => each.name === name);
    return at < 0 ? name : plannedId(at);
  });
  const typed = figures?.map((each) => each.split('=', 2) as [string, string?]);
  const odd = typed?.find(([, value]) => !value || Number.isNaN(Number(value)));
  if (odd) {
    const expected = 'a figure and its number, as status=429';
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

/** Whether there are such nodes, and threads of them. */
function isThere(target: string, nodes: readonly LiveNode[]): boolean {
  const [node = '', thread] = target.split('/');
  const ids = node.split('>').map((id) => nodes[Number(id.slice(2)) - 1]);
  if (target === 'cluster') return true;
  return ids.every((each) => each?.threads.includes((thread ?? MAIN_THREAD) as ThreadName));
}

function whyImpossible(
  plan: FaultPlan,
  { isGroup, hasNats }: { readonly isGroup: boolean; readonly hasNats: boolean },
): string | undefined {
  const [simulated] = simulatedOnly(plan);
  if (simulated !== undefined) return `${simulated}, which only a simulated machine can have`;
  const names = [...(plan.faults ?? []).map(({ fault }) => fault), ...(plan.draw?.faults ?? [])];
  const deadly = names.find((name) => name === 'crash-node' || name === 'stop-node');
  if (deadly !== undefined && !isGroup)
    return `${deadly}, and a node by itself that nobody would start again (\`skein up --nodes 3\`)`;
  if (names.includes('server-down') && !hasNats)
    return 'server-down, and a nats-server that these nodes do not run themselves';
  return undefined;
}

/** Of the server that these nodes run themselves. */
export const natsPidOf = (dataDir: string): number | undefined =>
  pidIn(join(dataDir, 'nats', 'nats-server.pid'));

/** Those of a data directory, for whoever wants to break them, with their processes as they are until they have `left`. Failures: NODE_UNREACHABLE, NODE_AWAY. */
export async function liveNodes(
  dataDir: string,
  left?: AbortSignal,
): Promise<Result<{ readonly nodes: readonly LiveNode[]; readonly isGroup: boolean }>> {
  const client = new ControlClient(dataDir, () => undefined);
  const statusNow = () => client.get<GroupStatus | NodeStatus>('/v1/status');
  const status = await statusNow();
  if (!status.ok)
    return failure('NODE_UNREACHABLE', { endpoint: dataDir, reason: 'faults need nodes that run' });
  const { value } = status;
  const all = 'nodes' in value ? value.nodes : [{ name: value.node, dataDir }];
  const pids = new Map<string, number | null>();
  const look = async (): Promise<void> => {
    const now = await statusNow();
    const running = now.ok ? now.value : undefined;
    if (running && 'nodes' in running)
      for (const { name, pid } of running.nodes) pids.set(name, pid);
    else if (running) pids.set(running.node, running.pid);
    if (!left?.aborted) realPorts.timers.after(LOOK_MS, () => void look());
  };
  await look();
  const nodes: LiveNode[] = [];
  for (const { name, dataDir: own } of all) {
    const node = new ControlClient(own);
    const seen = await node.get<NodeStatus>('/v1/status');
    if (!seen.ok)
      return failure('NODE_AWAY', { reason: `${name} does not answer: ${seen.error.message}` });
    const { node: id, threads } = seen.value;
    nodes.push({
      name,
      id,
      threads: [MAIN_THREAD, ...threads.map((each) => each.name as ThreadName)],
      pid: () => pids.get(name) ?? undefined,
      inject: (wish) => node.post('/v1/nodes/self/faults', wish),
      reach: (others, timeoutMs) => node.post('/v1/nodes/self/reach', { nodes: others, timeoutMs }),
      hold: (forMs) => client.post(`/v1/nodes/${name}/hold`, { forMs }),
    });
  }
  return success({ nodes, isGroup: 'nodes' in value });
}

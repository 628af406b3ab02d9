/**
 * Lists fault profiles and checks an experiment against the running nodes. Nothing here injects a
 * fault.
 */
import {
  FAULTS,
  type FaultEvent,
  type FaultPlan,
  type LiveNode,
  liveSchedule,
  loadProfile,
  plannedId,
  profileNames,
  readFaultPlan,
  scenarioOnly,
  simulatedOnly,
} from '../../chaos/index.ts';
import {
  failure,
  type Json,
  MAIN_THREAD,
  type Result,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { splitTarget } from './fault-target.ts';
import { liveNodes } from './live-nodes.ts';
import { processFaultNotes, unsupportedProcessFault } from './process-fault-rules.ts';
import { natsPidOf } from './stop-faults.ts';

const SEED_MAX = 1_000_000;

/** A built-in fault profile. */
export interface FaultProfile {
  readonly name: string;
  readonly title: string;
  /** False if the profile has faults that only the simulator supports. */
  readonly isLive: boolean;
  /** The profile has faults that act on the clients or releases of a scenario. */
  readonly needsScenario: boolean;
}

/** Lists the built-in fault profiles. */
export function faultProfiles(): Promise<readonly FaultProfile[]> {
  return Promise.all(
    profileNames().map(async (name) => {
      const plan = await loadProfile(name);
      const title = plan.ok ? plan.value.title : plan.error.message;
      const isLive = plan.ok && simulatedOnly(plan.value).length === 0;
      return { name, title, isLive, needsScenario: plan.ok && scenarioOnly(plan.value).length > 0 };
    }),
  );
}

/** A request for an experiment. */
export interface ExperimentRequest {
  /** A file, the name of a built-in profile, or the name of a single fault. */
  readonly profile: string;
  /** The content of a profile file that is on another machine. `profile` then only names it. */
  readonly definition?: Json | undefined;
  readonly seed?: number | undefined;
  /** How long faults are injected. */
  readonly forMs: number;
  /** The target of a single fault, by node names (`n2`, `n2/t1`, `n1>n2`), and its scope (`tool=charge,tenant=acme`). */
  readonly target?: string | undefined;
  /** The parameters of a single fault, such as `status=429`. */
  readonly figures?: readonly string[] | undefined;
  /** A scenario supplies the application and its load, so the plan may have faults that need one. */
  readonly hasScenario?: boolean | undefined;
}

/** A fault plan that has been checked against the running nodes, with its seed. */
export interface PreparedExperiment {
  readonly plan: FaultPlan;
  readonly seed: number;
  readonly forMs: number;
  /** Replaces the schedule that the plan and the seed give. */
  readonly schedule?: readonly FaultEvent[];
  readonly nodes: readonly LiveNode[];
  readonly natsPid: () => number | undefined;
  /** Fault injection is disabled on these nodes until an operator enables it again. */
  readonly isBarred: boolean;
  /** What the operator should know before confirming, such as which nodes are left out. */
  readonly notes: readonly string[];
}

/**
 * Loads and checks an experiment without starting it. `signal` stops the polling of process IDs.
 * Fails with FAULT_PLAN_INVALID, ARGUMENT_INVALID, NODE_UNREACHABLE or NODE_AWAY.
 */
export async function prepareExperiment(
  dataDir: string,
  {
    profile,
    definition,
    forMs,
    hasScenario,
    seed = Math.floor(realPorts.random.next() * SEED_MAX),
    ...of
  }: ExperimentRequest,
  signal?: AbortSignal,
): Promise<Result<PreparedExperiment>> {
  const loaded =
    definition === undefined
      ? await loadProfile(profile, forMs)
      : readFaultPlan(JSON.stringify(definition), profile);
  if (!loaded.ok) return loaded;
  const invalid = (pointer: string, what: string, expected: string) =>
    failure('FAULT_PLAN_INVALID', { file: profile, pointer, found: what, expected });
  const [ofScenario] = hasScenario ? [] : scenarioOnly(loaded.value);
  if (ofScenario !== undefined)
    return invalid(
      '/faults',
      `${ofScenario}, which acts on the clients or releases of a scenario`,
      'an experiment with a scenario, or faults that need none',
    );
  const found = await liveNodes(dataDir, signal);
  if (!found.ok) return found;
  const { nodes, isGroup, isBarred } = found.value;
  const plan = withTarget(loaded.value, nodes, of);
  if (!plan.ok) return plan;
  const natsPid = () => natsPidOf(dataDir);
  const impossible = unsupportedFault(plan.value, {
    isAlone: !isGroup && nodes.length === 1,
    hasNats: natsPid() !== undefined,
  });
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
  const refused = unsupportedProcessFault(schedule, nodes, forMs);
  if (refused) return invalid('/faults', refused.found, refused.expected);
  if (schedule.length === 0) {
    const none = `no fault in ${forMs / 1_000} s on ${nodes.length} nodes`;
    return invalid(
      '/faults',
      none,
      'at least one fault; change the duration, the plan or the group',
    );
  }
  const notes = [...found.value.notes, ...processFaultNotes(schedule, nodes)];
  return success({ plan: plan.value, seed, forMs, nodes, natsPid, isBarred, notes });
}

/** Applies the requested target and parameters to a single-fault plan. */
function withTarget(
  plan: FaultPlan,
  nodes: readonly LiveNode[],
  { target: given, figures }: Pick<ExperimentRequest, 'target' | 'figures'>,
): Result<FaultPlan> {
  if (given === undefined && figures === undefined) return success(plan);
  const [fault, ...more] = plan.faults ?? [];
  if (!fault || more.length > 0 || plan.draw) {
    const argument = given === undefined ? 'with' : 'target';
    const expected = 'the name of a single fault, such as disk-full; a plan sets this in its file';
    return failure('ARGUMENT_INVALID', { argument, found: plan.title, expected });
  }
  const split = splitTarget(given);
  if (!split.ok) return split;
  const { target, scope } = split.value;
  const [node = ''] = target?.split(/[/>]/, 1) ?? [];
  const names = nodes.map(({ name }) => name);
  const indexOf = (wanted: string): number =>
    nodes.findIndex(({ name, id }) => name === wanted || id === wanted);
  if (target !== undefined && target !== 'cluster' && indexOf(node) < 0)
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
      cluster: FAULTS[fault.fault]?.scopes
        ? 'a scope such as tenant=acme, because this fault acts on every node'
        : 'no target, because this fault affects the whole cluster',
      node: one,
      thread: `${one}/t1`,
      link: `${one}>${two}`,
    };
    const expected = kind === 'cluster' ? like.cluster : `a ${kind}, such as ${like[kind]}`;
    return failure('ARGUMENT_INVALID', { argument: 'target', found: target, expected });
  }
  // The part after a slash is a thread, even if a node has that name.
  const planned = target?.replace(/(?<=^|>)[^/>]+/g, (name) => {
    const at = indexOf(name);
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
    ...scope,
    // The work in a scope may execute on any node.
    ...(scope && kind === 'node' && !fault.target && { target: { any: nodes.length } }),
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
  { isAlone, hasNats }: { readonly isAlone: boolean; readonly hasNats: boolean },
): string | undefined {
  const [simulated] = simulatedOnly(plan);
  if (simulated !== undefined) return `${simulated}, which only the simulator supports`;
  const names = [...(plan.faults ?? []).map(({ fault }) => fault), ...(plan.draw?.faults ?? [])];
  const deadly = names.find((name) => name === 'crash-node' || name === 'stop-node');
  if (deadly !== undefined && isAlone)
    return `${deadly} on a single standalone node, which carries the load (use \`skein up --nodes 3\`, or add nodes to the cluster)`;
  if (names.includes('server-down') && !hasNats)
    return 'server-down with a nats-server that these nodes do not manage';
  return undefined;
}

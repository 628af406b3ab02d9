/** How a group answers what its nodes know: from any, from all, or from the one that has it. */

import {
  assertNever,
  failure,
  type Ports,
  type Result,
  type SkeinError,
  success,
  within,
} from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features.ts';
import { realPorts } from '../../host/index.ts';
import { backUp, type Ends, type GroupOperator, type GroupStatus } from '../../ops/index.ts';
import {
  newestApprovals,
  newestLines,
  newestReport,
  newestRuns,
  type RunRecording,
  type RunReport,
  type RunSummary,
  sumCounts,
  withoutStaleMatches,
} from '../../runs/index.ts';
import type { BackedUp, StandingAlert } from '../../runtime/index.ts';
import {
  type ActiveActor,
  askStoppedNode,
  type JournalQuery,
  type NodeActivity,
  onceEach,
} from '../../runtime/index.ts';
import type { ApprovalView } from '../../sandbox/index.ts';
import { type AuditEntry, type AuditSummary, addSummaries } from '../../sandbox/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import { type LogLine, runIn, type SpanRecord, withGaps } from '../../telemetry/index.ts';
import { ControlClient } from './client.ts';
import type { GroupRuns } from './group-runs.ts';

/** One node, as somebody sees it who looks at all. */
export interface NodeLook {
  readonly name: string;
  readonly state: string;
  readonly activity: NodeActivity | null;
}

/** What most answers need to know: it can be told without a supervisor, too. */
export interface NodesOfGroup {
  readonly operator: {
    readonly nodes: () => readonly Pick<GroupNode, 'name' | 'state' | 'dataDir' | 'node' | 'pid'>[];
    readonly status: () => Pick<GroupStatus, 'dataDir'>;
  };
}

export interface Group extends NodesOfGroup {
  readonly operator: GroupOperator;
  readonly runs: GroupRuns;
  readonly timers: Ports['timers'];
}

/** A request that was checked. */
export interface Call<Body = unknown> {
  /** As it came, to be sent on. */
  readonly path: string;
  /** What stands in the path for its first part with a colon. */
  readonly name: string;
  readonly body: Body;
  /** Sends one line of an answer that has many. */
  readonly write: (line: object) => void;
  /** Whoever asked is gone. */
  readonly left: AbortSignal;
}

type Ask = (client: ControlClient) => Promise<Result<unknown>>;

const sentOn =
  ({ path, body }: Call): Ask =>
  (client) =>
    body === undefined ? client.get(path) : client.post(path, body as object);

const READING = ['ready', 'draining', 'drained'];
const isReading = ({ state }: Pick<GroupNode, 'state'>): boolean => READING.includes(state);

const clientsOf = ({ operator }: NodesOfGroup): readonly ControlClient[] =>
  operator
    .nodes()
    .filter(isReading)
    .map(({ dataDir }) => new ControlClient(dataDir));

const noNode = () => failure('NODE_AWAY', { reason: 'no node of the group is ready' });

/** The answer of the first node that gives one; the last failure when none does. */
export async function anyNode(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  let last: Result<unknown> = noNode();
  for (const client of clientsOf(group)) {
    last = await sentOn(call)(client);
    if (last.ok) return last;
  }
  return last;
}

/** Of one node alone: a message may have been run although its answer was lost, so no other is asked after it. */
export async function oneNode(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const [client] = clientsOf(group);
  return client ? sentOn(call)(client) : noNode();
}

/** Of the one that the group calls so. */
export async function nodeNamed(
  { operator }: NodesOfGroup,
  { path, name, body }: Call,
): Promise<Result<unknown>> {
  const nodes = operator.nodes();
  const found = nodes.find((node) => node.name === name || node.node === name);
  if (!found) {
    const expected = nodes.map((node) => node.name).join(', ');
    return failure('ARGUMENT_INVALID', { argument: 'node', found: name.slice(0, 100), expected });
  }
  const own = path.replace(encodeURIComponent(name), 'self');
  return new ControlClient(found.dataDir).post(own, body as object);
}

/** Nodes that run copy their own databases. */
export function backUpGroup(
  { operator }: NodesOfGroup,
  { body }: Call<{ readonly folder: string }>,
): Promise<Result<BackedUp>> {
  const nodes = operator.nodes().map((node) => ({
    name: node.name,
    backUp: (folder: string): Promise<Result<BackedUp>> =>
      node.pid === null
        ? backUp(node.dataDir, folder)
        : new ControlClient(node.dataDir).post('/v1/backups', { folder }),
  }));
  return backUp(operator.status().dataDir, body.folder, nodes);
}

/** What every node has to do. Of several failures the first counts. */
export async function everyNode(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const answers = await Promise.all(clientsOf(group).map(sentOn(call)));
  const failures = answers.filter((answer) => !answer.ok);
  // What one has removed another may not find any more.
  const failed = failures.find(({ error }) => error.code !== 'SKILL_NOT_FOUND') ?? failures[0];
  const isDone = failures.length < answers.length && failed?.error.code === 'SKILL_NOT_FOUND';
  return (isDone ? undefined : failed) ?? answers.find(({ ok }) => ok) ?? noNode();
}

/** Of the one that has what is meant. */
export const whoeverHas = async (group: NodesOfGroup, call: Call): Promise<Result<unknown>> =>
  unlessAway(
    group.operator.nodes().filter((node) => !isReading(node)),
    await ofWhoeverHas(clientsOf(group), sentOn(call)),
  );

export const approvalsOfGroup = (group: NodesOfGroup, { path }: Call): Promise<Result<unknown>> =>
  approvalsOfAll(clientsOf(group), path);

/**
 * Any node gathers the spans of all that run; its own threads are named by it, as those of the others are. What nodes have that do not run stands
 * in their journals.
 */
export async function traceOfGroup(
  { operator }: NodesOfGroup,
  { path, name: trace }: Call,
): Promise<Result<unknown>> {
  const stopped = operator.nodes().filter(({ pid }) => pid === null);
  const asked = stopped.map(async ({ node, dataDir }) => {
    const query = { kind: 'trace', trace } as const;
    const spans = await stoppedNode(dataDir).post<readonly SpanRecord[]>('', query);
    return spans.ok ? namedBy(node, spans.value) : [];
  });
  const left = (await Promise.all(asked)).flat();
  let last: Result<unknown> = noNode();
  for (const { node, dataDir } of operator.nodes().filter(isReading)) {
    const spans = await new ControlClient(dataDir).get<readonly SpanRecord[]>(path);
    if (spans.ok) left.push(...namedBy(node, spans.value));
    last = spans;
    // One node has asked the others, unless there is no way to them.
    if (spans.ok && runIn(spans.value)) break;
  }
  return left.length > 0 ? success(withGaps(onceEach(left))) : last;
}

const namedBy = (node: string | null, spans: readonly SpanRecord[]): readonly SpanRecord[] =>
  spans.map((span) =>
    span.thread.includes('/') || node === null
      ? span
      : { ...span, thread: `${node}/${span.thread}` },
  );

const SOON_MS = 3_000;
/** Undefined: it stands still, perhaps since it was asked. */
async function inTime<T>(asked: Promise<Result<T>>): Promise<Result<T> | undefined> {
  const answer = await within(realPorts.timers, SOON_MS, asked);
  return answer === 'late' ? undefined : answer;
}

/** Lists of all nodes as one. */
const listOfAll =
  <T>() =>
  async (group: NodesOfGroup, { path }: Call): Promise<Result<readonly T[]>> => {
    const answers = await Promise.all(
      clientsOf(group).map((client) => inTime(client.get<readonly T[]>(path))),
    );
    return success(answers.flatMap((answer) => (answer?.ok ? answer.value : [])));
  };
export const actorsOfGroup = listOfAll<ActiveActor>();

/** A node that does not answer is there without what it does. */
export async function activityOfGroup({ operator }: NodesOfGroup, { path }: Call) {
  const asked = operator.nodes().map(async (node): Promise<NodeLook> => {
    const client = new ControlClient(node.dataDir);
    const looks = isReading(node) ? await inTime(client.get<readonly NodeLook[]>(path)) : undefined;
    const activity = looks?.ok ? (looks.value[0]?.activity ?? null) : null;
    return { name: node.name, state: node.state, activity };
  });
  return success(await Promise.all(asked));
}

export const alertsOfGroup = listOfAll<StandingAlert>();

/** A question to the journals is put to every one that can be read: that of a node without a process lies open. */
export async function queryGroup(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const query = Object(call.body) as { readonly kind?: unknown; readonly decision?: unknown };
  if (query.decision !== undefined || query.kind === 'receipt') return whoeverHas(group, call);
  if (!JOURNAL_QUERIES.has(query.kind)) return anyNode(group, call);
  const journals = group.operator.nodes().flatMap((node) => {
    if (node.pid === null) return [stoppedNode(node.dataDir)];
    return isReading(node) ? [new ControlClient(node.dataDir)] : [];
  });
  // Its supervisor has something to say, too.
  if (query.kind === 'logs') journals.push(stoppedNode(group.operator.status().dataDir));
  const wanted = { ...(query as JournalQuery), isHere: true } as JournalQuery;
  if (journals.length === 0) return noNode();
  // What stands in the journal of a node without a process was read.
  const away = group.operator.nodes().filter((node) => node.pid !== null && !isReading(node));
  if (isWhole(wanted) && away.length > 0)
    return unlessAway(away, failure('RUN_NOT_FOUND', { runId: '' }));
  return unlessAway(away, await askAll(journals, wanted));
}

/** What no node has that answers one may have that does not, for now. */
function unlessAway(
  away: readonly Pick<GroupNode, 'name' | 'state'>[],
  found: Result<unknown>,
): Result<unknown> {
  if (found.ok || away.length === 0 || !NOT_HERE.has(found.error.code)) return found;
  const names = away.map(({ name, state }) => `${name} (${state})`).join(', ');
  return failure('NODE_AWAY', { reason: `${names} may have it, and does not answer` });
}

/** Who answers a question: a running node, or the journal of one that is stopped. */
export type Asked = Pick<ControlClient, 'post'>;

/** Answers from the disk of a node that does not run. */
export const stoppedNode = (dataDir: string): Asked => ({
  post: <T>(_path: string, query: object) =>
    askStoppedNode(dataDir, query as JournalQuery, realPorts.timers, NODE_FEATURES) as Promise<
      Result<T>
    >,
});

const JOURNAL_QUERIES: ReadonlySet<unknown> = new Set<JournalQuery['kind']>([
  'runs',
  'run',
  'budget',
  'recording',
  'trace',
  'logs',
  'ends',
  'last-outcome',
  'audit',
  'audit-summary',
]);

/** Why a node is missing in an answer that the others give. */
const MISSING: ReadonlySet<string> = new Set([
  'JOURNAL_CORRUPT',
  'JOURNAL_UNAVAILABLE',
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
]);

/** An audit with a hole proves nothing, so it fails where a list of runs would go without. */
const WHOLE: ReadonlySet<JournalQuery['kind']> = new Set(['audit', 'audit-summary'] as const);

const isWhole = (query: JournalQuery): boolean =>
  WHOLE.has(query.kind) || (query.kind === 'runs' && query.isWhole === true);

/** A question to a journal, put to all. Those that cannot be read hide the others from nobody: whoever asks says that they are missing. */
export async function askAll(
  asked: readonly Asked[],
  query: JournalQuery,
  onMissing: (error: SkeinError) => void = () => undefined,
): Promise<Result<unknown>> {
  const answers = await Promise.all(asked.map((each) => each.post<never>('/v1/queries', query)));
  const good = answers.flatMap((answer) => (answer.ok ? [answer.value] : []));
  // Of a run its own node alone knows.
  const isOfOne = ['budget', 'run', 'recording'].includes(query.kind) && good.length > 0;
  const failures = answers.flatMap((answer) => (answer.ok ? [] : [answer.error]));
  const mayMiss = good.length > 0 && !isWhole(query);
  const missing = failures.filter(({ code }) => mayMiss && MISSING.has(code));
  for (const error of missing) onMissing(error);
  // Whoever has a run and cannot read it knows more than those that have not.
  const left = failures.filter((each) => !isOfOne && !missing.includes(each));
  const error = left.find(({ code }) => code !== 'RUN_NOT_FOUND') ?? left[0];
  if (error) return { ok: false, error };
  const one = asOne(query, good);
  if (query.kind !== 'runs') return success(one);
  return success(
    await withoutStaleMatches(one as readonly RunSummary[], query, async (again) => {
      const now = await askAll(asked, { ...again, isHere: true });
      return now.ok ? (now.value as readonly RunSummary[]) : [];
    }),
  );
}

function asOne(query: JournalQuery, answers: readonly unknown[]): unknown {
  switch (query.kind) {
    case 'runs':
      return newestRuns(answers as readonly RunSummary[][], query.limit);
    case 'audit': {
      const all = answers.flat() as readonly AuditEntry[];
      return all.toSorted((a, b) => a.atMs - b.atMs).slice(-(query.limit ?? 100));
    }
    case 'audit-summary':
      return addSummaries(answers as readonly AuditSummary[]);
    case 'run':
    case 'budget':
      return newestReport(answers as readonly RunReport[]);
    case 'recording':
      return fullest(answers as readonly RunRecording[]);
    case 'ends':
      return sumCounts(answers as readonly Ends[]);
    case 'logs':
      return newestLines(answers as readonly LogLine[][], query.limit);
    case 'trace':
      return onceEach(answers.flat() as readonly SpanRecord[]);
    case 'last-outcome':
      return answers.find((answer) => answer !== null) ?? null;
    default:
      return assertNever(query, 'question to a group');
  }
}

/** Of a run that has moved each node knows the calls that it made itself; it ended where most were told of. */
const fullest = (all: readonly RunRecording[]): RunRecording | undefined =>
  all.toSorted((one, other) => knownOf(other) - knownOf(one))[0];

const knownOf = ({ calls, outcome }: RunRecording): number =>
  calls.filter(({ effects }) => effects).length + (outcome ? 0.5 : 0);

/** Newest first. */
export async function approvalsOfAll(
  clients: readonly ControlClient[],
  path = '/v1/approvals',
): Promise<Result<readonly ApprovalView[]>> {
  const answers = await Promise.all(
    clients.map((client) => inTime(client.get<readonly ApprovalView[]>(path))),
  );
  const told = answers.flatMap((answer) => (answer?.ok ? [answer.value] : []));
  // Those of a node that stands still are missing; whoever asks is told which node that is.
  const failed = answers.find((answer) => answer?.ok === false);
  if (told.length === 0 && clients.length > 0) return (failed ?? noNode()) as Result<never>;
  return success(newestApprovals(told.flat()));
}

/** Of the node that has what is meant. */
export async function ofWhoeverHas(
  clients: readonly ControlClient[],
  ask: Ask,
): Promise<Result<unknown>> {
  let last: Result<unknown> = failure('NODE_UNREACHABLE', {
    endpoint: 'the group',
    reason: 'none of its nodes answers',
  });
  for (const client of clients) {
    last = await ask(client);
    if (last.ok || !NOT_HERE.has(last.error.code)) return last;
  }
  return last;
}
const NOT_HERE: ReadonlySet<string> = new Set([
  'APPROVAL_NOT_FOUND',
  'RUN_NOT_FOUND',
  'SCHEDULE_NOT_FOUND',
  'DECISION_NOT_FOUND',
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
]);

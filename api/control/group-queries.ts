/**
 * How a group answers a request from its nodes: from any node, from all of them, or from the owner
 * of the resource.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  assertNever,
  failure,
  isRunId,
  type Ports,
  type Result,
  type SkeinError,
  success,
  within,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  backUp,
  type GroupOperator,
  type GroupStatus,
  type OutcomeCounts,
} from '../../ops/index.ts';
import {
  mergeLines,
  newestApprovals,
  newestReport,
  newestRuns,
  type RunRecording,
  type RunReport,
  type RunSummary,
  sumCounts,
  withoutStaleMatches,
} from '../../runs/index.ts';
import { nodeIdIn } from '../../runtime/data-directory/index.ts';
import {
  askStoppedNode,
  type BackedUp,
  deduplicateSpans,
  distinctAlerts,
  type FeatureEntry,
  type JournalQuery,
  type LiveActor,
  type NodeActivity,
  type StandingAlert,
} from '../../runtime/index.ts';
import type { ApprovalView } from '../../sandbox/index.ts';
import {
  type AuditEntry,
  type AuditSummary,
  addSummaries,
  newestEntries,
} from '../../sandbox/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import { type LogLine, runIn, type SpanRecord, withGaps } from '../../telemetry/index.ts';
import { ControlClient } from './client.ts';
import { lastingClients, ownsRun } from './group-clients.ts';
import type { GroupRuns } from './group-runs.ts';
import { type ServingNode, servingNodeOf } from './run-owners.ts';

/** One node's state and current activity. */
export interface NodeSnapshot {
  readonly name: string;
  readonly state: string;
  readonly activity: NodeActivity | null;
}

/** The part of a group that most handlers need. It is also available without a supervisor. */
export interface NodesOfGroup {
  readonly operator: {
    readonly nodes: () => readonly Pick<
      GroupNode,
      'name' | 'state' | 'dataDir' | 'node' | 'pid' | 'facts'
    >[];
    readonly status: () => Pick<GroupStatus, 'dataDir'>;
  };
  /** With these, the values that a stopped node has moved to the blob store can be read. */
  readonly features: readonly FeatureEntry[] | undefined;
}

export interface Group extends NodesOfGroup {
  readonly operator: GroupOperator;
  readonly runs: GroupRuns;
  readonly timers: Ports['timers'];
}

/** A validated control request. */
export interface Call<Body = unknown> {
  /** The original path, for forwarding. */
  readonly path: string;
  /** The value of the route's first path parameter. */
  readonly name: string;
  readonly body: Body;
  /** Sends one line of a streaming response. */
  readonly write: (line: object) => void;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /** The request arrived on a channel, and is forwarded on one. */
  readonly isFrequent?: true | undefined;
}

type Ask = (client: ControlClient) => Promise<Result<unknown>>;

const forward =
  ({ path, body, isFrequent }: Call): Ask =>
  (client) => {
    if (isFrequent) return client.postFrequent(path, body as object);
    return body === undefined ? client.get(path) : client.post(path, body as object);
  };

const lastingClient = lastingClients();

const SERVING_STATES = ['ready', 'draining', 'drained'];
const isServing = ({ state }: Pick<GroupNode, 'state'>): boolean => SERVING_STATES.includes(state);

/** A frequent request about one run goes to its owner first. */
function clientsOf({ operator }: NodesOfGroup, call?: Call): readonly ControlClient[] {
  const nodes = operator.nodes().filter(isServing);
  if (!call?.isFrequent) return nodes.map(({ dataDir }) => new ControlClient(dataDir));
  const { body } = call;
  const run = typeof body === 'object' && body && 'run' in body ? body.run : undefined;
  if (isRunId(run)) nodes.sort((a, b) => Number(ownsRun(b, run)) - Number(ownsRun(a, run)));
  return nodes.map(({ dataDir }) => lastingClient(dataDir));
}

/** Lists the nodes that a gateway may send requests to without the supervisor. */
export function servingNodesOf({ operator }: NodesOfGroup): readonly ServingNode[] {
  return operator
    .nodes()
    .filter(isServing)
    .flatMap(({ node, name, facts }) =>
      node !== null && facts?.partitions ? { ...servingNodeOf(node, facts), name } : [],
    );
}

const noNode = () => failure('NODE_AWAY', { reason: 'no node in the group is ready' });

/** Returns the first successful response, or the last failure. */
export async function anyNode(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  let last: Result<unknown> = noNode();
  for (const client of clientsOf(group, call)) {
    last = await forward(call)(client);
    if (last.ok) return last;
  }
  return last;
}

/**
 * Tries one node and never another: a message may have been processed even though its response was
 * lost.
 */
export async function oneNode(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const [client] = clientsOf(group, call);
  return client ? forward(call)(client) : noNode();
}

/** Forwards the request to the node named in the path. */
export async function nodeNamed({ operator }: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const { name } = call;
  const nodes = operator.nodes();
  const found = nodes.find((node) => node.name === name || node.node === name);
  if (!found) {
    const expected = nodes.map((node) => node.name).join(', ');
    return failure('ARGUMENT_INVALID', { argument: 'node', found: name.slice(0, 100), expected });
  }
  const path = call.path.replace(/^\/v1\/nodes\/[^/]+/, '/v1/nodes/self');
  return forward({ ...call, path })(new ControlClient(found.dataDir));
}

/** Backs up a group. Running nodes copy their own databases. */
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

/** Forwards the request to every node. Returns the first failure, if there is one. */
export async function everyNode(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const answers = await Promise.all(clientsOf(group).map(forward(call)));
  const failures = answers.filter((answer) => !answer.ok);
  // A skill that one node has removed may already be missing on the next.
  const failed = failures.find(({ error }) => error.code !== 'SKILL_NOT_FOUND') ?? failures[0];
  const isDone = failures.length < answers.length && failed?.error.code === 'SKILL_NOT_FOUND';
  return (isDone ? undefined : failed) ?? answers.find(({ ok }) => ok) ?? noNode();
}

/** Forwards the request to the node that owns the resource. */
export const owningNode = async (group: NodesOfGroup, call: Call): Promise<Result<unknown>> =>
  unlessUnavailable(
    group.operator.nodes().filter((node) => !isServing(node)),
    await askOwner(clientsOf(group), forward(call)),
  );

export const approvalsOfGroup = (group: NodesOfGroup, { path }: Call): Promise<Result<unknown>> =>
  approvalsOfAll(clientsOf(group), path);

/**
 * Collects a trace. Any running node gathers the spans of all running nodes; the spans of stopped
 * nodes are read from their journals. Thread names are prefixed with their node.
 */
export async function traceOfGroup(
  { operator }: NodesOfGroup,
  { path, name: trace }: Call,
): Promise<Result<unknown>> {
  const stopped = operator.nodes().filter(({ pid }) => pid === null);
  const pending = stopped.map(async ({ node, dataDir }) => {
    const query = { kind: 'trace', trace } as const;
    const spans = await stoppedNode(dataDir).post<readonly SpanRecord[]>('', query);
    return spans.ok ? prefixThreads(node, spans.value) : [];
  });
  const collected = (await Promise.all(pending)).flat();
  let last: Result<unknown> = noNode();
  for (const { node, dataDir } of operator.nodes().filter(isServing)) {
    const spans = await new ControlClient(dataDir).get<readonly SpanRecord[]>(path);
    if (spans.ok) for (const span of prefixThreads(node, spans.value)) collected.push(span);
    last = spans;
    // This node has queried the others, unless it cannot reach them.
    if (spans.ok && runIn(spans.value)) break;
  }
  return collected.length > 0 ? success(withGaps(deduplicateSpans(collected))) : last;
}

const prefixThreads = (node: string | null, spans: readonly SpanRecord[]): readonly SpanRecord[] =>
  spans.map((span) =>
    span.thread.includes('/') || node === null
      ? span
      : { ...span, thread: `${node}/${span.thread}` },
  );

const RESPONSE_TIMEOUT_MS = 3_000;
/** Returns undefined on a timeout. The node may have frozen after it received the request. */
async function withTimeout<T>(pending: Promise<Result<T>>): Promise<Result<T> | undefined> {
  const answer = await within(realPorts.timers, RESPONSE_TIMEOUT_MS, pending);
  return answer === 'late' ? undefined : answer;
}

/** Concatenates the lists of all nodes. */
const listOfAll =
  <T>() =>
  async (group: NodesOfGroup, { path }: Call): Promise<Result<readonly T[]>> => {
    const answers = await Promise.all(
      clientsOf(group).map((client) => withTimeout(client.get<readonly T[]>(path))),
    );
    return success(answers.flatMap((answer) => (answer?.ok ? answer.value : [])));
  };
export const actorsOfGroup = listOfAll<LiveActor>();

/** A node that does not respond is listed with a null activity. */
export async function activityOfGroup({ operator }: NodesOfGroup, { path }: Call) {
  const pending = operator.nodes().map(async (node): Promise<NodeSnapshot> => {
    const client = new ControlClient(node.dataDir);
    const snapshots = isServing(node)
      ? await withTimeout(client.get<readonly NodeSnapshot[]>(path))
      : undefined;
    const activity = snapshots?.ok ? (snapshots.value[0]?.activity ?? null) : null;
    return { name: node.name, state: node.state, activity };
  });
  return success(await Promise.all(pending));
}

/** Every node lists the alerts of all nodes, which are returned once. */
export async function alertsOfGroup(group: NodesOfGroup, call: Call) {
  const all = await listOfAll<StandingAlert>()(group, call);
  return all.ok ? success(distinctAlerts(all.value)) : all;
}

/**
 * Sends a journal query to every readable journal. The journal of a stopped node is read from disk.
 */
export async function queryGroup(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const query = Object(call.body) as {
    readonly kind?: unknown;
    readonly decision?: unknown;
    readonly isHere?: unknown;
  };
  if (query.kind === 'explain' && query.decision !== undefined && !query.isHere) {
    // The journals come first, because they can be read without NATS.
    const found = await owningNode(group, { ...call, body: { ...query, isHere: true } });
    if (found.ok || found.error.code !== 'DECISION_NOT_FOUND') return found;
  }
  if (query.decision !== undefined || query.kind === 'receipt') return owningNode(group, call);
  if (!JOURNAL_QUERIES.has(query.kind)) return anyNode(group, call);
  if (RUN_QUERIES.has(query.kind)) {
    const answer = await fromCluster(group, call);
    if (answer) return answer;
  }
  const journals = group.operator.nodes().flatMap((node): QuerySource[] => {
    if (node.pid === null) return [stoppedNode(node.dataDir, group.features)];
    return isServing(node) ? [new ControlClient(node.dataDir)] : [];
  });
  // The supervisor has logs of its own.
  if (query.kind === 'logs') journals.push(stoppedNode(group.operator.status().dataDir));
  if (query.kind === 'logs' && !query.isHere) journals.push(logsOutsideGroup(group, call));
  const wanted = { ...(query as JournalQuery), isHere: true } as JournalQuery;
  if (journals.length === 0) return noNode();
  if (WHOLE.has(wanted.kind) && !query.isHere) journals.push(...restOfCluster(group, call));
  // Stopped nodes are not unavailable, because their journals are read directly.
  const unavailable = group.operator
    .nodes()
    .filter((node) => node.pid !== null && !isServing(node));
  if (isWhole(wanted) && unavailable.length > 0)
    return unlessUnavailable(unavailable, failure('RUN_NOT_FOUND', { runId: '' }));
  return unlessUnavailable(unavailable, await askAll(journals, wanted));
}

/**
 * Asks a node, which answers for the whole cluster. Returns undefined if no node is running, in which case the journals still show what the group's nodes last knew.
 */
async function fromCluster(group: NodesOfGroup, call: Call): Promise<Result<unknown> | undefined> {
  const { isHere: _, ...body } = Object(call.body);
  for (const client of clientsOf(group, call)) {
    const answer = await forward({ ...call, body })(client);
    if (answer.ok || !NOT_SERVING.has(answer.error.code)) return answer;
  }
  return undefined;
}

const NOT_SERVING: ReadonlySet<string> = new Set([
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
  'NODE_AWAY',
]);
const RUN_QUERIES: ReadonlySet<unknown> = new Set<JournalQuery['kind']>([
  'runs',
  'run',
  'budget',
  'recording',
  'ends',
  'last-outcome',
]);

/** Returns a source for the audit logs that the group has no journal of: those of remote and lost nodes. */
function restOfCluster(group: NodesOfGroup, { body }: Call): readonly QuerySource[] {
  const [client] = clientsOf(group);
  if (!client) return [];
  const local = group.operator.nodes().flatMap(({ node, pid, dataDir }) => {
    if (pid !== null) return node ?? [];
    return existsSync(join(dataDir, 'journal.db')) ? (node ?? nodeIdIn(dataDir)) : [];
  });
  return [{ post: (path) => client.post(path, { ...Object(body), except: local }) }];
}

/** Returns a source for the logs of the nodes in other data directories. */
function logsOutsideGroup(group: NodesOfGroup, call: Call): QuerySource {
  const post = async (): Promise<Result<readonly LogLine[]>> => {
    const local = new Set<string | null>(group.operator.nodes().map(({ node }) => node));
    const hasOthers = group.operator
      .nodes()
      .some(({ facts }) => facts?.members.some((member) => !local.has(member)));
    const found = hasOthers ? await fromCluster(group, call) : undefined;
    const lines = found?.ok ? (found.value as readonly LogLine[]) : [];
    return success(lines.filter(({ node }) => !local.has(node)));
  };
  return { post: post as QuerySource['post'] };
}

/** Turns "not found" into NODE_AWAY while an unavailable node might hold the resource. */
function unlessUnavailable(
  unavailable: readonly Pick<GroupNode, 'name' | 'state'>[],
  found: Result<unknown>,
): Result<unknown> {
  if (found.ok || unavailable.length === 0 || !NOT_FOUND_CODES.has(found.error.code)) return found;
  const names = unavailable.map(({ name, state }) => `${name} (${state})`).join(', ');
  return failure('NODE_AWAY', {
    reason: `the requested data may be on a node that is not responding: ${names}`,
  });
}

/** A source of query results: a running node, or the journal of a stopped one. */
export type QuerySource = Pick<ControlClient, 'post'>;

/** Answers queries from the data directory of a stopped node. */
export const stoppedNode = (dataDir: string, features?: readonly FeatureEntry[]): QuerySource => ({
  post: <T>(_path: string, query: object) =>
    askStoppedNode(dataDir, query as JournalQuery, realPorts.timers, features) as Promise<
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

/** Errors that leave one node out of a merged result without failing the query. */
const MISSING: ReadonlySet<string> = new Set([
  'JOURNAL_CORRUPT',
  'JOURNAL_UNAVAILABLE',
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
]);

/**
 * An audit log with gaps proves nothing, so these queries fail instead of returning partial
 * results.
 */
const WHOLE: ReadonlySet<JournalQuery['kind']> = new Set(['audit', 'audit-summary'] as const);

const isWhole = (query: JournalQuery): boolean =>
  WHOLE.has(query.kind) || (query.kind === 'runs' && query.isWhole === true);

/**
 * Sends a journal query to all sources and merges the results. An unreadable journal is reported to
 * `onMissing` and does not hide the others.
 */
export async function askAll(
  sources: readonly QuerySource[],
  query: JournalQuery,
  onMissing: (error: SkeinError) => void = () => undefined,
): Promise<Result<unknown>> {
  const answers = await Promise.all(sources.map((each) => each.post<never>('/v1/queries', query)));
  const good = answers.flatMap((answer) => (answer.ok ? [answer.value] : []));
  // Only a run's owner node knows the run, so failures of the other nodes do not matter.
  const isOfOne = ['budget', 'run', 'recording'].includes(query.kind) && good.length > 0;
  const failures = answers.flatMap((answer) => (answer.ok ? [] : [answer.error]));
  const mayMiss = good.length > 0 && !isWhole(query);
  const missing = failures.filter(({ code }) => mayMiss && MISSING.has(code));
  for (const error of missing) onMissing(error);
  // An error from the node that has the run is more informative than RUN_NOT_FOUND from the rest.
  const collected = failures.filter((each) => !isOfOne && !missing.includes(each));
  const error = collected.find(({ code }) => code !== 'RUN_NOT_FOUND') ?? collected[0];
  if (error) return { ok: false, error };
  const one = mergeResults(query, good);
  if (query.kind !== 'runs') return success(one);
  return success(
    await withoutStaleMatches(one as readonly RunSummary[], query, async (again) => {
      const now = await askAll(sources, { ...again, isHere: true });
      return now.ok ? (now.value as readonly RunSummary[]) : [];
    }),
  );
}

function mergeResults(query: JournalQuery, answers: readonly unknown[]): unknown {
  switch (query.kind) {
    case 'runs':
      return newestRuns(answers as readonly RunSummary[][], query.limit, query.order);
    case 'audit':
      return newestEntries(answers as readonly AuditEntry[][], query.limit);
    case 'audit-summary':
      return addSummaries(answers as readonly AuditSummary[]);
    case 'run':
    case 'budget':
      return newestReport(answers as readonly RunReport[]);
    case 'recording':
      return mostComplete(answers as readonly RunRecording[]);
    case 'ends':
      return sumCounts(answers as readonly OutcomeCounts[]);
    case 'logs':
      return mergeLines(answers as readonly LogLine[][], query);
    case 'trace':
      return deduplicateSpans(answers.flat() as readonly SpanRecord[]);
    case 'last-outcome':
      return answers.find((answer) => answer !== null) ?? null;
    default:
      return assertNever(query, 'group query');
  }
}

/**
 * After a failover each node has only the calls that it made. The run ended on the node that
 * recorded the most.
 */
const mostComplete = (all: readonly RunRecording[]): RunRecording | undefined =>
  all.toSorted((one, other) => completeness(other) - completeness(one))[0];

const completeness = ({ calls, outcome }: RunRecording): number =>
  calls.filter(({ effects }) => effects).length + (outcome ? 0.5 : 0);

/** Merges the approvals of all nodes, newest first. */
export async function approvalsOfAll(
  clients: readonly ControlClient[],
  path = '/v1/approvals',
): Promise<Result<readonly ApprovalView[]>> {
  const answers = await Promise.all(
    clients.map((client) => withTimeout(client.get<readonly ApprovalView[]>(path))),
  );
  const lists = answers.flatMap((answer) => (answer?.ok ? [answer.value] : []));
  // The approvals of a frozen node are left out. The caller learns separately which node that is.
  const failed = answers.find((answer) => answer?.ok === false);
  if (lists.length === 0 && clients.length > 0) return (failed ?? noNode()) as Result<never>;
  return success(newestApprovals(lists.flat()));
}

/** Tries each node in turn until one has the resource. */
export async function askOwner(
  clients: readonly ControlClient[],
  ask: Ask,
): Promise<Result<unknown>> {
  let last: Result<unknown> = failure('NODE_UNREACHABLE', {
    endpoint: 'the group',
    reason: 'none of its nodes responds',
  });
  for (const client of clients) {
    last = await ask(client);
    if (last.ok || !NOT_FOUND_CODES.has(last.error.code)) return last;
  }
  return last;
}
const NOT_FOUND_CODES: ReadonlySet<string> = new Set([
  'APPROVAL_NOT_FOUND',
  'RUN_NOT_FOUND',
  'SCHEDULE_NOT_FOUND',
  'DECISION_NOT_FOUND',
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
]);

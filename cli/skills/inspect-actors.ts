/** `skein actors ls` and `skein actors show`: list and inspect actors without activating them. */
import {
  type ActorInspection,
  printable,
  type RecentTurn,
  type Result,
  skeinError,
  sleep,
  success,
  turnsAfter,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { ActiveActors, ActorPage, LiveActor } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { defaultTenant } from '../shared/default-tenant.ts';
import { warnOfUnavailable } from '../shared/missing-nodes.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { clientOf, withNodeNames } from '../shared/running.ts';
import { failedTurnsOf, showFailedTurns } from '../troubleshoot/failed-turns.ts';

export interface ShowOptions extends GlobalOptions {
  readonly tenant?: string;
}

export interface InspectOptions extends ShowOptions {
  /** Prints further turns as they finish: `true`, or their number. */
  readonly follow?: true | number;
}

export interface ListOptions extends ShowOptions {
  readonly prefix?: string;
  readonly label?: readonly string[];
  readonly after?: string;
  readonly limit?: number;
}

const TURNS_SHOWN = 10;
const FOLLOWED_TURNS = 1_000;
const POLL_MS = 500;
const DAY_MS = 86_400_000;

/** A user with access to the data directory is an operator. */
export const queryActors = async <T>(
  name: string,
  { data, tenant }: ShowOptions,
  request: object,
) =>
  askNode<T>(data, {
    path: `/v1/actor-queries/${name}`,
    body: { tenant: tenant ?? (await defaultTenant()), isOperator: true, ...request },
    isReadOnly: true,
    isClusterWide: true,
  });

/** A node of an earlier release lists only its own actors, and does not filter them. */
async function activeActors(options: ListOptions): Promise<Result<ActiveActors>> {
  const { data, tenant, prefix = '', after = '', limit } = options;
  const client = clientOf(data);
  const filter = { tenant, prefix, after, limit };
  const found = await client.post<ActiveActors>('/v1/actor-queries/active', filter);
  if (found.ok) return found;
  const local = await client.get<readonly LiveActor[]>('/v1/actors');
  if (!local.ok) return local;
  printNote('warning: the node did not answer for the cluster, so actors may be missing');
  const actors = local.value
    .filter((actor) => tenant === undefined || actor.tenant === tenant)
    .filter(({ key }) => key.startsWith(prefix) && key > after)
    .slice(0, limit);
  return success({ actors, isTruncated: false, unavailable: [] });
}

export async function listActiveCommand(options: ListOptions): Promise<number> {
  const { data, json } = options;
  if (options.label) {
    const problem = {
      found: 'no actor type',
      expected: 'a type, as in `skein actors ls KIND --label …`',
    };
    return reportError(skeinError('ARGUMENT_INVALID', { argument: '--label', ...problem }), json);
  }
  const found = await activeActors(options);
  if (!found.ok) return reportError(found.error, json);
  const { actors, isTruncated, unavailable } = found.value;
  await warnOfUnavailable(data, unavailable, 'active actors');
  if (json) printJson(actors);
  else if (actors.length === 0)
    printHint('No active actors. `skein actors ls KIND` lists the stored actors of a type.');
  else
    for (const { skill, tenant, key } of actors)
      printLine(`${bold(skill)}  ${tenant ?? dim('-')}  ${key}`);
  if (isTruncated)
    printNote(
      `More actors are active. Continue with --after ${JSON.stringify(actors.at(-1)?.key)}`,
    );
  return 0;
}

const labelsIn = (summary: ActorInspection['summary'] = {}): readonly string[] =>
  Object.entries(summary).map(([name, value]) => printable(`${name}=${value}`));

export async function listStoredCommand(kind: string, options: ListOptions): Promise<number> {
  const { json, prefix, label: labels, after, limit } = options;
  const page = await queryActors<ActorPage>('list', options, {
    kind,
    prefix,
    labels,
    after,
    limit,
  });
  if (!page.ok) return reportError(page.error, json);
  const { actors, next } = page.value;
  if (json) {
    printJson(page.value);
    return 0;
  }
  if (actors.length === 0 && next === null)
    printLine(`No stored actors of the type ${kind} match.`);
  const nodes = await withNodeNames(
    actors.map(({ node }) => node),
    options.data,
  );
  for (const [index, { key, isActive, summary }] of actors.entries())
    printLine(
      [bold(key), isActive ? 'active' : dim('inactive'), nodes[index], ...labelsIn(summary)].join(
        '  ',
      ),
    );
  if (next !== null) printNote(`More actors follow. Continue with --after ${JSON.stringify(next)}`);
  return 0;
}

export async function showCommand(
  kind: string,
  key: string,
  options: InspectOptions,
): Promise<number> {
  const { data, json, follow, tenant = await defaultTenant() } = options;
  const inspect = () => queryActors<ActorInspection>('inspect', options, { kind, key });
  if (follow !== undefined)
    return followTurns(inspect, follow === true ? FOLLOWED_TURNS : follow, json);
  const actor = await inspect();
  if (!actor.ok) return reportError(actor.error, json);
  const sinceMs = realPorts.clock.wallMs() - DAY_MS;
  const found = await failedTurnsOf(
    data,
    { sinceMs, kind, key, tenant },
    json ? 'message' : 'likeness',
  );
  if (!found.ok) printNote(`warning: its failed turns cannot be read: ${found.error.message}`);
  const failures = found.ok ? found.value : [];
  if (json) {
    printJson({ ...actor.value, failures });
    return 0;
  }
  const node = await withNodeNames(actor.value.node, data);
  for (const line of describe(kind, { ...actor.value, node })) printLine(line);
  if (failures.length > 0) showFailedTurns(failures, sinceMs);
  return 0;
}

/** Prints the latest turns, and then each new one, until `limit` turns have been printed. */
async function followTurns(
  inspect: () => Promise<Result<ActorInspection>>,
  limit: number,
  json: boolean,
): Promise<number> {
  let last: RecentTurn | undefined;
  for (let left = limit, isFirst = true; ; isFirst = false) {
    const actor = await inspect();
    if (!actor.ok) return reportError(actor.error, json);
    const { recentTurns } = actor.value;
    if (!recentTurns) {
      printNote("The actor's node runs an earlier release, which does not report turns.");
      return 1;
    }
    const { turns, missed } = turnsAfter(last, recentTurns);
    if (missed > 0) printNote(`… ${missed} turns were not shown`);
    for (const turn of isFirst ? turns.slice(-Math.min(left, TURNS_SHOWN)) : turns.slice(0, left)) {
      printLine(json ? JSON.stringify(turn) : turnLine(turn));
      left--;
    }
    if (left === 0) return 0;
    last = turns.at(-1) ?? last;
    await sleep(realPorts.timers, POLL_MS);
  }
}

function turnLine(turn: RecentTurn): string {
  const { method, trigger, attempt, startedAtMs, elapsedMs, correlationId, error } = turn;
  return [
    dim(new Date(startedAtMs).toISOString()),
    printable(trigger === 'call' ? method : `${method} (${trigger}, attempt ${attempt})`),
    `${elapsedMs.toFixed(1)} ms`,
    error ? red(error.code) : 'ok',
    dim(correlationId ?? '-'),
  ].join('  ');
}

function describe(kind: string, actor: ActorInspection): readonly string[] {
  const { key, node, isActive, state, stateVersion, reminders, failedMessages } = actor;
  const timeOf = (ms: number): string => new Date(ms).toISOString();
  const payloadOf = (payload: unknown): string =>
    payload === undefined || payload === null ? '' : `  ${JSON.stringify(payload)}`;
  const section = (title: string, lines: readonly string[]): readonly string[] =>
    lines.length === 0 ? [] : [bold(title), ...lines.map((line) => `  ${line}`)];
  return [
    `${bold(`${kind} ${key}`)}  ${isActive ? 'active' : 'inactive'} on ${node}`,
    ...(actor.paused
      ? [red(`paused by ${printable(actor.paused.by)} at ${timeOf(actor.paused.atMs)}`)]
      : []),
    `queued messages: ${actor.queued}, storage: ${actor.storageBytes} bytes, latest event: ${actor.lastEvent || 'none'}`,
    ...section(
      stateVersion === undefined ? 'State' : `State (version ${stateVersion})`,
      state === undefined ? ['none stored'] : JSON.stringify(state, null, 2).split('\n'),
    ),
    ...section('Summary', labelsIn(actor.summary)),
    ...section(
      'Connections',
      (actor.connections ?? []).map(
        ({ id, identity, connectedAtMs }) =>
          `${id}  since ${timeOf(connectedAtMs)}${payloadOf(identity)}`,
      ),
    ),
    ...section(
      'Mailbox',
      (actor.mailbox ?? []).map((method) => printable(method)),
    ),
    ...section(
      'Reminders',
      reminders.flatMap(({ name, dueAtMs, everyMs, failures, payload, reason, retryAtMs }) => {
        const period = everyMs === undefined ? '' : `, every ${everyMs / 1_000} s`;
        const failed = failures ? `, failures: ${failures}` : '';
        const retry = retryAtMs === undefined ? '' : `, retry ${timeOf(retryAtMs)}`;
        const line = `${name}  due ${timeOf(dueAtMs)}${period}${retry}${failed}${payloadOf(payload)}`;
        return reason === undefined ? line : [line, `  ${reason}`];
      }),
    ),
    ...section(
      'Failed messages',
      failedMessages.flatMap(({ id, type, payload, failures, retryAtMs, reason }) => [
        `${type}  retry ${timeOf(retryAtMs)}, failures: ${failures}${payloadOf(payload)}`,
        `  ${reason}`,
        ...(id === undefined ? [] : [dim(`  ID ${id}`)]),
      ]),
    ),
    ...(actor.isTruncated
      ? ['Only the first 1,000 reminders, failed messages and connections are listed.']
      : []),
    ...section('Recent turns', (actor.recentTurns ?? []).slice(-TURNS_SHOWN).map(turnLine)),
  ];
}

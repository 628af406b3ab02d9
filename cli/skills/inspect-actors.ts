/** `skein actors ls` and `skein actors show`: list and inspect actors without activating them. */
import { type ActorInspection, DEFAULT_TENANT } from '../../contracts/index.ts';
import type { ActorPage, LiveActor } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';

export interface ShowOptions extends GlobalOptions {
  readonly tenant?: string;
}

export interface ListOptions extends ShowOptions {
  readonly prefix?: string;
  readonly after?: string;
  readonly limit?: number;
}

/** A user with access to the data directory is an operator. */
const query = <T>(name: string, { data, tenant = DEFAULT_TENANT }: ShowOptions, request: object) =>
  askNode<T>(data, {
    path: `/v1/actor-queries/${name}`,
    body: { tenant, isOperator: true, ...request },
    isReadOnly: true,
    isClusterWide: true,
  });

export async function listActiveCommand(options: ListOptions): Promise<number> {
  const { data, json, prefix = '', after = '', limit } = options;
  const found = await clientOf(data).get<readonly LiveActor[]>('/v1/actors');
  if (!found.ok) return reportError(found.error, json);
  const actors = found.value
    .filter(({ tenant }) => options.tenant === undefined || tenant === options.tenant)
    .filter(({ key }) => key.startsWith(prefix) && key > after)
    .slice(0, limit);
  if (json) printJson(actors);
  else if (actors.length === 0)
    printLine('No active actors. `skein actors ls KIND` lists the stored actors of a type.');
  else
    for (const { skill, tenant, key } of actors)
      printLine(`${bold(skill)}  ${tenant ?? dim('-')}  ${key}`);
  return 0;
}

export async function listStoredCommand(kind: string, options: ListOptions): Promise<number> {
  const { json, prefix, after, limit } = options;
  const page = await query<ActorPage>('list', options, { kind, prefix, after, limit });
  if (!page.ok) return reportError(page.error, json);
  const { actors, next } = page.value;
  if (json) {
    printJson(page.value);
    return 0;
  }
  if (actors.length === 0) printLine(`No stored actors of the type ${kind} match.`);
  for (const { key, node, isActive } of actors)
    printLine(`${bold(key)}  ${isActive ? 'active' : dim('inactive')}  ${node}`);
  if (next !== null) printNote(`More actors follow. Continue with --after ${JSON.stringify(next)}`);
  return 0;
}

export async function showCommand(
  kind: string,
  key: string,
  options: ShowOptions,
): Promise<number> {
  const actor = await query<ActorInspection>('inspect', options, { kind, key });
  if (!actor.ok) return reportError(actor.error, options.json);
  if (options.json) printJson(actor.value);
  else for (const line of describe(kind, actor.value)) printLine(line);
  return 0;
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
    `queued messages: ${actor.queued}, storage: ${actor.storageBytes} bytes, latest event: ${actor.lastEvent || 'none'}`,
    ...section(
      stateVersion === undefined ? 'State' : `State (version ${stateVersion})`,
      state === undefined ? ['none stored'] : JSON.stringify(state, null, 2).split('\n'),
    ),
    ...section(
      'Reminders',
      reminders.flatMap(({ name, dueAtMs, everyMs, failures, payload, reason }) => {
        const period = everyMs === undefined ? '' : `, every ${everyMs / 1_000} s`;
        const failed = failures ? `, failures: ${failures}` : '';
        const line = `${name}  due ${timeOf(dueAtMs)}${period}${failed}${payloadOf(payload)}`;
        return reason === undefined ? line : [line, `  ${reason}`];
      }),
    ),
    ...section(
      'Failed messages',
      failedMessages.flatMap(({ type, payload, failures, retryAtMs, reason }) => [
        `${type}  retry ${timeOf(retryAtMs)}, failures: ${failures}${payloadOf(payload)}`,
        `  ${reason}`,
      ]),
    ),
    ...(actor.isTruncated
      ? ['Only the first 1,000 reminders and failed messages are listed.']
      : []),
  ];
}

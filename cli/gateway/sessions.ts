/** `skein keys sessions` lists and revokes the sessions of people. */
import { type SessionView, sessionViewOf } from '../../api/http/index.ts';
import { counted, failure, printable, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { LoginSession } from '../../runtime/index.ts';
import {
  bold,
  datedTime,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export interface SessionsOptions extends GlobalOptions {
  readonly revoke?: string;
}

export async function sessionsCommand({ data, json, revoke }: SessionsOptions): Promise<number> {
  const found = await ask(data, revoke);
  if (!found.ok) return reportError(found.error, json);
  const sessions = found.value;
  if (revoke !== undefined && sessions.length === 0) {
    const expected = 'the ID or the name of an open session (`skein keys sessions` lists them)';
    const { error } = failure('ARGUMENT_INVALID', {
      argument: '--revoke',
      found: revoke,
      expected,
    });
    return reportError(error, json);
  }
  const nowMs = realPorts.clock.wallMs();
  if (json) printJson(sessions);
  else if (revoke !== undefined) printLine(`Revoked ${counted(sessions.length, 'session')}.`);
  else if (sessions.length === 0) printLine('No one is logged in.');
  else
    printTable(
      sessions.map(({ id, name, role, tenant, by, created, expires }) => [
        bold(id),
        printable(name),
        role,
        tenant,
        printable(by),
        shortTime(Date.parse(created)),
        datedTime(Date.parse(expires), nowMs),
      ]),
      { header: ['id', 'name', 'role', 'tenant', 'through', 'created', 'expires'] },
    );
  return 0;
}

/** Returns the sessions that were revoked, or without `wanted` all. */
async function ask(
  data: string,
  wanted: string | undefined,
): Promise<Result<readonly SessionView[]>> {
  const remote = remoteOf();
  if (remote) {
    type Answer = { readonly sessions: readonly SessionView[] };
    const found = await (wanted === undefined
      ? remote.call<Answer>('GET', '/v1/sessions')
      : remote.call<Answer>('POST', `/v1/sessions/-/revoke?id=${encodeURIComponent(wanted)}`, {}));
    return found.ok ? success(found.value.sessions) : found;
  }
  const node = clientOf(data);
  const found = await (wanted === undefined
    ? node.get<readonly LoginSession[]>('/v1/sessions')
    : node.post<readonly LoginSession[]>('/v1/sessions/revoke', { wanted, by: userName() }));
  return found.ok ? success(found.value.map(sessionViewOf)) : found;
}

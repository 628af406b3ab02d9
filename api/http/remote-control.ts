/** The operation through which `skein --url` sends its control requests to a node. */
import { Readable } from 'node:stream';
import Type from 'typebox';
import { closed, failure, type Result, success } from '../../contracts/index.ts';
import type { StandingAlert } from '../../runtime/index.ts';
import type { LogLine } from '../../telemetry/index.ts';
import { REMOTE_CONTROL_PATH } from '../control/protocol.ts';
import { coreRouteOf, routeOf } from '../control/route-table.ts';
import { pathParameters } from '../control/routes/route.ts';
import { checkBody } from '../control/socket.ts';
import { alertsVisibleTo } from './alerts.ts';
import { hasRole, type Role } from './api-keys.ts';
import { permit } from './auth.ts';
import { linesVisibleTo } from './cluster-logs.ts';
import { commandLines } from './command-lines.ts';
import { EventData, INPUT_BYTES, type Operation, operation, type Session } from './operation.ts';
import { admit, type ControlRequest, isListed, roleFor } from './remote-access.ts';
import { serveTenantCommand } from './tenant-commands/serve.ts';

/** Only characters that URL parsing leaves as they are, so the node matches the same route. */
const PATH = /^(\/(?!(\.|%2e){1,2}(\/|$))[\w.~!*'()%-]+)+$/i;

export const REMOTE_CONTROL: Operation = operation('sendCommand', {
  method: 'POST',
  path: REMOTE_CONTROL_PATH,
  role: 'reader',
  status: 200,
  summary: 'Carries a request of the CLI. The format is private to the CLI of the same release.',
  maxBodyBytes: INPUT_BYTES,
  // The handler checks the policy under the name of the equivalent operation.
  isReadOnly: true,
  body: Type.Object(
    {
      method: Type.Enum(['GET', 'POST']),
      path: Type.String({ maxLength: 2_000, examples: ['/v1/status'] }),
      body: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
    },
    closed,
  ),
  answer: null,
  handle: async (request) => {
    const { method, path, body: given } = request.body;
    const isKnown = coreRouteOf(method, path) !== undefined || isListed(`${method} ${path}`);
    const route = isKnown && isWellFormed(path) ? routeOf(method, path) : undefined;
    if (!route || (method === 'POST') !== (given !== undefined))
      return failure('ARGUMENT_INVALID', {
        argument: 'path',
        found: `${method} ${path.slice(0, 100)}`,
        expected: 'a request from a CLI of the same release as the node',
      });
    const checked = checkBody(given, route.check);
    if (!checked.ok) return checked;
    const { name } = pathParameters(route, path);
    const pattern = `${method} ${route.path}`;
    const unread = await request.reads?.checkCommand(request, {
      route: pattern,
      name,
      body: given,
    });
    if (unread) return unread;
    if (isWithinTenant(request.caller.role, pattern, given)) {
      const answer = await serveTenantCommand(pattern, { ...request, name, body: { ...given } });
      if (!answer.ok || answer.value instanceof EventData) return answer;
      return success(new EventData(Readable.from([JSON.stringify({ value: answer.value })])));
    }
    const admitted = admit(request, { route: pattern, name, body: given });
    if (!admitted.ok) return admitted;
    const { operation: action, implied, resource, body } = admitted.value;
    for (const each of [action, implied]) {
      const permitted = each === undefined ? undefined : await permit(request, each, resource);
      if (permitted?.ok === false) return permitted;
    }
    const lines = commandLines((write) =>
      route.isLines
        ? request.node.lines(path, body ?? {}, write, { signal: request.signal })
        : forward(request, { route: route.path, path }, body, write),
    );
    return success(lines);
  },
});

/** An operator manages the nodes of all tenants, and has a runner's rights over the work of its own. */
const isWithinTenant = (role: Role, route: string, body: ControlRequest['body']): boolean =>
  role === 'operator' ? roleFor(route, body) === 'admin' : role !== 'admin';

function isWellFormed(path: string): boolean {
  try {
    return PATH.test(path) && decodeURIComponent(path) !== '';
  } catch {
    return false;
  }
}

async function forward(
  { node, caller }: Session,
  { route, path }: { readonly route: string; readonly path: string },
  body: object | undefined,
  write: (line: object) => void,
): Promise<Result<unknown>> {
  const hidesTenants = Object(body).kind === 'logs' && !hasRole(caller.role, 'admin');
  // Hidden lines must not count towards the limit, or a full page would look like the last one.
  const sent = hidesTenants ? { ...body, tenant: caller.tenant } : body;
  const answer = await (sent ? node.post(path, sent) : node.get(path));
  if (!answer.ok) return answer;
  let { value } = answer;
  if (hidesTenants) value = linesVisibleTo(caller, value as readonly LogLine[]);
  if (route === '/v1/alerts') value = alertsVisibleTo(caller, value as readonly StandingAlert[]);
  write({ value });
  return answer;
}

/** The operations that list and end sessions, and that create a customer's link. */
import Type, { type Static } from 'typebox';
import { closed, failure, type Result, success } from '../../../contracts/index.ts';
import {
  isSessionId,
  type LoginSession,
  PERSON_NAME_MAX,
  SESSION_MS,
  TENANT_ROLES,
} from '../../../runtime/index.ts';
import { type ApiRequest, type Operation, operation } from '../operation.ts';
import { nameOf } from '../tenant-runs.ts';
import { newToken } from './session-cache.ts';

const text = Type.String();
const time = Type.String({ format: 'date-time' });
const LINK_MS = { usual: 300_000, max: 86_400_000 };
const LINKED_SESSION_MS = 3_600_000;

export const SessionSchema = Type.Object(
  {
    id: text,
    name: text,
    role: text,
    tenant: text,
    by: Type.String({ description: 'The identity provider, or the creator of the link.' }),
    created: time,
    expires: time,
  },
  closed,
);
/** The session of a person. */
export type SessionView = Static<typeof SessionSchema>;

export function sessionViewOf(session: LoginSession): SessionView {
  const { id, name, role, tenant, by, createdAtMs, expiresAtMs } = session;
  const [created, expires] = [
    new Date(createdAtMs).toISOString(),
    new Date(expiresAtMs).toISOString(),
  ];
  return { id, name, role, tenant, by, created, expires };
}

const sessions = Type.Object({ sessions: Type.Array(SessionSchema) }, closed);
const listed = (found: Result<readonly LoginSession[]>): Result<Static<typeof sessions>> =>
  found.ok ? success({ sessions: found.value.map(sessionViewOf) }) : found;

async function revoke(
  { node, caller, tenants }: ApiRequest,
  wanted: string,
): Promise<Result<unknown>> {
  const body = { wanted, by: nameOf(caller) };
  const revoked = await node.post<readonly LoginSession[]>('/v1/sessions/revoke', body);
  if (revoked.ok) tenants.sessions.drop(revoked.value);
  return listed(revoked);
}

export const SESSION_OPERATIONS: readonly Operation[] = [
  operation('listSessions', {
    method: 'GET',
    path: '/v1/sessions',
    role: 'admin',
    status: 200,
    summary: 'Lists the open sessions of people, for all tenants.',
    answer: sessions,
    handle: async ({ node }) => listed(await node.get('/v1/sessions')),
  }),
  operation('revokeSessions', {
    method: 'POST',
    path: '/v1/sessions/{id}/revoke',
    role: 'admin',
    status: 200,
    summary:
      'Ends the session with this ID, or all sessions of the person with this name, and returns them.',
    ignoresTenantState: true,
    answer: sessions,
    handle: async (request) => {
      const permitted = await request.permit(request.name);
      return permitted.ok ? revoke(request, request.name) : permitted;
    },
  }),
  operation('logOut', {
    method: 'POST',
    path: '/v1/logout',
    role: 'reader',
    status: 200,
    summary: "Ends the caller's session. An API key stays valid.",
    // No policy may keep a person logged in.
    isReadOnly: true,
    answer: sessions,
    handle: async (request) =>
      isSessionId(request.caller.id)
        ? revoke(request, request.caller.id)
        : success({ sessions: [] }),
  }),
  operation('createConsoleLink', {
    method: 'POST',
    path: '/v1/tenant/links',
    role: 'admin',
    status: 201,
    summary: 'Creates a link that logs a customer into the console of its tenant, once.',
    body: Type.Object(
      {
        name: Type.String({
          minLength: 1,
          maxLength: PERSON_NAME_MAX,
          description: 'The person, for the audit log.',
        }),
        role: Type.Optional(Type.Enum([...TENANT_ROLES], { description: 'Default: reader.' })),
        forMs: Type.Optional(
          Type.Integer({
            minimum: 1,
            maximum: LINK_MS.max,
            description: 'How long the link is valid. Default: 5 minutes.',
          }),
        ),
        sessionMs: Type.Optional(
          Type.Integer({
            minimum: 1,
            maximum: SESSION_MS.max,
            description: 'How long its session lasts. Default: 1 hour.',
          }),
        ),
      },
      closed,
    ),
    answer: Type.Object(
      {
        link: Type.String({ description: "Append `#link=` and this to the console's address." }),
        expires: time,
      },
      closed,
    ),
    handle: async ({ node, caller, body, permit }) => {
      const { name, role = 'reader', forMs = LINK_MS.usual, sessionMs = LINKED_SESSION_MS } = body;
      // Without the header, the link would open the platform's own tenant.
      if (!caller.isHosted)
        return failure('ARGUMENT_INVALID', {
          argument: 'tenant',
          found: `${caller.tenant}, which is the caller's own`,
          expected: "a customer's tenant, in the header Skein-Tenant",
        });
      const permitted = await permit(name);
      if (!permitted.ok) return permitted;
      const { token: link, hash } = newToken('link');
      const grant = {
        name,
        role,
        tenant: caller.tenant,
        isHosted: true,
        lifetimeMs: sessionMs,
        by: nameOf(caller),
      };
      const offered = await node.post<LoginSession>('/v1/sessions/offer', {
        hash,
        grant,
        validMs: forMs,
      });
      return offered.ok
        ? success({ link, expires: sessionViewOf(offered.value).expires })
        : offered;
    },
  }),
];

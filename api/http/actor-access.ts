/** Operations of the HTTP API that create actor tokens and subscribe to an actor's events. */
import Type, { type Static } from 'typebox';
import { checkIdentity } from '../../actors/index.ts';
import {
  closed,
  type Failure,
  failure,
  type Json,
  LIMITS,
  type Result,
  success,
} from '../../contracts/index.ts';
import { checkScope } from './actor-tokens.ts';
import { type Caller, hasRole, type TokenScope } from './api-keys.ts';
import type { ConnectionTarget } from './connections/serve-connection.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import type { SubscriptionTarget } from './subscription-delivery.ts';

const DEFAULT_LIFETIME_MS = 15 * 60_000;
/** A token cannot be revoked, so its lifetime is short. */
const LIFETIME_MAX_MS = 60 * 60_000;

const Key = Type.String({
  minLength: 1,
  maxLength: LIMITS.stateKeyLength,
  description: 'The key that identifies the actor.',
});

export const TokenLifetime = Type.Optional(
  Type.Integer({ minimum: 1, maximum: LIFETIME_MAX_MS, description: 'Default 15 minutes.' }),
);
export const CreatedToken = Type.Object(
  { token: Type.String(), expiresAt: Type.String({ format: 'date-time' }) },
  closed,
);

const TokenRequest = Type.Object(
  {
    key: Key,
    methods: Type.Optional(
      Type.Array(Type.String({ pattern: '^[A-Za-z0-9._-]{1,64}$' }), {
        maxItems: 100,
        examples: [['say']],
        description: 'The methods that the token may call. Default: all. Empty: none.',
      }),
    ),
    events: Type.Optional(
      Type.Boolean({ description: 'Whether the token may subscribe and connect. Default true.' }),
    ),
    identity: Type.Optional(
      Type.Unsafe<Json>(
        Type.Unknown({
          description:
            'Who holds the token, as JSON of up to 4 KiB. The actor reads it as `ctx.identity`.',
          examples: [{ name: 'Ada' }],
        }),
      ),
    ),
    expiresInMs: TokenLifetime,
  },
  closed,
);

const Subscription = Type.Object(
  {
    key: Key,
    after: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: Number.MAX_SAFE_INTEGER,
        description: 'The sequence of the last known event. Default: only new events are sent.',
      }),
    ),
    connection: Type.Optional(
      Type.String({
        pattern: '^[A-Za-z0-9_-]{16,64}$',
        examples: ['8f14e45fceea167a5a36dedd4bea2543'],
        description:
          'Makes a WebSocket a connection, which the actor learns of. It is a random secret of the client, which resumes the connection by sending it again.',
      }),
    ),
    since: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: Number.MAX_SAFE_INTEGER - 1,
        description:
          'For a connection that is resumed: the position of the last known transient event.',
      }),
    ),
    token: Type.Optional(
      Type.String({
        description: 'An actor token that may call no method, for an EventSource.',
      }),
    ),
  },
  closed,
);

function checkKind(kind: string): Failure | undefined {
  if (/^[a-z][A-Za-z0-9_-]{0,63}$/.test(kind)) return undefined;
  const expected = 'up to 64 letters, digits, - and _, starting with a lowercase letter';
  return failure('ARGUMENT_INVALID', { argument: 'kind', found: kind.slice(0, 100), expected });
}

/** Fails as `ActorTokens.create` does. */
export async function issueToken(
  { caller, tokens }: Pick<ApiRequest, 'caller' | 'tokens'>,
  scope: Omit<TokenScope, 'expiresAtMs'>,
  expiresInMs = DEFAULT_LIFETIME_MS,
): Promise<Result<Static<typeof CreatedToken>>> {
  const created = await tokens.create(caller, scope, expiresInMs);
  if (!created.ok) return created;
  const { token, expiresAtMs } = created.value;
  return success({ token, expiresAt: new Date(expiresAtMs).toISOString() });
}

export const SUBSCRIBE_TO_ACTOR: Operation = operation('subscribeToActor', {
  method: 'GET',
  path: '/v1/actors/{id}/events',
  role: 'reader',
  status: 200,
  summary: "Streams an actor's events, as server-sent events or over a WebSocket.",
  query: Subscription,
  answer: null,
  eventSchema: 'SubscriptionMessage',
  takesToken: true,
  handle: async ({ caller, name: kind, query }) =>
    checkKind(kind) ??
    checkScope(caller, { kind, key: query.key }) ??
    targetOf(caller, kind, query),
});

function targetOf(
  caller: Caller,
  kind: string,
  { key, after, connection, since }: Static<typeof Subscription>,
): Result<SubscriptionTarget | ConnectionTarget> {
  // A connection runs the actor's handlers, which a reader must not.
  if (connection !== undefined)
    return hasRole(caller.role, 'runner')
      ? success({ kind, key, after, connection, since })
      : failure('ROLE_MISSING', { role: 'runner', has: caller.role });
  if (since === undefined) return success({ kind, key, after });
  const problem = { found: String(since), expected: 'none without `connection`' };
  return failure('ARGUMENT_INVALID', { argument: 'query/since', ...problem });
}

export const ACTOR_ACCESS_OPERATIONS: readonly Operation[] = [
  operation('createActorToken', {
    method: 'POST',
    path: '/v1/actors/{id}/tokens',
    role: 'reader',
    status: 201,
    summary:
      'Creates a short-lived token for one actor. A token that may call methods or has an identity needs the `runner` role.',
    body: TokenRequest,
    answer: CreatedToken,
    handle: async ({ caller, name: kind, body, tokens, permit }) => {
      const { key, methods, events = true, identity, expiresInMs } = body;
      if (caller.role === 'reader' && (methods?.length !== 0 || identity !== undefined))
        return failure('ROLE_MISSING', { role: 'runner', has: caller.role });
      const invalid =
        checkKind(kind) ?? (identity === undefined ? undefined : checkIdentity(identity));
      const permitted = invalid ?? (await permit(`${kind}/${key}`));
      if (!permitted.ok) return permitted;
      return issueToken({ caller, tokens }, { kind, key, methods, events, identity }, expiresInMs);
    },
  }),
  SUBSCRIBE_TO_ACTOR,
];

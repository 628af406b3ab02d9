/** Operations of the HTTP API that call durable actors and list the active ones. */

import Type, { type Static } from 'typebox';
import type { ActorMessage } from '../../actors/index.ts';
import {
  closed,
  failure,
  LIMITS,
  mayBeProcessed,
  type Result,
  success,
} from '../../contracts/index.ts';
import { CallerContextSchema } from '../../contracts/schemas.ts';
import type { ActiveActors, ActorTypes } from '../../runtime/index.ts';
import { viewerOf } from './actor-inspection.ts';
import { checkScope } from './actor-tokens.ts';
import { contextOf } from './caller-context.ts';
import { ACTOR_CALL_BYTES, type ApiRequest, type Operation, operation } from './operation.ts';
import { mayHaveActed } from './repeat-advice.ts';

const text = Type.String();

export const MessageSchema = Type.Object(
  {
    key: Type.String({
      minLength: 1,
      maxLength: 512,
      description: `The key that identifies the actor. A node accepts up to ${LIMITS.stateKeyLength} characters.`,
    }),
    type: Type.String({
      minLength: 1,
      maxLength: 64,
      examples: ['list'],
      description: 'A message type that the skill declares.',
    }),
    payload: Type.Optional(Type.Unknown({ description: 'Any JSON.' })),
    timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: 600_000 })),
    context: Type.Optional(CallerContextSchema),
    identity: Type.Optional(
      Type.Unknown({
        description: 'Becomes `ctx.identity`. It needs an API key, because a token has its own.',
        examples: [{ name: 'Ada' }],
      }),
    ),
  },
  closed,
);

/** Lists the active actors of the caller's tenant whose types the caller may see. */
export async function visibleActiveActors(
  { node, caller }: Pick<ApiRequest, 'node' | 'caller'>,
  search: object,
): Promise<Result<ActiveActors>> {
  const own = { ...search, tenant: caller.tenant };
  const found = await node.post<ActiveActors>('/v1/actor-queries/active', own);
  if (!found.ok || found.value.actors.length === 0) return found;
  const visible = await node.post<ActorTypes>('/v1/actor-queries/types', viewerOf(caller));
  if (!visible.ok) return visible;
  const kinds = new Set(visible.value.types.map(({ kind }) => kind));
  const actors = found.value.actors.filter(({ skill }) => kinds.has(skill));
  return success({ ...found.value, actors });
}

/**
 * Sends a message to an actor of the caller's tenant, within the caller's scope and quotas. Only the gateway itself puts
 * the fields of a connection into the body.
 */
export async function askActor(
  request: ApiRequest<
    unknown,
    Static<typeof MessageSchema> & Pick<ActorMessage, 'opening' | 'connectionId'>
  >,
): Promise<Result<{ readonly reply: unknown }>> {
  const { node, caller, quotas, name: skill, body, idempotencyKey, callerTrace } = request;
  const { tenant } = caller;
  const {
    key,
    type,
    payload,
    timeoutMs,
    opening,
    connectionId,
    identity = caller.scope?.identity,
  } = body;
  if (caller.scope && body.identity !== undefined) {
    const expected = 'none with a token, whose identity is set by the server that creates it';
    return failure('ARGUMENT_INVALID', { argument: 'identity', found: 'an identity', expected });
  }
  const context = contextOf(caller, body.context);
  if (!context.ok) return context;
  const refused =
    checkScope(caller, { kind: skill, key, ...(!opening && { method: type }) }) ??
    (await quotas.checkRate(tenant, node));
  if (refused) return refused;
  const message = { skill, tenant, key, type, payload, timeoutMs, idempotencyKey, callerTrace };
  // A node of an earlier release refuses a message that has one of these fields.
  const additions = {
    ...context.value,
    ...(identity !== undefined && { identity }),
    ...(opening && { opening }),
    ...(connectionId !== undefined && { connectionId }),
  };
  const reply = await request.askPermitted({ ...message, ...additions } as ActorMessage);
  // An opening is safe to repeat, because it resumes the connection that an earlier one has opened.
  if (!reply.ok && mayBeProcessed(reply.error) && !opening)
    return mayHaveActed({ idempotencyKey }, reply.error);
  return reply.ok ? success({ reply: reply.value ?? null }) : reply;
}

export const ASK_ACTOR: Operation = operation('askActor', {
  method: 'POST',
  path: '/v1/actors/{id}',
  role: 'runner',
  status: 200,
  body: MessageSchema,
  maxBodyBytes: ACTOR_CALL_BYTES,
  bodyAdvice: 'a smaller payload: send large data in several calls, and keep it in `ctx.storage`',
  takesIdempotencyKey: true,
  takesToken: true,
  isCorrelated: true,
  summary: 'Sends a message to a skill actor on any node and returns its reply.',
  answer: Type.Object({ reply: Type.Unknown() }, closed),
  handle: askActor,
});

export const DURABLE_ACTOR_OPERATIONS: readonly Operation[] = [
  operation('listActors', {
    method: 'GET',
    path: '/v1/actors',
    role: 'reader',
    status: 200,
    summary: "Lists the tenant's active skill actors on all nodes, ordered by key.",
    answer: Type.Object(
      {
        actors: Type.Array(Type.Object({ skill: text, key: text }, closed)),
        isTruncated: Type.Optional(
          Type.Boolean({ description: 'More than the 10,000 listed actors are active.' }),
        ),
        unavailable: Type.Optional(
          Type.Array(text, { description: 'The nodes that did not answer, if any.' }),
        ),
      },
      closed,
    ),
    handle: async ({ node, caller }) => {
      const found = await visibleActiveActors({ node, caller }, {});
      if (!found.ok) return found;
      const { actors, isTruncated, unavailable } = found.value;
      return success({
        actors: actors.map(({ skill, key }) => ({ skill, key })),
        ...(isTruncated && { isTruncated }),
        ...(unavailable.length > 0 && { unavailable }),
      });
    },
  }),
  ASK_ACTOR,
];

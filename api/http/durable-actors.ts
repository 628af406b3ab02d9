/** Operations of the HTTP API that call durable actors and list the active ones. */
import Type from 'typebox';
import type { ActorMessage } from '../../actors/index.ts';
import { closed, LIMITS, mayBeProcessed, success } from '../../contracts/index.ts';
import type { ActiveActors, ActorTypes } from '../../runtime/index.ts';
import { viewerOf } from './actor-inspection.ts';
import { checkScope } from './actor-tokens.ts';
import { ACTOR_CALL_BYTES, type Operation, operation } from './operation.ts';
import { mayHaveActed } from './repeat-advice.ts';

const text = Type.String();

const Message = Type.Object(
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
  },
  closed,
);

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
      const { tenant } = caller;
      const found = await node.post<ActiveActors>('/v1/actor-queries/active', { tenant });
      if (!found.ok) return found;
      const { actors: own, isTruncated, unavailable } = found.value;
      const gaps = {
        ...(isTruncated && { isTruncated }),
        ...(unavailable.length > 0 && { unavailable }),
      };
      if (own.length === 0) return success({ actors: [], ...gaps });
      const visible = await node.post<ActorTypes>('/v1/actor-queries/types', viewerOf(caller));
      if (!visible.ok) return visible;
      const kinds = new Set(visible.value.types.map(({ kind }) => kind));
      const shown = own.filter(({ skill }) => kinds.has(skill));
      return success({ actors: shown.map(({ skill, key }) => ({ skill, key })), ...gaps });
    },
  }),
  operation('askActor', {
    method: 'POST',
    path: '/v1/actors/{id}',
    role: 'runner',
    status: 200,
    body: Message,
    maxBodyBytes: ACTOR_CALL_BYTES,
    bodyAdvice: 'a smaller payload: send large data in several calls, and keep it in `ctx.storage`',
    takesIdempotencyKey: true,
    takesToken: true,
    isCorrelated: true,
    summary: 'Sends a message to a skill actor on any node and returns its reply.',
    answer: Type.Object({ reply: Type.Unknown() }, closed),
    handle: async ({
      node,
      caller,
      quotas,
      name: skill,
      body,
      idempotencyKey,
      askPermitted,
      callerTrace,
    }) => {
      const { tenant } = caller;
      const { key, type, payload, timeoutMs } = body;
      const refused =
        checkScope(caller, { kind: skill, key, method: type }) ??
        (await quotas.checkRate(tenant, node));
      if (refused) return refused;
      const message = { skill, tenant, key, type, payload, timeoutMs, idempotencyKey, callerTrace };
      const reply = await askPermitted(message as ActorMessage);
      if (!reply.ok && mayBeProcessed(reply.error))
        return mayHaveActed({ idempotencyKey }, reply.error);
      return reply.ok ? success({ reply: reply.value ?? null }) : reply;
    },
  }),
];

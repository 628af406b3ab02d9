/** Operations of the HTTP API that find and repair stuck actors. */
import Type, { type Static, type TObject } from 'typebox';
import {
  type ActorRepair,
  closed,
  type FailingWorkList,
  LIMITS,
  success,
} from '../../contracts/index.ts';
import { viewerOf } from './actor-inspection.ts';
import { ACTOR_CALL_BYTES, type Operation, operation } from './operation.ts';
import { nameOf } from './tenant-runs.ts';

const text = Type.String();
const key = Type.String({
  minLength: 1,
  maxLength: LIMITS.stateKeyLength,
  description: "The actor's key.",
  examples: ['ada'],
});
const optionalText = (description: string) =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 200, description }));
const selection = {
  reminder: optionalText('The name of a failing reminder.'),
  message: optionalText('The ID of a failed durable message.'),
};

const FailingSchema = Type.Object(
  {
    failing: Type.Array(
      Type.Object(
        {
          kind: text,
          key: text,
          trigger: Type.Unsafe<'reminder' | 'message'>({
            type: 'string',
            enum: ['reminder', 'message'],
          }),
          id: Type.String({ description: 'The name of the reminder, or the ID of the message.' }),
          method: Type.String({ description: 'The method, or the name of the reminder.' }),
          to: Type.Optional(
            Type.Object(
              { kind: text, key: text },
              {
                ...closed,
                description:
                  'The receiver of a message that cannot be delivered, and waits with this actor.',
              },
            ),
          ),
          failures: Type.Integer({ minimum: 1 }),
          reason: Type.String({ description: 'Why it has last failed.' }),
          retryAt: Type.String({ format: 'date-time' }),
          isPaused: Type.Boolean({ description: 'Its actor is paused, so it is not retried.' }),
        },
        closed,
      ),
    ),
    isTruncated: Type.Boolean({ description: 'A limit was reached, so more may be failing.' }),
  },
  closed,
);
/** The reminders and durable messages that are failing. */
export type FailingWorkView = Static<typeof FailingSchema>;

const ResultSchema = Type.Object(
  {
    changed: Type.Integer({
      minimum: 0,
      description:
        'The number of reminders and messages that were retried or discarded. For other repairs it is 1, or 0 if nothing had to change.',
    }),
  },
  closed,
);

/** The names under which the policy checks the repairs. */
const OPERATIONS: Readonly<Record<ActorRepair['action'], string>> = {
  pause: 'pauseActor',
  resume: 'resumeActor',
  retry: 'retryActorWork',
  discard: 'discardActorWork',
  replaceState: 'replaceActorState',
};

/** Returns the operation of a repair that has not been validated yet. The node refuses an unknown action. */
export function repairOperationOf(repair: unknown): string {
  const action = typeof repair === 'object' && repair && 'action' in repair && repair.action;
  return Object.entries(OPERATIONS).find(([name]) => name === action)?.[1] ?? 'repairActor';
}

const repairOperation = (
  action: ActorRepair['action'],
  path: string,
  summary: string,
  fields: TObject['properties'] = {},
): Operation =>
  operation(OPERATIONS[action], {
    method: 'POST',
    path: `/v1/actor-types/{id}/actor/${path}`,
    role: 'runner',
    status: 200,
    summary,
    body: Type.Object({ key, ...fields }, closed),
    ...(action === 'replaceState' && {
      maxBodyBytes: ACTOR_CALL_BYTES,
      bodyAdvice: 'a smaller state: keep large data in `ctx.storage`',
    }),
    answer: ResultSchema,
    handle: async ({ node, caller, name: kind, body: { key, ...rest }, permit }) => {
      const permitted = await permit(`${kind}/${key}`);
      if (!permitted.ok) return permitted;
      const repair = { action, ...rest };
      const by = nameOf(caller);
      return node.post('/v1/actor-repairs', { ...viewerOf(caller), kind, key, repair, by });
    },
  });

export const ACTOR_REPAIR_OPERATIONS: readonly Operation[] = [
  operation('listFailingActorWork', {
    method: 'GET',
    path: '/v1/failing-actor-work',
    role: 'reader',
    status: 200,
    summary:
      'Lists the reminders and durable messages that have failed five times in a row, or for one actor at least once.',
    isCostly: true,
    query: Type.Object(
      { kind: optionalText('Only this actor type.'), key: Type.Optional(key) },
      closed,
    ),
    answer: FailingSchema,
    handle: async ({ node, caller, query }) => {
      const search = { ...viewerOf(caller), ...query };
      const found = await node.post<FailingWorkList>('/v1/actor-queries/failing', search);
      if (!found.ok) return found;
      const failing = found.value.failing.map(({ retryAtMs, ...work }) => ({
        ...work,
        retryAt: new Date(retryAtMs).toISOString(),
      }));
      return success({ failing, isTruncated: found.value.isTruncated });
    },
  }),
  repairOperation(
    'retry',
    'retry',
    "Retries a failing reminder or durable message now. Without one, it retries all of the actor's.",
    selection,
  ),
  repairOperation(
    'discard',
    'discard',
    'Discards a failed durable message, or the failing firing of a reminder.',
    selection,
  ),
  repairOperation(
    'pause',
    'pause',
    'Pauses an actor. Its reminders and durable messages wait, and calls fail with ACTOR_PAUSED.',
  ),
  repairOperation('resume', 'resume', 'Resumes a paused actor.'),
  repairOperation('replaceState', 'state', "Replaces an actor's state, without migrating it.", {
    state: Type.Unknown({ description: 'The whole state, in the shape of the serving code.' }),
  }),
];

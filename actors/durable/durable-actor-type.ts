/**
 * Hosts a durable actor as a virtual actor. Its actor type is the kind, and its key starts with the
 * tenant. A `TurnRunner` executes its code, in the sandbox or in this process, and only what that
 * returns is stored. Both therefore store the same record.
 */

import {
  addReceipt,
  defineVirtualActor,
  type FiredReminder,
  type KeyedMessage,
  keyedMessage,
  moveReceipts,
  replyToRepeat,
  type VirtualActorDefinition,
  type VirtualContext,
} from '../../cluster/index.ts';
import {
  type Failure,
  failure,
  type Json,
  LIMITS,
  type Result,
  SkeinException,
  success,
  type TurnCause,
} from '../../contracts/index.ts';
import { isFinal, takeVerdict } from '../effects/turn-call-keys.ts';
import { applyOutput, type IsPlainKind, sendToConnections } from './apply-output.ts';
import { accept, createsActor, refuseEnded, resume } from './connection-turns.ts';
import { causeOf, type DurableActorMessage } from './envelope.ts';
import { isTooLarge } from './inspect-code.ts';
import { isReadOnly } from './read-only-turn.ts';
import { runRequestsIn, sendRunRequests } from './run-messages.ts';
import { type IsSharedKind, namesOfStored } from './stored-address.ts';
import { attemptIdOf, noteFailedAttempt } from './turn-attempts.ts';
import { codeIdOf } from './turn-input.ts';
import { actorName, failureOfStopped, failureOfUnfit } from './turn-output.ts';
import type {
  Caller,
  DurableActorTurn,
  EndedTurn,
  QueuedTurn,
  StoredActorState,
} from './turn-request.ts';
import { UnheardFailures } from './unheard-failures.ts';

type DurableActorHandlers = {
  readonly message: (
    state: StoredActorState,
    message: DurableActorMessage,
    ctx: VirtualContext,
  ) => Promise<Result<Json>>;
};
/** The virtual actor type for a package's actor. */
export type DurableActorType = VirtualActorDefinition<StoredActorState, DurableActorHandlers>;

const CLIENT: Caller = { kind: 'client' };
const RANDOM_BYTES = 16;
/** The only reminder of an actor that an earlier release has erased. */
const EXPIRY = 'receipts-expire';

/** Executes one turn without changing what is stored. */
export type TurnRunner = (
  turn: DurableActorTurn,
  state: Readonly<StoredActorState>,
  ctx: VirtualContext,
) => Promise<Result<EndedTurn>>;

/** Returns the record that the serving code would store for a state, without changing what is stored. */
export type StateAdopter = (
  actor: Pick<DurableActorTurn, 'skill' | 'tenant' | 'key'>,
  data: Json,
) => Promise<Result<StoredActorState>>;

/** Returns the `adoptState` of a kind. */
export const stateAdoption =
  (kind: string, adopt: StateAdopter): NonNullable<DurableActorType['adoptState']> =>
  async (storedKey, data, before) => {
    const names = namesOfStored(kind, storedKey);
    if (isTooLarge(data)) {
      const reason = `the state exceeds the limit of ${LIMITS.actorStateBytes} bytes`;
      return failure('VIRTUAL_STATE_INVALID', { actor: actorName(names.skill, names.key), reason });
    }
    const record = await adopt(names, data);
    // The record of an earlier release holds its receipts, which must outlive the state.
    const hasReceipts = typeof before === 'object' && before !== null && 'receipts' in before;
    return record.ok && hasReceipts
      ? success({ ...record.value, receipts: before.receipts })
      : record;
  };

/** How the actors of a kind are scheduled and placed. */
export type KindOptions = Pick<
  DurableActorType,
  | 'adoptState'
  | 'pipelined'
  | 'turnMs'
  | 'passivateAfterIdleMs'
  | 'requiredLabels'
  | 'mailboxCapacity'
>;

/** Defines the virtual actor type of a durable actor. */
export function durableActorType(
  kind: string,
  run: TurnRunner,
  options: KindOptions,
  isPlainKind: IsPlainKind,
  isSharedKind?: IsSharedKind,
): DurableActorType {
  const unheard = new UnheardFailures();
  const turn = async (
    state: StoredActorState,
    cause: TurnCause,
    task: string,
    ctx: VirtualContext,
    message?: DurableActorMessage,
    keyed?: KeyedMessage,
  ): Promise<Result<Json>> => {
    const { address, trace, committed } = ctx;
    const { skill, tenant, key } = describeTurn(kind, cause, ctx);
    const queued = (max: number) => queuedTurns(ctx, max);
    const callerTrace = ctx.callerTrace ?? message?.callerTrace;
    const context = message?.context;
    // Reminders and durable messages have no caller that could leave.
    const caller = message && ctx.messageId === undefined ? (message.caller ?? CLIENT) : undefined;
    const ended = await run(
      {
        skill,
        tenant,
        key,
        onUsage: (usage) => ctx.meter?.(tenant, usage),
        address,
        cause,
        task,
        attemptId: () => attemptIdOf(task, ctx),
        trace,
        callerTrace,
        context,
        committed,
        message,
        queued,
        caller,
        senderVersion: message?.caller?.kind === 'code' ? message.caller.version : undefined,
        startByMs: caller && ctx.deadlineMs,
      },
      state,
      ctx,
    );
    // A turn that was refused or cut off is sent again, and counts then.
    if (ended.ok || isFinal(ended.error)) ctx.meter?.(tenant, { actorCalls: 1 });
    const fail = (judged: Failure): Failure => {
      const [failed, needsNewKeys] = takeVerdict(judged);
      ctx.describe?.({ error: failed.error });
      noteFailedAttempt(task, needsNewKeys, ctx);
      return failed;
    };
    if (!ended.ok) return fail(explainPause(ended, actorName(skill, key)));
    const stopped =
      failureOfUnfit(key, ended.value.code.manifest, ended.value, cause) ??
      failureOfStopped(skill, ended.value, cause);
    if (stopped) return fail(stopped);
    const requests = runRequestsIn(ended.value);
    if (!requests.ok) return fail(requests);
    const { reply, code } = ended.value;
    if (isReadOnly(ended.value.code.manifest, cause)) {
      sendToConnections(ended.value, ctx);
      if (ended.value.passivate) ctx.passivate();
      return success(reply);
    }
    const answer = message?.opening
      ? accept(skill, message.opening, ended.value, ctx)
      : success(reply);
    if (!answer.ok) return fail(answer);
    moveReceipts(state, ctx);
    if (keyed) addReceipt(keyed, reply ?? null, ctx);
    if (state.isErased) ctx.cancelReminder(EXPIRY);
    delete state.isErased;
    applyOutput(ended.value, { tenant, context }, ctx, isPlainKind, isSharedKind);
    sendRunRequests(requests.value, code, { tenant, callerTrace, context }, ctx);
    if (state.data !== null || createsActor(ended.value, cause)) storeState(ended.value, state);
    if (ended.value.erase) ctx.erase();
    return answer;
  };
  return defineVirtualActor<StoredActorState, DurableActorHandlers>({
    kind,
    ...options,
    initial: () => ({ data: null, version: null }),
    receive: {
      message: async (state, message, ctx) => {
        const { type, payload = null, idempotencyKey: key, opening, connectionId } = message;
        const cause = causeOf(message);
        if (ctx.messageId !== undefined) {
          const ended = await turn(state, cause, `${ctx.address}#${ctx.messageId}`, ctx, message);
          // Throwing has the durable message retried.
          if (!ended.ok) throw new SkeinException(ended.error);
          return ended;
        }
        const name = (): string => {
          const names = describeTurn(kind, cause, ctx);
          return actorName(names.skill, names.key);
        };
        const refusal = (): Failure | undefined =>
          connectionId === undefined ? undefined : refuseEnded(name(), connectionId, ctx);
        if (opening)
          return (
            resume(name(), opening, ctx) ??
            turn(state, cause, `${ctx.address}#${opening.id}`, ctx, message)
          );
        if (key === undefined)
          return refusal() ?? turn(state, cause, `${ctx.address}#${randomName(ctx)}`, ctx, message);
        const keyed = keyedMessage(key, type, payload, message.identity);
        // A turn that failed has no receipt and runs again, so its side effects keep their keys.
        const task = `${ctx.address}#${keyed.receipt.join('')}`;
        const repeated = replyToRepeat(keyed, state, ctx) ?? unheard.take(task, ctx) ?? refusal();
        if (repeated) {
          describeTurn(kind, cause, ctx);
          return repeated;
        }
        const ended = await turn(state, cause, task, ctx, message, keyed);
        if (!ended.ok && isFinal(ended.error)) unheard.add(task, ended, ctx);
        return ended;
      },
    },
    otherReminder: async (state: StoredActorState, fired: FiredReminder, ctx: VirtualContext) => {
      if (state.isErased) return ctx.erase();
      const { id, name, sequence, dueAtMs, isOptional } = fired;
      const payload = (fired.payload ?? null) as Json;
      const cause = {
        kind: 'reminder',
        name,
        sequence,
        dueAtMs,
        payload,
        ...(isOptional && { isOptional }),
      } as const;
      const ended = await turn(state, cause, `${ctx.address}@${id}`, ctx);
      // Throwing makes the reminder fire again.
      if (!ended.ok) throw new SkeinException(ended.error);
    },
  });
}

function storeState(output: EndedTurn, state: StoredActorState): void {
  const { version, stateVersion, fields, summary, code, codeId } = output;
  state.data = output.state as Json;
  state.version = version;
  if (stateVersion === undefined) delete state.stateVersion;
  else state.stateVersion = stateVersion;
  if (fields) state.$fields = { code: codeId ?? codeIdOf(code), known: fields };
  if (summary) state.$summary = summary;
  else if (state.$summary) delete state.$summary;
}

/** The pause is that of another actor, and its message would say that nothing has happened. */
function explainPause(failed: Failure, actor: string): Failure {
  if (failed.error.code !== 'ACTOR_PAUSED') return failed;
  const message = `a call that ${actor} made has failed: ${failed.error.message}. Its earlier calls have taken effect, and only a repeat with the same idempotency key skips them`;
  return { ok: false, error: { ...failed.error, message } };
}

/** Names the actor and the method in the turn's report as its code knows them, and returns the actor's names. */
function describeTurn(
  type: string,
  cause: TurnCause,
  ctx: VirtualContext,
): ReturnType<typeof namesOfStored> {
  const names = namesOfStored(type, ctx.key);
  const method = cause.kind === 'message' ? cause.type : cause.name;
  ctx.describe?.({ tenant: names.tenant, kind: names.skill, key: names.key, method });
  return names;
}

const queuedTurns = (ctx: VirtualContext, max: number): readonly QueuedTurn[] =>
  (ctx.queued?.(max) ?? []).map((queued) => {
    const message = Object(queued.payload) as DurableActorMessage;
    return { message, cause: causeOf(message) };
  });

const randomName = ({ random }: VirtualContext): string =>
  Buffer.from(random.bytes(RANDOM_BYTES)).toString('hex');

/** What a turn must record about the reminder or the durable message that it handles. */

import {
  awaitsCode,
  type Json,
  type Log,
  type SkeinError,
  valueIn,
} from '../../contracts/index.ts';
import type { Ticket } from './backlog.ts';
import { addReceipt, type KeyedMessage, keyedMessage, replyToRepeat } from './message-receipts.ts';
import type { MessageNumber } from './outbox.ts';
import { firingOf, type Reminder, withoutFired } from './reminders.ts';
import { FIELD } from './storage/fields.ts';
import { type RowView, readField } from './storage/row-view.ts';
import type { TurnData } from './turn-data.ts';
import type { MessageOrigin } from './turn-trace.ts';
import type { AnyVirtualDefinition, VirtualContext } from './virtual-actor.ts';

/** Why a turn runs. */
export interface Cause {
  /** The message type or the reminder's name. */
  readonly type: string;
  readonly handle: (state: unknown, context: VirtualContext) => unknown;
  readonly fired?: Reminder;
  readonly messageId?: string;
  readonly origin?: MessageOrigin | undefined;
  /** The number of earlier attempts, all of which have failed. */
  readonly failures?: number | undefined;
  /** The event about those failures has been stored. */
  readonly isPublished?: true | undefined;
  /** Records, with the handler's changes, that the cause has been dealt with. */
  readonly consume?: (data: TurnData) => void;
  /** Records a retry, in place of the changes of a turn that has failed. */
  readonly postpone?: (data: TurnData, error: SkeinError, isPublished?: true) => void;
  /** Returns the delay of that retry. */
  readonly retryInMs?: (error: SkeinError) => number;
}

/** The value of a `failedMessage` field. */
export interface FailedMessage {
  readonly type: string;
  readonly payload?: Json;
  readonly failures: number;
  readonly retryAtMs: number;
  readonly reason: string;
  /** Its failure event has been stored. */
  readonly isPublished?: true | undefined;
  readonly origin?: MessageOrigin | undefined;
}

export interface CauseParts {
  readonly definition: AnyVirtualDefinition;
  readonly address: string;
  readonly view: RowView;
  readonly nowMs: () => number;
  readonly log: Log;
}

/** The first retry delay. It doubles with each failure, up to a limit. */
const RETRY_MS = 1_000;
const REMINDER_RETRY_MS_MAX = 64_000;
export const MESSAGE_RETRY_MS_MAX = 600_000;
/** How long a receiver remembers the last message of a channel, and so recognises a repeat. */
const RECEIVED_MS = 30 * 86_400_000;
const REASON_LENGTH = 500;

const retryDelayMs = (failures: number, maxMs: number): number =>
  Math.min(RETRY_MS * 2 ** (failures - 1), maxMs);

/** Returns the cause for a message, or undefined if it repeats a durable one. */
export function messageCause(
  { type, payload, once, idempotencyKey, origin }: Ticket,
  parts: CauseParts,
): Cause | undefined {
  const handle = handlerOf(parts.definition, type, payload);
  if (typeof idempotencyKey === 'string')
    return {
      type,
      origin,
      handle: handleOnce(handle, keyedMessage(idempotencyKey, type, payload as Json)),
    };
  if (!once) return { type, handle, origin };
  const field = FIELD.received + once.channel;
  const [last = 0] = readField<Received>(parts.view, field) ?? [];
  if (once.number <= last) return undefined;
  const messageId = idOf(once);
  const consume = (data: TurnData): void => {
    const expiresAtMs = parts.nowMs() + RECEIVED_MS;
    data.set(field, JSON.stringify([once.number, expiresAtMs]), expiresAtMs);
  };
  const postpone = (data: TurnData, error: SkeinError): void => {
    consume(data);
    postponeMessage(
      data,
      messageId,
      { type, payload: payload as Json, failures: 0, origin },
      error,
      parts,
    );
  };
  const retryInMs = (error: SkeinError): number => messageDelayMs(1, error);
  return { type, handle, messageId, origin, consume, postpone, retryInMs };
}

/** The value of a `received` field. */
export type Received = readonly [number: number, expiresAtMs: number];

/** Returns the cause for a reminder or a failed message, or undefined if it is no longer due. */
export function dueCause(field: string, parts: CauseParts): Cause | undefined {
  if (field.startsWith(FIELD.reminder)) return reminderCause(readField(parts.view, field), parts);
  const failed = readField<FailedMessage>(parts.view, field);
  if (!failed || failed.retryAtMs > parts.nowMs()) return undefined;
  const messageId = field.slice(FIELD.failedMessage.length);
  return {
    type: failed.type,
    handle: handlerOf(parts.definition, failed.type, failed.payload),
    messageId,
    origin: failed.origin,
    failures: failed.failures,
    consume: (data) => data.set(field, null),
    isPublished: failed.isPublished,
    postpone: (data, error, isPublished) =>
      postponeMessage(data, messageId, { ...failed, isPublished }, error, parts),
    retryInMs: (error) => messageDelayMs(failed.failures + 1, error),
  };
}

export const reminderHandlerOf = (
  { reminders = {}, otherReminder }: AnyVirtualDefinition,
  name: string,
): AnyVirtualDefinition['otherReminder'] =>
  Object.hasOwn(reminders, name) ? reminders[name] : otherReminder;

function reminderCause(fired: Reminder | undefined, parts: CauseParts): Cause | undefined {
  const { definition, address: actor, nowMs, log } = parts;
  if (!fired || (fired.retry?.atMs ?? fired.dueAtMs) > nowMs()) return undefined;
  const { name } = fired;
  const handler = reminderHandlerOf(definition, name);
  if (!handler && fired.isOptional)
    log.warn('reminder has no handler; dropping it', { actor, name });
  const failures = (fired.retry?.failures ?? 0) + 1;
  const delayMs = retryDelayMs(failures, REMINDER_RETRY_MS_MAX);
  return {
    type: name,
    fired,
    failures: fired.retry?.failures,
    isPublished: fired.retry?.isPublished,
    handle: (state, context) => {
      // The reminder is kept, because the definition that has set it may return.
      if (!handler && !fired.isOptional)
        throw new Error(`the actor has no handler for the reminder ${name}`);
      return handler?.(state, firingOf(structuredClone(fired)), context);
    },
    consume: (data) => {
      const [next] = withoutFired([fired], fired, nowMs());
      if (next) data.setReminder(next, true);
      else data.cancelReminder(name);
    },
    postpone: (data, error, isPublished) => {
      const reason = error.message.slice(0, REASON_LENGTH);
      data.setReminder(
        { ...fired, retry: { failures, atMs: nowMs() + delayMs, reason, isPublished } },
        true,
      );
    },
    retryInMs: () => delayMs,
  };
}

/** A suspension is no fault of the actor, whose work must continue soon after it. */
const isSuspension = ({ code }: SkeinError): boolean => code === 'TENANT_SUSPENDED';

const idOf = ({ channel, number }: MessageNumber): string => `${channel}/${number}`;

/** A durable message of an unknown type fails like any other, because a later definition may handle it. */
const handlerOf =
  ({ receive }: AnyVirtualDefinition, type: string, payload: unknown): Cause['handle'] =>
  (state, context) => {
    if (!Object.hasOwn(receive, type)) throw new Error(`the actor has no handler for ${type}`);
    // A failed turn may have changed the payload, which is stored for the retry.
    const given = context.messageId === undefined ? payload : structuredClone(payload);
    return receive[type](state, given, context);
  };

/** Answers a repeat with the first reply, which is committed with the first turn. */
const handleOnce =
  (handle: Cause['handle'], keyed: KeyedMessage): Cause['handle'] =>
  async (state, context) => {
    const first = replyToRepeat(keyed, {}, context);
    if (first) return valueIn(first);
    const reply = ((await handle(state, context)) ?? null) as Json;
    addReceipt(keyed, reply, context);
    return reply;
  };

function postponeMessage(
  data: TurnData,
  messageId: string,
  {
    type,
    payload,
    origin,
    isPublished,
    failures: before,
  }: Omit<FailedMessage, 'retryAtMs' | 'reason'>,
  error: SkeinError,
  { nowMs }: CauseParts,
): void {
  const failures = before + 1;
  const retryAtMs = nowMs() + messageDelayMs(failures, error);
  const reason = error.message.slice(0, REASON_LENGTH);
  const failed = { type, payload, origin, failures, retryAtMs, reason, isPublished };
  data.set(FIELD.failedMessage + messageId, JSON.stringify(failed), retryAtMs);
}

/** A message that only waits for an operator should follow soon after the resumption or the deploy. */
function messageDelayMs(failures: number, error: SkeinError): number {
  const isWaiting = isSuspension(error) || awaitsCode(error);
  return retryDelayMs(failures, isWaiting ? REMINDER_RETRY_MS_MAX : MESSAGE_RETRY_MS_MAX);
}

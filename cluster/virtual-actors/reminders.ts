/**
 * Pure functions over the reminders of a virtual actor. Times are wall-clock milliseconds,
 * because reminders outlive nodes.
 */
import { failure, isSafeName, type Json, type Result, success } from '../../contracts/index.ts';
import type { FiredReminder, ReminderTime } from './virtual-actor.ts';

/** A durable timer of a virtual actor. */
export interface Reminder {
  readonly name: string;
  readonly dueAtMs: number;
  /** The period, or undefined for a one-off reminder. */
  readonly everyMs?: number;
  /** The number of the next firing, counted from 1. */
  readonly sequence: number;
  readonly payload?: Json;
  /** Tells this setting of the reminder from earlier ones. Reminders of earlier releases have none. */
  readonly nonce?: string | undefined;
  /** The code that has set it had no handler for it, so it is dropped unless a later one has. Any other waits for its handler. */
  readonly isOptional?: true;
  /** The `traceparent` of the turn that has set it, to which the trace of each firing links. */
  readonly setBy?: string | undefined;
  /** The handler of a failure event has caused the turn that has set it. */
  readonly handlesFailure?: true;
  /** Set while a firing that has failed waits for its retry. `isPublished` means that its failure event is stored. */
  readonly retry?:
    | {
        readonly failures: number;
        readonly atMs: number;
        readonly reason?: string;
        readonly isPublished?: true | undefined;
      }
    | undefined;
}

export const REMINDER_MS_MIN = 100;
export const REMINDER_MS_MAX = 10 * 365 * 86_400_000;

/**
 * Adds a reminder, or replaces the one with the same name and keeps its sequence. Fails with
 * ARGUMENT_INVALID.
 */
export function withReminder(
  reminders: readonly Reminder[],
  request: {
    readonly name: string;
    readonly time: ReminderTime;
    readonly payload: Json | undefined;
    readonly nonce?: string;
    readonly setBy?: string;
    readonly isOptional?: boolean | undefined;
    readonly handlesFailure?: boolean;
    /** The reminder that is firing, whose sequence continues if it is set again. */
    readonly fired?: Reminder | undefined;
  },
  nowMs: number,
): Result<readonly Reminder[]> {
  const { name, time, payload, nonce, fired } = request;
  const everyMs = 'everyMs' in time ? time.everyMs : undefined;
  const delayMs = 'everyMs' in time ? time.everyMs : time.afterMs;
  const leastMs = everyMs === undefined ? 0 : REMINDER_MS_MIN;
  if (!isSafeName(name))
    return failure('ARGUMENT_INVALID', {
      argument: 'name',
      found: JSON.stringify(name).slice(0, 100),
      expected: 'at most 64 letters, digits, ".", "_" or "-"',
    });
  if (!(typeof delayMs === 'number' && delayMs >= leastMs && delayMs <= REMINDER_MS_MAX))
    return failure('ARGUMENT_INVALID', {
      argument: 'time',
      found: JSON.stringify(time),
      expected: `everyMs of at least ${REMINDER_MS_MIN} or afterMs of at least 0, up to ten years`,
    });
  const others = reminders.filter((reminder) => reminder.name !== name);
  const before = reminders.find((reminder) => reminder.name === name);
  const reminder: Reminder = {
    name,
    dueAtMs: Math.round(nowMs + delayMs),
    sequence: before?.sequence ?? (fired?.name === name ? fired.sequence + 1 : 1),
    nonce,
    everyMs,
    payload,
    ...(request.setBy && { setBy: request.setBy }),
    ...(request.isOptional && { isOptional: true }),
    ...(request.handlesFailure && { handlesFailure: true }),
  };
  return success([...others, reminder]);
}

/**
 * Removes a fired reminder, or advances a periodic one to its next future time. Missed periods are
 * skipped.
 */
export function withoutFired(
  reminders: readonly Reminder[],
  fired: Reminder,
  nowMs: number,
): readonly Reminder[] {
  const { everyMs } = fired;
  return reminders.flatMap((reminder) => {
    if (reminder !== fired) return [reminder];
    if (everyMs === undefined) return [];
    const periods = Math.max(1, Math.floor((nowMs - fired.dueAtMs) / everyMs) + 1);
    const dueAtMs = fired.dueAtMs + periods * everyMs;
    return [{ ...fired, dueAtMs, sequence: fired.sequence + 1, retry: undefined }];
  });
}

/** Returns what a reminder's handler is told about its next firing. */
export const firingOf = ({
  name,
  sequence,
  dueAtMs,
  payload,
  nonce,
  isOptional,
}: Reminder): FiredReminder => ({
  name,
  sequence,
  dueAtMs,
  payload,
  id: `${name}/${sequence}${nonce === undefined ? '' : `-${nonce}`}`,
  ...(isOptional && { isOptional }),
});

/** Returns the reminder that is due first. */
export const earliest = (reminders: readonly Reminder[]): Reminder | undefined =>
  reminders.reduce<Reminder | undefined>(
    (first, reminder) => (first && first.dueAtMs <= reminder.dueAtMs ? first : reminder),
    undefined,
  );

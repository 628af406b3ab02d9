/**
 * Validates the arguments of `append`, `read` and `follow` before anything is queued. Both journal
 * implementations use it, so they reject the same input with the same message.
 */
import {
  checkedJson,
  failure,
  isTrimmable,
  type Journal,
  type JournalEvent,
  LIMITS,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { EncodedEvent } from './event-codec.ts';

export const JOURNAL_BOUNDS = {
  /**
   * Appends that may wait for a commit before more are rejected. 100,000 small ones take half a
   * second.
   */
  pendingWrites: 100_000,
  /** The memory that pending appends may hold, which is also the limit for a single append. */
  pendingBytes: 64 * 1024 * 1024,
  /**
   * Bounds how long a transaction blocks the event loop: about 10 ms for small events. A larger
   * append is committed alone.
   */
  transactionWrites: 2_000,
  transactionBytes: 4 * 1024 * 1024,
  /**
   * Events per append. They commit atomically, so all are held in memory at once. The first append
   * of a fork or a continuation cannot be divided, and may hold most of another run's history.
   */
  appendEvents: 300_000,
  /** Events per read. Use `afterStreamSequence` to page through more. */
  readEvents: 100_000,
  /** The capacity of an in-memory journal. */
  memoryEvents: 1_000_000,
} as const;

const STREAM_NAME = /^[A-Za-z0-9][A-Za-z0-9._/-]{0,199}$/;
const TYPE_LENGTH_MAX = 200;
/** The memory that an event needs in addition to its text. */
const EVENT_OVERHEAD_BYTES = 200;

/** A validated append. `bytes` estimates the memory that its events hold. */
export interface AcceptedAppend {
  readonly stream: string;
  readonly events: readonly EncodedEvent[];
  readonly expectedStreamSequence: number | undefined;
  readonly startAfter: number;
  readonly bytes: number;
}

export const isStreamName = (name: unknown): name is string =>
  typeof name === 'string' && STREAM_NAME.test(name);

export function invalid(argument: string, found: unknown, expected: string): Result<never> {
  const shown = typeof found === 'string' ? JSON.stringify(found.slice(0, 60)) : typeof found;
  return failure('ARGUMENT_INVALID', {
    argument,
    found: typeof found === 'number' ? String(found) : shown,
    expected,
  });
}

/** Validates and encodes an append, so the caller may modify its objects afterwards. */
export function acceptAppend(
  stream: string,
  events: readonly JournalEvent[],
  options: Parameters<Journal['append']>[2] = {},
): Result<AcceptedAppend> {
  const { expectedStreamSequence, atMs, startAfter = 0 } = options;
  if (startAfter !== 0 && !(isCount(startAfter) && isTrimmable(stream)))
    return invalid('startAfter', startAfter, 'a sequence of a trimmable stream');
  if (atMs !== undefined && !Number.isFinite(atMs)) return invalid('atMs', atMs, 'a finite number');
  const badStream = checkStream(stream);
  if (badStream) return badStream;
  if (expectedStreamSequence !== undefined && !isCount(expectedStreamSequence))
    return invalid('expectedStreamSequence', expectedStreamSequence, 'a non-negative integer');
  if (!Array.isArray(events) || events.length === 0 || events.length > JOURNAL_BOUNDS.appendEvents)
    return invalid('events', events?.length, `1 to ${JOURNAL_BOUNDS.appendEvents} events`);

  const encoded: EncodedEvent[] = [];
  let bytes = 0;
  for (const event of events) {
    const accepted = acceptEvent(event);
    if (!accepted.ok) return accepted;
    encoded.push(accepted.value);
    const { bodyText, typeText } = accepted.value;
    bytes += bodyText.length + typeText.length + EVENT_OVERHEAD_BYTES;
  }
  if (bytes > JOURNAL_BOUNDS.pendingBytes)
    return invalid('events', bytes, `at most ${JOURNAL_BOUNDS.pendingBytes} bytes in total`);
  return success({ stream, events: encoded, expectedStreamSequence, startAfter, bytes });
}

function acceptEvent(event: JournalEvent): Result<EncodedEvent> {
  const type = event?.type;
  if (typeof type !== 'string' || type.length === 0 || type.length > TYPE_LENGTH_MAX)
    return invalid('event.type', type, `a string of 1 to ${TYPE_LENGTH_MAX} characters`);
  const typeText = checkedJson(type, 'event.type');
  if (!typeText.ok) return typeText;
  const bodyText = checkedJson(event.body, 'event.body');
  if (!bodyText.ok) return bodyText;
  const bytes = bytesIfLarge(typeText.value, bodyText.value);
  if (bytes > LIMITS.journalEventBytes) {
    return failure('ARGUMENT_INVALID', {
      argument: 'event.body',
      found: `${bytes} bytes`,
      expected: `at most ${LIMITS.journalEventBytes} bytes`,
    });
  }
  return success({ typeText: typeText.value, bodyText: bodyText.value });
}

/**
 * Returns the combined UTF-8 size, or 0 if the texts are too short to exceed the limit at 3 bytes
 * per character.
 */
function bytesIfLarge(type: string, body: string): number {
  if ((type.length + body.length) * 3 <= LIMITS.journalEventBytes) return 0;
  return Buffer.byteLength(type) + Buffer.byteLength(body);
}

/** The number of events that a read returns unless it sets a limit. */
export const READ_LIMIT = 1_000;

export function acceptRead(
  stream: string,
  options: { readonly afterStreamSequence?: number; readonly limit?: number } = {},
): Result<{ readonly afterStreamSequence: number; readonly limit: number }> {
  const { afterStreamSequence = 0, limit = READ_LIMIT } = options;
  const badStream = checkStream(stream);
  if (badStream) return badStream;
  if (!isCount(afterStreamSequence))
    return invalid('afterStreamSequence', afterStreamSequence, 'a non-negative integer');
  const badLimit = checkLimit(limit, JOURNAL_BOUNDS.readEvents);
  return badLimit ?? success({ afterStreamSequence, limit });
}

/** Validates a `follow` call, which has the same page size limit as `read`. */
export function acceptFollow(
  prefixes: readonly string[],
  afterSequence: number,
  limit = 10_000,
): Result<{
  readonly prefixes: readonly string[];
  readonly afterSequence: number;
  readonly limit: number;
}> {
  for (const prefix of prefixes)
    if (typeof prefix !== 'string') return invalid('prefix', prefix, 'a string');
  if (!isCount(afterSequence))
    return invalid('afterSequence', afterSequence, 'a non-negative integer');
  const badLimit = checkLimit(limit, JOURNAL_BOUNDS.readEvents);
  return badLimit ?? success({ prefixes, afterSequence, limit });
}

function checkStream(stream: unknown): Result<never> | undefined {
  if (isStreamName(stream)) return undefined;
  return invalid(
    'stream',
    stream,
    'a letter or digit followed by up to 199 letters, digits or any of . _ / -',
  );
}

function checkLimit(limit: number, max: number): Result<never> | undefined {
  if (isCount(limit) && limit <= max) return undefined;
  return invalid('limit', limit, `an integer from 0 to ${max}`);
}

const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;

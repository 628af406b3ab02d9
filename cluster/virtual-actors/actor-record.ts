/** The stored state of one virtual actor, and the record in which data formats 1 to 3 kept it. */
import {
  failure,
  isSafeName,
  type Json,
  LIMITS,
  plainCopy,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { Row } from '../../store/index.ts';
import type { FencingToken } from './fencing-token.ts';
import { REMINDER_MS_MAX, REMINDER_MS_MIN, type Reminder } from './reminders.ts';
import { FIELD } from './storage/fields.ts';

/** The value of the field `state`. */
export interface StoredState {
  /** Undefined until a turn changes something. */
  readonly state?: Json;
  /** The `version` of the definition that wrote the state, if it had one. */
  readonly stateVersion?: number | undefined;
}

/** An actor in the shared state of data formats 1 to 3. */
export interface ActorRecord extends StoredState {
  /** The node that wrote the record, for diagnostics. */
  readonly holder: string;
  readonly token: FencingToken;
  /** The number of writes to this record. */
  readonly version: number;
  readonly reminders: readonly Reminder[];
}

const RECORD_REMINDERS_MAX = 64;

const UNAUTHENTICATED_RECORD =
  'the stored record was not written by a cluster member, or was written with a different cluster.json';

/**
 * Parses a stored record. Fails with VIRTUAL_STATE_INVALID, so that an unreadable record is never
 * overwritten.
 */
export function readActorRecord(actor: string, value: Json): Result<ActorRecord> {
  if (value === null)
    return failure('VIRTUAL_STATE_INVALID', { actor, reason: UNAUTHENTICATED_RECORD });
  const record = Object(value) as Readonly<Record<string, unknown>>;
  const { holder, token, version, state, stateVersion, reminders } = record;
  const { revision, nonce } = Object(token) as Readonly<Record<string, unknown>>;
  const isRecord =
    typeof holder === 'string' &&
    Number.isSafeInteger(revision) &&
    typeof nonce === 'string' &&
    Number.isSafeInteger(version) &&
    (state === undefined || (typeof state === 'object' && state !== null)) &&
    (stateVersion === undefined || Number.isSafeInteger(stateVersion)) &&
    Array.isArray(reminders) &&
    reminders.length <= RECORD_REMINDERS_MAX &&
    reminders.every(isReminder);
  if (isRecord) return success(record as unknown as ActorRecord);
  return failure('VIRTUAL_STATE_INVALID', {
    actor,
    reason: 'the stored record has a format that this version cannot read',
  });
}

/**
 * Checks the limits that `withReminder` enforces. A reminder outside them could fire continuously
 * or never.
 */
function isReminder(value: unknown): value is Reminder {
  const { name, dueAtMs, sequence, everyMs } = Object(value) as Readonly<Record<string, unknown>>;
  return (
    typeof name === 'string' &&
    isSafeName(name) &&
    typeof dueAtMs === 'number' &&
    Math.abs(dueAtMs) <= Number.MAX_SAFE_INTEGER &&
    Number.isSafeInteger(sequence) &&
    (everyMs === undefined ||
      (typeof everyMs === 'number' && everyMs >= REMINDER_MS_MIN && everyMs <= REMINDER_MS_MAX))
  );
}

export interface StateSnapshot {
  /** The serialised state. Equal texts mean equal data. */
  readonly text: string;
  readonly state: Json;
}

/** A durable actor's record lists the fields of its state, and has its summary. Neither takes anything from the limit. */
const bookkeepingBytesIn = (state: object): number =>
  Object.entries(state)
    .filter(([name]) => name === '$fields' || name === '$summary')
    .reduce(
      (sum, [name, value]) => sum + Buffer.byteLength(`,"${name}":${JSON.stringify(value)}`),
      0,
    );

/**
 * Copies an actor's state for storage. Fails with VIRTUAL_STATE_INVALID if the state
 * is too large or not a JSON object.
 */
export function snapshotActorState(actor: string, state: unknown): Result<StateSnapshot> {
  const invalid = (reason: string) => failure('VIRTUAL_STATE_INVALID', { actor, reason });
  if (typeof state !== 'object' || state === null) return invalid('the state is not an object');
  const copied = plainCopy(state);
  if (!copied.ok) {
    const { pointer, found, expected } = copied.mismatch;
    return invalid(`${pointer ?? '/'}: found ${found}, expected ${expected}`);
  }
  const text = JSON.stringify(copied.value);
  const bytes = Buffer.byteLength(text);
  if (bytes > LIMITS.actorStateBytes && bytes - bookkeepingBytesIn(state) > LIMITS.actorStateBytes)
    return invalid(`the state is ${bytes} bytes, over the limit of ${LIMITS.actorStateBytes}`);
  return success({ text, state: copied.value as Json });
}

/** Returns the row for a serialised state. */
export const stateRow = (key: string, text: string, version: number | undefined): Row => [
  key,
  FIELD.state,
  `{"state":${text}${version === undefined ? '' : `,"stateVersion":${version}`}}`,
];

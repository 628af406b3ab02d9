/** The changes that one turn makes to an actor's storage and reminders, within their limits. */
import {
  type Json,
  LIMITS,
  plainCopy,
  SkeinException,
  type StorageRange,
  skeinError,
} from '../../contracts/index.ts';
import type { FieldRange, Row } from '../../store/index.ts';
import type { Reminder } from './reminders.ts';
import { compareTexts, FIELD, OWN_FIELDS, withPrefix } from './storage/fields.ts';
import { type Changes, overlaid, type RowView, readField } from './storage/row-view.ts';
import { receiptIn } from './stored-receipts.ts';

const RANGE_DEFAULT = 1_000;
const RANGE_MAX = 10_000;
const RANGE_OPTIONS: ReadonlySet<string> = new Set(['prefix', 'start', 'end', 'limit', 'reverse']);

/** Methods throw a `SkeinException` with ARGUMENT_INVALID or ACTOR_STORAGE_FULL, and then change nothing. */
export class TurnData {
  readonly #key: string;
  readonly #address: string;
  readonly #changes: Changes = new Map();
  readonly #view: RowView;
  #size: number | undefined;
  #written = 0;
  /** The bytes that the turn adds to the storage and the reminders. */
  growth = 0;

  constructor(key: string, address: string, stored: RowView) {
    this.#key = key;
    this.#address = address;
    this.#view = overlaid(stored, this.#changes);
  }

  get(key: string): Json | undefined {
    return readField(this.#view, storageField('key', key));
  }

  put(key: string, value: unknown): void {
    const field = storageField('key', key);
    if (value === undefined)
      throw invalid('value', 'undefined', 'a JSON value; use delete to remove a key');
    this.#setCounted(field, JSON.stringify(this.copy('value', value)));
  }

  delete(key: string): boolean {
    return this.#setCounted(storageField('key', key), null);
  }

  range(range: StorageRange = {}): [string, Json][] {
    const { limit = RANGE_DEFAULT } = checkRange(range);
    const entries: [string, Json][] = [];
    let bytes = 0;
    for (const [field, text] of this.#view.range(fieldsIn(range))) {
      bytes += text.length;
      this.#checkSize('the entries of one range', bytes, LIMITS.actorTurnBytes);
      if (entries.push([field.slice(FIELD.storage.length), JSON.parse(text)]) >= limit) break;
    }
    return entries;
  }

  receipt(id: string): Json | undefined {
    return receiptIn(this.#view, id);
  }

  reminder(name: string): Reminder | undefined {
    return readField(this.#view, FIELD.reminder + name);
  }

  reminders(): Reminder[] {
    return Array.from(this.#view.range(withPrefix(FIELD.reminder)), ([, text]) => JSON.parse(text));
  }

  /** `isForced` skips the limit, for changes that Skein itself makes to a stored reminder. */
  setReminder(reminder: Reminder, isForced = false): void {
    const dueAtMs = Math.ceil(reminder.retry?.atMs ?? reminder.dueAtMs);
    this.#setCounted(FIELD.reminder + reminder.name, JSON.stringify(reminder), dueAtMs, isForced);
  }

  cancelReminder(name: string): boolean {
    return this.#setCounted(FIELD.reminder + name, null);
  }

  /** Sets a field that does not count towards the actor's size. */
  set(field: string, value: string | null, dueAtMs?: number): void {
    const key = this.#key;
    this.#changes.set(
      field,
      dueAtMs === undefined ? [key, field, value] : [key, field, value, dueAtMs],
    );
  }

  /** Deletes the state, the storage, the reminders and the failed messages. */
  erase(): void {
    const fields = Array.from(this.#view.range(OWN_FIELDS), ([field]) => field);
    // An operator may have paused the actor during this turn.
    for (const field of fields) if (field !== FIELD.paused) this.set(field, null);
    this.#size = 0;
  }

  /** Returns a plain copy of a value that the turn will write, and counts it towards the turn's limit. */
  copy(argument: string, value: unknown): Json | undefined {
    const copied = plainCopy(value);
    if (!copied.ok) {
      const { pointer, found, expected } = copied.mismatch;
      throw invalid(argument, pointer ? `${found} at ${pointer}` : found, expected);
    }
    const bytes = Buffer.byteLength(JSON.stringify(copied.value) ?? '');
    this.#checkSize(`one ${argument}`, bytes, LIMITS.actorValueBytes);
    this.#checkSize('the writes of one turn', this.#written + bytes, LIMITS.actorTurnBytes);
    this.#written += bytes;
    return copied.value as Json | undefined;
  }

  rows(): readonly Row[] {
    if (this.#size !== undefined) this.set(FIELD.size, this.#size > 0 ? `${this.#size}` : null);
    return [...this.#changes.values()];
  }

  /** Returns whether the field existed. */
  #setCounted(field: string, value: string | null, dueAtMs?: number, isForced = false): boolean {
    const before = this.#view.get(field) ?? null;
    if (before === value) return before !== null;
    const sizeOf = (text: string | null): number =>
      text === null ? 0 : Buffer.byteLength(field) + Buffer.byteLength(text);
    const growth = sizeOf(value) - sizeOf(before);
    const size = (this.#size ?? readField<number>(this.#view, FIELD.size) ?? 0) + growth;
    if (growth > 0 && !isForced) this.#checkSize('the storage', size, LIMITS.actorStorageBytes);
    if (growth !== 0) this.#size = size;
    this.growth += growth;
    this.set(field, value, dueAtMs);
    return before !== null;
  }

  #checkSize(what: string, bytes: number, limit: number): void {
    if (bytes <= limit) return;
    const facts = { actor: this.#address, what, bytes, limit };
    throw new SkeinException(skeinError('ACTOR_STORAGE_FULL', facts));
  }
}

export const invalid = (argument: string, found: string, expected: string): SkeinException =>
  new SkeinException(
    skeinError('ARGUMENT_INVALID', {
      argument,
      found: found.slice(0, 100).toWellFormed(),
      expected,
    }),
  );

/** A bound of a range may be empty, or a key with a suffix. */
const BOUND_BYTES = [0, 2 * LIMITS.actorStorageKeyBytes] as const;
const KEY_BYTES = [1, LIMITS.actorStorageKeyBytes] as const;

function storageField(
  argument: string,
  key: unknown,
  [bytesMin, bytesMax]: readonly [number, number] = KEY_BYTES,
): string {
  const bytes = typeof key === 'string' && key.isWellFormed() ? Buffer.byteLength(key) : -1;
  if (bytes >= bytesMin && bytes <= bytesMax) return FIELD.storage + key;
  const expected = `a string of ${bytesMin} to ${bytesMax} bytes of well-formed Unicode`;
  throw invalid(argument, typeof key === 'string' ? JSON.stringify(key) : typeof key, expected);
}

function checkRange(range: StorageRange): StorageRange {
  if (typeof range !== 'object' || range === null)
    throw invalid('range', String(range), 'an object');
  const unknown = Object.keys(range).find((name) => !RANGE_OPTIONS.has(name));
  if (unknown) throw invalid('range', `the option ${unknown}`, [...RANGE_OPTIONS].join(', '));
  const { limit = RANGE_DEFAULT, reverse = false } = range;
  if (typeof reverse !== 'boolean') throw invalid('reverse', String(reverse), 'true or false');
  if (Number.isInteger(limit) && limit >= 1 && limit <= RANGE_MAX) return range;
  throw invalid('limit', String(limit), `an integer from 1 to ${RANGE_MAX}`);
}

function fieldsIn({ prefix = '', start = '', end, reverse }: StorageRange): FieldRange {
  const { from, to } = withPrefix(storageField('prefix', prefix, BOUND_BYTES));
  const first = storageField('start', start, BOUND_BYTES);
  const last = end === undefined ? to : storageField('end', end, BOUND_BYTES);
  return {
    from: compareTexts(first, from) > 0 ? first : from,
    to: compareTexts(last, to) < 0 ? last : to,
    isReverse: reverse,
  };
}

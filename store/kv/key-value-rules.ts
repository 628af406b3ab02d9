/**
 * The storage-independent rules of the key-value store: limits, revisions and compare-and-set. All
 * implementations use them, so they behave alike.
 *
 * A deleted key keeps its revision as a tombstone, so that a writer cannot mistake a recreated key
 * for the one it read. A space purges its tombstones when it has `kvKeysPerTenant` of them. Unknown
 * keys then start above the highest purged revision, the floor.
 */
import {
  checkedJson,
  failure,
  type Json,
  LIMITS,
  type PutOptions,
  type Result,
  success,
} from '../../contracts/index.ts';
import { invalid, isStreamName } from '../journal/event-limits.ts';

/** `text` is the value's JSON, or undefined for a tombstone. */
export interface StoredEntry {
  readonly text: string | undefined;
  readonly revision: number;
  /**
   * The wall-clock time from which the key counts as deleted. It occupies a slot until a new key
   * needs one.
   */
  readonly expiresAtMs?: number | undefined;
}

export const isExpired = (nowMs: number, entry: Pick<StoredEntry, 'expiresAtMs'>): boolean =>
  entry.expiresAtMs !== undefined && entry.expiresAtMs <= nowMs;

/** Returns the value's JSON text, or undefined if the key is deleted or expired. */
export const textAt = (nowMs: number, entry: StoredEntry | undefined): string | undefined =>
  entry && !isExpired(nowMs, entry) ? entry.text : undefined;

/** The counters of a space: live keys, tombstones, and the revision floor. */
export interface SpaceCounters {
  readonly live: number;
  readonly deleted: number;
  readonly floor: number;
}

const LIST_MAX = 1_000;

export const NEW_SPACE: SpaceCounters = { live: 0, deleted: 0, floor: 0 };

export interface SpaceKey {
  readonly space: string;
  readonly key: string;
}

/** The entry and the counters that an accepted write stores. */
export interface KeyWrite {
  readonly entry: StoredEntry;
  readonly counters: SpaceCounters;
}

/**
 * Validates that the space is a valid stream name and the key is 1 to `kvKeyBytes` bytes of
 * well-formed text.
 */
export function acceptKey({ space, key }: SpaceKey): Result<undefined> {
  if (!isStreamName(space))
    return invalid(
      'space',
      space,
      'a letter or digit followed by up to 199 letters, digits or any of . _ / -',
    );
  const isKey = typeof key === 'string' && key.length > 0 && key.isWellFormed();
  if (!isKey || Buffer.byteLength(key) > LIMITS.kvKeyBytes)
    return invalid('key', key, `well-formed text of 1 to ${LIMITS.kvKeyBytes} bytes`);
  return success(undefined);
}

export interface ListOptions {
  readonly prefix?: string;
  readonly limit?: number;
}

/** Validates a list request, whose `limit` is 1 to 1,000, and fills in the defaults. */
export function acceptList(
  space: string,
  options: ListOptions = {},
): Result<Required<ListOptions>> {
  const { prefix = '', limit = 100 } = options;
  const accepted = acceptKey({ space, key: prefix === '' ? '-' : prefix });
  if (!accepted.ok) return accepted;
  if (!Number.isInteger(limit) || limit < 1 || limit > LIST_MAX)
    return invalid('limit', limit, `an integer from 1 to ${LIST_MAX}`);
  return success({ prefix, limit });
}

/** Validates a put and returns the value's JSON. */
export function acceptPut(place: SpaceKey, value: Json, options: PutOptions = {}): Result<string> {
  const accepted = acceptKey(place);
  if (!accepted.ok) return accepted;
  const { expectedRevision = 0, expiresInMs = 1 } = options;
  if (!(Number.isSafeInteger(expectedRevision) && expectedRevision >= 0))
    return invalid('expectedRevision', expectedRevision, 'a non-negative integer');
  if (!isValidExpiry(expiresInMs)) return invalid('expiresInMs', expiresInMs, 'a positive integer');
  const text = checkedJson(value, 'value');
  if (!text.ok) return text;
  const bytes = Buffer.byteLength(text.value);
  if (bytes <= LIMITS.kvValueBytes) return text;
  return failure('ARGUMENT_INVALID', {
    argument: 'value',
    found: `${bytes} bytes`,
    expected: `at most ${LIMITS.kvValueBytes} bytes`,
  });
}

const isValidExpiry = (expiresInMs: unknown): expiresInMs is number =>
  Number.isSafeInteger(expiresInMs) && Number(expiresInMs) >= 1;

/**
 * Computes the result of a put. Fails with JOURNAL_CONFLICT, or with ARGUMENT_INVALID if the space
 * is full.
 */
export function decidePut(
  place: SpaceKey,
  text: string,
  state: {
    readonly entry: StoredEntry | undefined;
    readonly counters: SpaceCounters;
    readonly nowMs: number;
  },
  { expectedRevision: expected, expiresInMs }: PutOptions = {},
): Result<KeyWrite> {
  const { entry, counters, nowMs } = state;
  const hasSlot = entry?.text !== undefined;
  const current = textAt(nowMs, entry) === undefined ? 0 : (entry?.revision ?? 0);
  if (expected !== undefined && expected !== current)
    return failure('JOURNAL_CONFLICT', {
      stream: `${place.space}/${place.key}`,
      expected,
      current,
    });
  if (!hasSlot && isFull(counters)) {
    return failure('ARGUMENT_INVALID', {
      argument: 'key',
      found: 'a new key',
      expected: `at most ${LIMITS.kvKeysPerTenant} keys in a space`,
    });
  }
  return success({
    entry: {
      text,
      revision: (entry?.revision ?? counters.floor) + 1,
      expiresAtMs: expiresInMs === undefined ? undefined : Math.ceil(nowMs + expiresInMs),
    },
    counters: {
      ...counters,
      live: counters.live + (hasSlot ? 0 : 1),
      deleted: counters.deleted - (entry && !hasSlot ? 1 : 0),
    },
  });
}

/** Computes the result of a delete, or returns undefined if there is nothing to delete. */
export function decideDelete(
  entry: StoredEntry | undefined,
  counters: SpaceCounters,
): KeyWrite | undefined {
  if (entry?.text === undefined) return undefined;
  return {
    entry: { text: undefined, revision: entry.revision },
    counters: { ...counters, live: counters.live - 1, deleted: counters.deleted + 1 },
  };
}

/** Whether a new key fits only after an expired key is evicted. */
export const isFull = (counters: SpaceCounters): boolean => counters.live >= LIMITS.kvKeysPerTenant;

/** Whether the space has so many tombstones that it must purge them. */
export const mustPurge = (counters: SpaceCounters): boolean =>
  counters.deleted >= LIMITS.kvKeysPerTenant;

/**
 * Returns the counters after a purge of the tombstones, whose highest revision is `revisionMax`.
 */
export const afterPurge = (counters: SpaceCounters, revisionMax: number): SpaceCounters => ({
  ...counters,
  deleted: 0,
  floor: Math.max(counters.floor, revisionMax),
});

/** Returns the tenant of a namespace of `ctx.kv`. */
export const tenantOfSpace = (space: string): string | undefined =>
  /^skill\/([^_/][^/]*)\//.exec(space)?.[1];

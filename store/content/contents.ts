/**
 * Values that events speak of: small ones stand in the event, larger ones once in the journal, under the hash of their text. So a value that
 * ten steps hand on costs its place once, and an event stays small.
 */
import { hash } from 'node:crypto';
import {
  type Clock,
  failure,
  type Journal,
  type Json,
  type Result,
  success,
} from '../../contracts/index.ts';
import { movedText, type ValueSource } from './moved-values.ts';

/** A value in an event, or where it stands. */
export type StoredValue =
  | { readonly value: Json }
  /** SHA-256, hex, of its JSON. */
  | { readonly hash: string; readonly bytes: number };

/** Larger ones stand by themselves. */
const INLINE_LENGTH = 4_096;
/** Of one event, in characters. One has 3 bytes at most, and none grows beyond 2 in an escape that JSON text holds. */
const PART_LENGTH = 128 * 1024;
/** Values that were written last: they need not be written again. */
const REMEMBERED = 1_000;
/** An event that speaks of a value follows it within moments. Until then it is not forgotten. */
export const FRESH_MS = 60_000;

const streamOf = (contentHash: string): string => `content/${contentHash}`;

/** Pieces of a text with so many characters at most, or one more where half a character would be left, which is no text. */
export function partsOf(text: string, length: number): readonly string[] {
  const parts: string[] = [];
  for (let at = 0; at < text.length; ) {
    let end = at + length;
    if ((text.charCodeAt(end - 1) & 0xfc00) === 0xd800) end++;
    parts.push(text.slice(at, end));
    at = end;
  }
  return parts;
}

/** As far as the journal has it; undefined: not at all. Failures: those of the journal. */
export async function textIn(
  contentHash: string,
  journal: Pick<Journal, 'read'>,
): Promise<Result<string | undefined>> {
  const parts: string[] = [];
  for (;;) {
    const page = await journal.read(streamOf(contentHash), { afterStreamSequence: parts.length });
    if (!page.ok) return page;
    if (page.value.length === 0) return success(parts.length === 0 ? undefined : parts.join(''));
    for (const { body } of page.value) parts.push(body as string);
  }
}

/** Wherever it is, held to its hash. Failures: JOURNAL_CORRUPT when it is nowhere, STORE_UNAVAILABLE, CONTENT_DAMAGED, and those of the journal. */
export async function loadValue(stored: StoredValue, journal: ValueSource): Promise<Result<Json>> {
  if ('value' in stored) return success(stored.value);
  const here = await textIn(stored.hash, journal);
  const found = here.ok && here.value === undefined ? await movedText(stored.hash, journal) : here;
  if (!found.ok) return found;
  const text = found.value ?? '';
  if (hash('sha256', text) === stored.hash) return success(JSON.parse(text) as Json);
  const reason = `the value ${stored.hash.slice(0, 12)} that it speaks of is missing`;
  return failure('JOURNAL_CORRUPT', { file: 'journal', sequence: 0, reason });
}

/** The values that an event speaks of and does not hold, wherever it does. */
export function valuesIn(body: Json): readonly Extract<StoredValue, { hash: string }>[] {
  if (typeof body !== 'object' || body === null) return [];
  // What stands in the event is somebody's data, whatever it looks like.
  if ('value' in body && Object.keys(body).length === 1) return [];
  const { hash, bytes } = body as { readonly hash?: Json; readonly bytes?: Json };
  const isOne =
    typeof hash === 'string' && typeof bytes === 'number' && /^[0-9a-f]{64}$/.test(hash);
  return isOne ? [{ hash, bytes }] : Object.values(body).flatMap(valuesIn);
}

/** Their hashes. */
export const hashesIn = (body: Json): readonly string[] => valuesIn(body).map(({ hash }) => hash);

interface Written {
  readonly done: Promise<Result<unknown>>;
  readonly atMs: number;
}

/** Writes such values, and forgets them: the only one for its journal. */
export class Contents {
  readonly #journal: Journal;
  readonly #clock: Clock;
  /** The last that was written or asked for is last. */
  readonly #written = new Map<string, Written>();
  /** Of objects that do not change. */
  readonly #known = new WeakMap<object, StoredValue>();

  constructor(journal: Journal, clock: Clock) {
    this.#journal = journal;
    this.#clock = clock;
  }

  /** What an event is to hold. `written` settles when the value is as durable as the journal makes it. */
  store(value: Json): {
    readonly stored: StoredValue;
    readonly written: Promise<Result<unknown>> | undefined;
  } {
    const text = JSON.stringify(value);
    if (text.length <= INLINE_LENGTH) return { stored: { value }, written: undefined };
    const stored = { hash: hash('sha256', text), bytes: Buffer.byteLength(text) };
    const done = this.#written.get(stored.hash)?.done ?? this.#write(stored.hash, text);
    this.#remember(stored.hash, done);
    return { stored, written: done };
  }

  /** As `store`, for an object that never changes: its text is not made again. */
  storeFixed(value: object): ReturnType<Contents['store']> {
    const stored = this.#known.get(value);
    const known = stored && 'hash' in stored ? this.#written.get(stored.hash) : undefined;
    if (stored && known && 'hash' in stored) {
      this.#remember(stored.hash, known.done);
      return { stored, written: known.done };
    }
    const made = this.store(value as Json);
    this.#known.set(value, made.stored);
    return made;
  }

  /** For a run that is to go on though it was over: what its events speak of is in the journal again. Failures: those of `loadValue`. */
  async bringBack(events: readonly { readonly body: Json }[]): Promise<Result<void>> {
    for (const each of new Set(events.flatMap(({ body }) => hashesIn(body)))) {
      const loaded = await loadValue({ hash: each, bytes: 0 }, this.#journal);
      // What was never here is not waited for.
      if (!loaded.ok && loaded.error.code === 'JOURNAL_CORRUPT') continue;
      const written = loaded.ok ? await this.store(loaded.value).written : loaded;
      if (written?.ok === false) return written;
    }
    return success(undefined);
  }

  /** Forgets values that no event speaks of, or that have moved, unless an event may be about to speak of one. @returns those that are gone */
  async forget(hashes: readonly string[]): Promise<Result<readonly string[]>> {
    const untilMs = this.#clock.monotonicMs() - FRESH_MS;
    const old = hashes.filter((each) => (this.#written.get(each)?.atMs ?? untilMs) <= untilMs);
    for (const each of old) this.#written.delete(each);
    const forgotten = await this.#journal.forget(old.map(streamOf));
    return forgotten.ok ? success(old) : forgotten;
  }

  #remember(contentHash: string, done: Written['done']): void {
    const atMs = this.#clock.monotonicMs();
    this.#written.delete(contentHash);
    this.#written.set(contentHash, { done, atMs });
    for (const [oldest, { atMs: sinceMs }] of this.#written) {
      if (this.#written.size <= REMEMBERED || sinceMs > atMs - FRESH_MS) return;
      this.#written.delete(oldest);
    }
  }

  /** All parts or none; who was first has written the same. */
  async #write(contentHash: string, text: string): Promise<Result<unknown>> {
    const parts = partsOf(text, PART_LENGTH).map((body) => ({ type: 'part', body }));
    const written = await this.#journal.append(streamOf(contentHash), parts, {
      expectedStreamSequence: 0,
    });
    if (written.ok || written.error.code === 'JOURNAL_CONFLICT') return success(null);
    this.#written.delete(contentHash);
    return written;
  }
}

/**
 * Immutable objects of any size in a log store. Each chunk is a log with one record. Chunk 0 starts
 * with the number of chunks, and is written last and deleted last.
 */
import {
  failure,
  type LogStore,
  type Result,
  recordBytesOf,
  success,
} from '../../contracts/index.ts';

const COUNT_BYTES = 4;

/** Returns the number of chunks of an object, given its first. */
export const chunkCountIn = (first: Uint8Array): number => Buffer.from(first).readUInt32BE(0);

const unconfirmed = (log: string): Result<never> =>
  failure('STATE_UNAVAILABLE', {
    operation: 'append',
    key: log,
    reason: 'a conflicting write could not be confirmed',
    mayHaveHappened: true,
  });

/** Stores immutable objects. No method rejects; each can fail with STATE_UNAVAILABLE. */
export class LogObjects {
  readonly #store: LogStore;

  constructor(store: LogStore) {
    this.#store = store;
  }

  /** Stores an object. A name must always be given the same bytes, so a retry is safe. */
  async put(name: string, bytes: Uint8Array): Promise<Result<void>> {
    const chunkBytes = recordBytesOf(this.#store) - COUNT_BYTES;
    const count = Math.max(1, Math.ceil(bytes.byteLength / chunkBytes));
    const head = Buffer.alloc(COUNT_BYTES);
    head.writeUInt32BE(count);
    for (let at = count - 1; at >= 0; at--) {
      const log = `${name}.${at}`;
      const part = bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes);
      const chunk = at === 0 ? Buffer.concat([head, part]) : part;
      const other = await this.#putChunk(log, chunk, 0);
      if (!other.ok) return other;
      if (other.value === undefined) continue;
      // A writer with another chunk size has stored the object, or has left a part of it.
      const stored = await this.get(name);
      if (!stored.ok) return stored;
      if (stored.value?.equals(bytes)) break;
      const replaced = await this.#putChunk(log, chunk, other.value);
      if (!replaced.ok) return replaced;
      if (replaced.value !== undefined) return unconfirmed(log);
    }
    return success(undefined);
  }

  /** Returns undefined once the chunk is stored, or the sequence of a different chunk in its place. */
  async #putChunk(
    log: string,
    chunk: Uint8Array,
    expected: number,
  ): Promise<Result<number | undefined>> {
    const written = await this.#store.append(log, chunk, expected);
    if (written.ok) return success(undefined);
    if (written.error.code !== 'JOURNAL_CONFLICT') return written;
    const found = await this.#store.last(log);
    if (!found.ok) return found;
    if (!found.value) return unconfirmed(log);
    const { bytes, sequence } = found.value;
    return success(bytes && Buffer.compare(bytes, chunk) === 0 ? undefined : sequence);
  }

  /** Returns whether an object is stored. */
  async has(name: string): Promise<Result<boolean>> {
    const first = await this.#store.last(`${name}.0`);
    return first.ok ? success(first.value?.bytes !== undefined) : first;
  }

  /** Returns an object, or undefined if any part of it is missing. */
  async get(name: string): Promise<Result<Buffer | undefined>> {
    const chunks: Uint8Array[] = [];
    for (let count = 1; chunks.length < count;) {
      const found = await this.#store.last(`${name}.${chunks.length}`);
      if (!found.ok) return found;
      const bytes = found.value?.bytes;
      if (!bytes) return success(undefined);
      if (chunks.length === 0) count = chunkCountIn(bytes);
      chunks.push(bytes);
    }
    return success(Buffer.concat(chunks).subarray(COUNT_BYTES));
  }

  /** Deletes an object, if it exists. */
  async remove(name: string): Promise<Result<void>> {
    const first = await this.#store.last(`${name}.0`);
    if (!first.ok || !first.value) return first.ok ? success(undefined) : first;
    const { bytes, sequence } = first.value;
    for (let at = bytes ? chunkCountIn(bytes) - 1 : 0; at > 0; at--) {
      const log = `${name}.${at}`;
      const chunk = await this.#store.last(log);
      const gone =
        chunk.ok && chunk.value ? await this.#store.remove(log, chunk.value.sequence) : chunk;
      if (!gone.ok) return gone;
    }
    return this.#store.remove(`${name}.0`, sequence);
  }
}

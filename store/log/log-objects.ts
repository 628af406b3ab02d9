/**
 * Immutable objects of any size in a log store. Each chunk is a log with one record. Chunk 0 starts
 * with the number of chunks, and is written last and deleted last.
 */
import { LIMITS, type LogStore, type Result, success } from '../../contracts/index.ts';

const COUNT_BYTES = 4;
const CHUNK_BYTES = LIMITS.logRecordBytes - COUNT_BYTES;

const countIn = (first: Uint8Array): number => Buffer.from(first).readUInt32BE(0);

/** Stores immutable objects. No method rejects; each can fail with STATE_UNAVAILABLE. */
export class LogObjects {
  readonly #store: LogStore;

  constructor(store: LogStore) {
    this.#store = store;
  }

  /** Stores an object. A name must always be given the same bytes, so a retry is safe. */
  async put(name: string, bytes: Uint8Array): Promise<Result<void>> {
    const count = Math.max(1, Math.ceil(bytes.byteLength / CHUNK_BYTES));
    const head = Buffer.alloc(COUNT_BYTES);
    head.writeUInt32BE(count);
    for (let at = count - 1; at >= 0; at--) {
      const part = bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES);
      const chunk = at === 0 ? Buffer.concat([head, part]) : part;
      const written = await this.#store.append(`${name}.${at}`, chunk, 0);
      if (!written.ok && written.error.code !== 'JOURNAL_CONFLICT') return written;
    }
    return success(undefined);
  }

  /** Returns whether an object is stored. */
  async has(name: string): Promise<Result<boolean>> {
    const first = await this.#store.last(`${name}.0`);
    return first.ok ? success(first.value?.bytes !== undefined) : first;
  }

  /** Returns an object, or undefined if any part of it is missing. */
  async get(name: string): Promise<Result<Buffer | undefined>> {
    const chunks: Uint8Array[] = [];
    for (let count = 1; chunks.length < count; ) {
      const found = await this.#store.last(`${name}.${chunks.length}`);
      if (!found.ok) return found;
      const bytes = found.value?.bytes;
      if (!bytes) return success(undefined);
      if (chunks.length === 0) count = countIn(bytes);
      chunks.push(bytes);
    }
    return success(Buffer.concat(chunks).subarray(COUNT_BYTES));
  }

  /** Deletes an object, if it exists. */
  async remove(name: string): Promise<Result<void>> {
    const first = await this.#store.last(`${name}.0`);
    if (!first.ok || !first.value) return first.ok ? success(undefined) : first;
    const { bytes, sequence } = first.value;
    for (let at = bytes ? countIn(bytes) - 1 : 0; at > 0; at--) {
      const log = `${name}.${at}`;
      const chunk = await this.#store.last(log);
      const gone =
        chunk.ok && chunk.value ? await this.#store.remove(log, chunk.value.sequence) : chunk;
      if (!gone.ok) return gone;
    }
    return this.#store.remove(`${name}.0`, sequence);
  }
}

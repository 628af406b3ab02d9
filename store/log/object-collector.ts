/**
 * Deletes objects that several writers share, without a lock. A collector first marks an object, then
 * makes sure that nobody uses it, and then deletes only the records that are older than the mark. A
 * writer that needs a marked object writes its chunks again, so a late deletion cannot harm it.
 */
import { type LogStore, valueIn } from '../../contracts/index.ts';
import { chunkCountIn } from './log-objects.ts';

/** States that an object was found unused. It stays until the object has been deleted or rewritten. */
export interface UnusedMark {
  readonly sequence: number;
  readonly chunks: number;
}

const MARK = 'unused';

/** Marks, deletes and keeps the objects of `LogObjects`. Methods throw STATE_UNAVAILABLE. */
export class ObjectCollector {
  readonly #store: LogStore;

  constructor(store: LogStore) {
    this.#store = store;
  }

  /** Returns the objects whose names start with `prefix`, each with its mark if it has one. */
  async list(prefix: string): Promise<ReadonlyMap<string, UnusedMark | undefined>> {
    const logs = new Set(this.#store.list && valueIn(await this.#store.list(prefix)));
    const names = new Set([...logs].map((log) => log.slice(0, log.lastIndexOf('.'))));
    const objects = new Map<string, UnusedMark | undefined>();
    for (const name of names)
      objects.set(name, logs.has(`${name}.${MARK}`) ? await this.#markOf(name) : undefined);
    return objects;
  }

  async mark(name: string): Promise<void> {
    const first = valueIn(await this.#store.last(`${name}.0`))?.bytes;
    if (first) await this.#append(`${name}.${MARK}`, Buffer.from(`${chunkCountIn(first)}`), 0);
  }

  /** Deletes an object that was still unused after `mark` had been read. */
  async sweep(name: string, mark: UnusedMark): Promise<void> {
    for (let at = 0; at < mark.chunks; at++) await this.#removeUpTo(`${name}.${at}`, mark);
    await this.#removeUpTo(`${name}.${MARK}`, mark);
  }

  /** Protects an object from its mark. The caller must then check that it is still whole. */
  async keep(name: string): Promise<void> {
    const mark = await this.#markOf(name);
    if (!mark) return;
    for (let at = mark.chunks - 1; at >= 0; at--) {
      const log = `${name}.${at}`;
      const chunk = valueIn(await this.#store.last(log));
      if (chunk?.bytes && chunk.sequence < mark.sequence)
        await this.#append(log, chunk.bytes, chunk.sequence);
    }
    await this.sweep(name, mark);
  }

  async #markOf(name: string): Promise<UnusedMark | undefined> {
    const record = valueIn(await this.#store.last(`${name}.${MARK}`));
    if (!record?.bytes) return undefined;
    return { sequence: record.sequence, chunks: Number(Buffer.from(record.bytes).toString()) };
  }

  /** A conflict means that another node has made the same write, or has deleted the log. */
  async #append(log: string, bytes: Uint8Array, expected: number): Promise<void> {
    const written = await this.#store.append(log, bytes, expected);
    if (!written.ok && written.error.code !== 'JOURNAL_CONFLICT') valueIn(written);
  }

  async #removeUpTo(log: string, mark: UnusedMark): Promise<void> {
    const oldest = async (): Promise<number> =>
      valueIn(await this.#store.next(log, 0))?.sequence ?? Number.POSITIVE_INFINITY;
    for (let sequence = await oldest(); sequence <= mark.sequence;) {
      const removed = await this.#store.remove(log, sequence);
      const next = await oldest();
      // The removal also fails if another node was faster.
      if (next === sequence) valueIn(removed);
      sequence = next;
    }
  }
}

/**
 * Notices that another embedding model answers under the same name. It embeds a few stored entries
 * again and compares the vectors, so it needs nothing from a provider and works with any backend.
 */
import {
  type Clock,
  keepNewest,
  type Log,
  type MemoryBackend,
  type MemoryCollection,
  reasonOf,
  type StoredMemoryEntry,
  valueIn,
} from '../../../contracts/index.ts';
import type { Embedder } from './embedder.ts';
import { cosine } from './vector-table.ts';
import { wholeText } from './words.ts';

export interface ModelChangeParts {
  readonly backend: MemoryBackend;
  readonly embedder: Embedder;
  readonly clock: Clock;
  readonly log: Log;
  /** Gives entries new vectors, in order. Returns false if the model has failed. */
  readonly embedAgain: (
    collection: MemoryCollection,
    entries: readonly StoredMemoryEntry[],
  ) => Promise<boolean>;
}

interface Check {
  readonly untilMs: number;
  readonly isCurrent: Promise<boolean>;
}

/** How often a collection in use is checked. */
const CHECK_MS = 60_000;
const CHECKS_MAX = 1_000;
const SAMPLES = 2;
/** Rounding, and the noise of a provider's hardware, leave a model's vectors more similar than this. */
const SAME_MODEL = 0.98;

export class ModelChanges {
  readonly #parts: ModelChangeParts;
  readonly #checks = new Map<string, Check>();
  readonly #renewing = new Set<string>();

  constructor(parts: ModelChangeParts) {
    this.#parts = parts;
  }

  /**
   * Resolves with false while the collection has vectors of another model, which are then replaced
   * in the background. Never rejects.
   */
  async isCurrent(collection: MemoryCollection): Promise<boolean> {
    const { clock, log, embedder } = this.#parts;
    if (!embedder.mayChange) return true;
    const key = JSON.stringify([collection.tenant, collection.agent, collection.kind]);
    if (this.#renewing.has(key)) return false;
    const last = this.#checks.get(key);
    if (last && clock.monotonicMs() < last.untilMs) return last.isCurrent;
    const isCurrent = this.#check(collection, key, last === undefined).catch((thrown) => {
      log.debug('checking the embedding model failed', { error: reasonOf(thrown) });
      this.#checks.delete(key);
      return true;
    });
    const untilMs = clock.monotonicMs() + CHECK_MS;
    keepNewest(this.#checks, key, { untilMs, isCurrent }, CHECKS_MAX);
    return isCurrent;
  }

  /** The first check reads the least recently written entries, which an interrupted renewal has left. */
  async #check(collection: MemoryCollection, key: string, isFirst: boolean): Promise<boolean> {
    const samples = await this.#embedded(collection, isFirst ? {} : { limit: SAMPLES });
    if (!(await this.#differ(collection, samples.slice(0, SAMPLES)))) return true;
    this.#renewing.add(key);
    void this.#renew(collection, key).finally(() => this.#renewing.delete(key));
    return false;
  }

  async #renew(collection: MemoryCollection, key: string): Promise<void> {
    const { log, embedAgain, embedder } = this.#parts;
    const fields = { ...collection, embedder: embedder.name };
    log.warn('the embedding model has changed under its name; embedding entries again', fields);
    let isUnverifiable = false;
    try {
      const entries = await this.#embedded(collection, {});
      const ids = entries.slice(0, SAMPLES).map(({ entry }) => entry.id);
      if (await embedAgain(collection, entries))
        isUnverifiable = await this.#differ(collection, await this.#embedded(collection, { ids }));
    } catch (thrown) {
      log.debug('embedding stored entries failed', { error: reasonOf(thrown) });
    }
    if (!isUnverifiable) return void this.#checks.delete(key);
    // Further checks would pay for the whole collection every minute.
    log.warn('new vectors still differ from those of the embedding model; checks end', fields);
    this.#checks.set(key, { untilMs: Infinity, isCurrent: Promise.resolve(true) });
  }

  /** Returns the entries with a vector under the model's name, the least recently written first. */
  async #embedded(
    collection: MemoryCollection,
    filter: Parameters<MemoryBackend['list']>[1],
  ): Promise<readonly StoredMemoryEntry[]> {
    const { backend, embedder } = this.#parts;
    return (await backend.list(collection, filter))
      .filter((stored) => stored.embedder === embedder.name)
      .sort((one, other) => one.revision - other.revision);
  }

  async #differ(
    collection: MemoryCollection,
    samples: readonly StoredMemoryEntry[],
  ): Promise<boolean> {
    const { backend, embedder } = this.#parts;
    const embed = async (some: readonly StoredMemoryEntry[]) =>
      valueIn(
        await embedder.embed(
          some.map(({ entry }) => wholeText(entry)),
          collection,
        ),
      );
    const fresh = samples.length > 0 ? await embed(samples) : [];
    for (const [at, sample] of samples.entries()) {
      const values = fresh[at] ?? [];
      const filter = { ids: [sample.entry.id], limit: 1 };
      const [stored] = await backend.nearest(
        collection,
        { embedder: embedder.name, values },
        filter,
      );
      if (stored && stored.score >= SAME_MODEL) continue;
      // The entry may have changed meanwhile, and a model that disagrees with itself proves nothing.
      const [now] = await backend.list(collection, filter);
      if (now?.revision !== sample.revision) continue;
      const [again = []] = await embed([sample]);
      if (cosine(values, again) >= SAME_MODEL) return true;
    }
    return false;
  }
}

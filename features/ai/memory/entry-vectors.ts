/** Computes the vectors of entries and queries, and catches up on entries that lack one. */
import {
  CALLER_EMBEDDER,
  type Clock,
  failure,
  keepNewest,
  type Log,
  type MemoryBackend,
  type MemoryCollection,
  type MemoryVector,
  type Result,
  reasonOf,
  type StoredMemoryEntry,
  success,
} from '../../../contracts/index.ts';
import type { Embedder } from './embedder.ts';
import { ModelChanges } from './model-changes.ts';
import { wholeText } from './words.ts';

export interface VectorParts {
  readonly backend: MemoryBackend;
  readonly embedder: Embedder;
  readonly clock: Clock;
  readonly log: Log;
}

/** The batch is small because other calls wait for the embedder meanwhile. */
const CATCH_UP_BATCH_SIZE = 10;
/** How often a collection in use is checked for entries that lack a vector. */
const CHECK_MS = 60_000;
const CHECKED_MAX = 1_000;

export class EntryVectors {
  readonly #parts: VectorParts;
  /** When each collection was last checked. */
  readonly #checkedMs = new Map<string, number>();
  readonly #catchingUp = new Set<string>();
  readonly #changes: ModelChanges;
  #hasEmbedder = true;

  constructor(parts: VectorParts) {
    const { backend, embedder, clock, log } = parts;
    this.#parts = parts;
    this.#changes = new ModelChanges({
      backend,
      embedder,
      clock,
      log,
      embedAgain: (collection, entries) => this.#embedAgain(collection, entries),
    });
  }

  /** Fails with the embedder's error. An embedder may also return no vector for a text. */
  async of(
    collection: MemoryCollection,
    texts: readonly string[],
  ): Promise<Result<readonly (MemoryVector | undefined)[]>> {
    const { embedder, log, clock } = this.#parts;
    const made = await embedder.embed(texts, collection);
    if (!made.ok && this.#hasEmbedder)
      log.warn('embedder unavailable; agent memory falls back to keyword search', {
        error: made.error.message,
      });
    this.#hasEmbedder = made.ok;
    const key = JSON.stringify([collection.tenant, collection.agent, collection.kind]);
    if (!made.ok) {
      this.#checkedMs.delete(key);
      return made;
    }
    // Writes are checked too, or a model that is swapped back would leave its vectors unnoticed.
    void this.#changes.isCurrent(collection);
    const isDue = clock.monotonicMs() - (this.#checkedMs.get(key) ?? -Infinity) >= CHECK_MS;
    if (isDue && made.value[0]?.length && !this.#catchingUp.has(key)) {
      keepNewest(this.#checkedMs, key, clock.monotonicMs(), CHECKED_MAX);
      this.#catchingUp.add(key);
      void this.#catchUp(collection)
        .catch((thrown) =>
          log.debug('embedding stored entries failed', { error: reasonOf(thrown) }),
        )
        .finally(() => this.#catchingUp.delete(key));
    }
    return success(
      made.value.map((values) => (values.length ? { embedder: embedder.name, values } : undefined)),
    );
  }

  /** Also fails with STATE_UNAVAILABLE while the stored vectors are those of another model. */
  async ofQuery(
    collection: MemoryCollection,
    text: string,
  ): Promise<Result<MemoryVector | undefined>> {
    const made = await this.of(collection, [text]);
    if (!made.ok) return made;
    return (await this.#changes.isCurrent(collection)) ? success(made.value[0]) : MODEL_CHANGED;
  }

  /** Returns undefined if the query has no vector to compare, so that a search uses keywords only. */
  async ofQueryIfAvailable(
    collection: MemoryCollection,
    text: string,
  ): Promise<MemoryVector | undefined> {
    const made = await this.ofQuery(collection, text);
    return made.ok ? made.value : undefined;
  }

  /** Returns undefined while the embedder is unavailable. */
  async ifAvailable(collection: MemoryCollection, text: string): Promise<MemoryVector | undefined> {
    const made = await this.of(collection, [text]);
    return made.ok ? made.value[0] : undefined;
  }

  /**
   * Embeds the entries that lack a vector from the current embedder. Until then they are found by
   * keyword.
   */
  async #catchUp(collection: MemoryCollection): Promise<void> {
    const { backend, embedder } = this.#parts;
    const all = await backend.list(collection, { notEmbeddedBy: [embedder.name, CALLER_EMBEDDER] });
    await this.#embedAgain(collection, all);
  }

  /** Returns false if the embedder has failed. */
  async #embedAgain(
    collection: MemoryCollection,
    all: readonly StoredMemoryEntry[],
  ): Promise<boolean> {
    const { backend } = this.#parts;
    for (let at = 0; at < all.length; at += CATCH_UP_BATCH_SIZE) {
      const some = all.slice(at, at + CATCH_UP_BATCH_SIZE);
      const texts = some.map(({ entry }) => wholeText(entry));
      const vectors = await this.of(collection, texts);
      if (!vectors.ok) return false;
      await Promise.all(
        some.map(({ entry, revision }, each) =>
          // A conflict is harmless: the writer that changed the entry has computed a new vector.
          backend.put(collection, entry, { vector: vectors.value[each], ifRevision: revision }),
        ),
      );
    }
    return true;
  }
}

const MODEL_CHANGED = failure('STATE_UNAVAILABLE', {
  operation: 'search',
  key: 'memory',
  reason:
    'the embedding model has changed, and the entries are being embedded again; retry later, or use the mode hybrid',
  mayHaveHappened: false,
});

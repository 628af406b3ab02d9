/** Computes the vectors of entries and queries, and catches up on entries that lack one. */
import {
  CALLER_EMBEDDER,
  type Clock,
  keepNewest,
  type Log,
  type MemoryBackend,
  type MemoryCollection,
  type MemoryVector,
  type Result,
  reasonOf,
  success,
} from '../../../contracts/index.ts';
import type { MemoryOwner } from '../../../sandbox/index.ts';
import { wholeText } from './words.ts';

/** Computes embeddings: vectors that are close when their texts have similar meanings. */
export interface Embedder {
  /** Only vectors from embedders with the same name are comparable. */
  readonly name: string;
  /** Returns one vector per text, for at most 100 texts. */
  readonly embed: (
    texts: readonly string[],
    owner: MemoryOwner,
  ) => Promise<Result<readonly ArrayLike<number>[]>>;
}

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
  #hasEmbedder = true;

  constructor(parts: VectorParts) {
    this.#parts = parts;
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
    for (let at = 0; at < all.length; at += CATCH_UP_BATCH_SIZE) {
      const some = all.slice(at, at + CATCH_UP_BATCH_SIZE);
      const texts = some.map(({ entry }) => wholeText(entry));
      const vectors = await this.of(collection, texts);
      if (!vectors.ok) return;
      await Promise.all(
        some.map(({ entry, revision }, each) =>
          // A conflict is harmless: the writer that changed the entry has computed a new vector.
          backend.put(collection, entry, { vector: vectors.value[each], ifRevision: revision }),
        ),
      );
    }
  }
}

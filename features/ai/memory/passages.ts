/** Stores, searches and deletes the passages of a document index. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type {
  FoundPassage,
  Passage,
  PassageQuery,
} from '../../../contracts/authoring/skill/index.ts';
import {
  CALLER_EMBEDDER,
  type Clock,
  failure,
  KeyedMutex,
  LIMITS,
  type MemoryBackend,
  type MemoryCollection,
  type MemoryEntry,
  type MemoryVector,
  type Result,
  type StoredMemoryEntry,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import type { IndexedDocument } from '../../../runtime/index.ts';
import { conversationSearch } from './conversation-search.ts';
import { deleteEntries } from './deletion.ts';
import type { EntryVectors } from './entry-vectors.ts';
import type { Rerank } from './reranking.ts';
import type { Scored } from './scored.ts';
import { hybridSearch, keywordSearch } from './search.ts';

export interface PassageParts {
  readonly backend: MemoryBackend;
  readonly vectors: EntryVectors;
  readonly rerank: Rerank;
  readonly clock: Clock;
}

const LIMIT = 10;

/** The arguments must be valid. A method rejects if the backend or the embedder fails. */
export class Passages {
  readonly #parts: PassageParts;
  /** Orders this node's writes to an index. Embedding happens outside it. */
  readonly #writes = new KeyedMutex();

  constructor(parts: PassageParts) {
    this.#parts = parts;
  }

  /** Skips the passages that are stored already, so a retry continues where an attempt ended. */
  async index(
    index: MemoryCollection,
    passages: readonly Passage[],
  ): Promise<Result<{ readonly stored: number; readonly unchanged: number }>> {
    const { backend, vectors, clock } = this.#parts;
    await backend.sync?.(index);
    const odd = await this.#oddVector(index, passages);
    if (odd) return odd;

    const documents = passages.map(({ id }) => id);
    const known = await backend.list(index, { documents });
    const before = new Map(known.map(({ entry }) => [entry.id, entry]));
    const atMs = Math.floor(clock.wallMs());
    const all = passages.map((passage) => ({ ...passage, entry: entryOf(passage, atMs) }));
    const added = all.filter(({ entry }) => !before.has(entry.id)).length;
    if (added > 0 && (await backend.count(index)) + added > LIMITS.indexPassages) return FULL;

    const changed = all.filter(
      ({ entry, vector }) => vector || !isDeepStrictEqual({ ...before.get(entry.id), atMs }, entry),
    );
    const texts = changed.flatMap(({ text, vector }) => (vector ? [] : text));
    const embedded = texts.length > 0 ? valueIn(await vectors.of(index, texts)) : [];
    const lengths = new Map(passages.map(({ id, parts = 1 }) => [id, parts]));
    return this.#writes.take(JSON.stringify([index.tenant, index.agent]), async () => {
      // Another call may have written the first passages of the index meanwhile.
      const late = await this.#oddVector(index, passages);
      if (late) return late;
      await Promise.all(
        changed.map(({ entry, vector }, at) =>
          backend.put(index, entry, { vector: vector ? supplied(vector) : embedded[at] }),
        ),
      );
      const surplus = (await backend.list(index, { documents })).filter(
        ({ entry: { document = '', part = 0 } }) => part >= (lengths.get(document) ?? Infinity),
      );
      await deleteEntries(backend, index, surplus);
      return success({ stored: changed.length, unchanged: all.length - changed.length });
    });
  }

  /** Returns ARGUMENT_INVALID unless all vectors, or their absence, are like those of the index. */
  async #oddVector(
    index: MemoryCollection,
    passages: readonly Passage[],
  ): Promise<Result<never> | undefined> {
    const [sample] = await this.#parts.backend.list(index, { limit: 1 });
    const expected = sample ? suppliedLength(sample) : passages[0]?.vector?.length;
    const odd = passages.find(({ vector }) => vector?.length !== expected);
    return odd && wrongVector(odd.vector?.length, expected);
  }

  async search(
    index: MemoryCollection,
    wanted: PassageQuery,
  ): Promise<Result<readonly FoundPassage[]>> {
    const { backend, vectors } = this.#parts;
    const { query = '', where = {}, limit = LIMIT } = wanted;
    const { mode = query === '' ? 'vector' : 'hybrid' } = wanted;
    const [sample] = await backend.list(index, { limit: 1 });
    if (!sample) return success([]);
    const expected = suppliedLength(sample);
    if ((wanted.vector || mode === 'vector') && wanted.vector?.length !== expected)
      return wrongVector(wanted.vector?.length, expected);

    if (wanted.vector?.every((value) => value === 0)) return ZERO_VECTOR;

    const filter = { metadata: where, limit };
    let vector = wanted.vector && supplied(wanted.vector);
    if (mode === 'vector') {
      vector ??= valueIn(await vectors.ofQuery(index, query));
      return success((vector ? await backend.nearest(index, vector, filter) : []).map(foundOf));
    }
    if (mode === 'keyword')
      return success((await keywordSearch(backend, index, query, filter)).map(foundOf));
    const search = mode === 'conversation' ? conversationSearch : hybridSearch;
    const embed = async (text: string) =>
      expected === undefined ? vectors.ofQueryIfAvailable(index, text) : vector;
    const found = await search(backend, index, { text: query, embed }, filter);
    return success((await this.#parts.rerank(index, query, found)).slice(0, limit).map(foundOf));
  }

  /** Returns the number of documents that were deleted. */
  async unindex(index: MemoryCollection, ids: readonly string[] | 'all'): Promise<Result<number>> {
    const { backend } = this.#parts;
    await backend.sync?.(index);
    const found = await backend.list(index, ids === 'all' ? {} : { documents: ids });
    await deleteEntries(backend, index, found);
    return success(new Set(found.map(({ entry }) => entry.document)).size);
  }

  /** Returns the most recently changed documents first. */
  async documents(
    index: MemoryCollection,
    limit: number,
  ): Promise<Result<readonly IndexedDocument[]>> {
    const newest = (await this.#parts.backend.list(index, {}))
      .map(({ entry }) => entry)
      .sort((a, b) => b.atMs - a.atMs);
    const groups = [...Map.groupBy(newest, ({ document = '' }) => document)].slice(0, limit);
    return success(
      groups.map(([id, entries]) => {
        const { atMs, metadata } = entries[0] as MemoryEntry;
        return { id, passages: entries.length, atMs, ...(metadata && { metadata }) };
      }),
    );
  }
}

const entryOf = ({ id, text, part = 0, metadata }: Passage, atMs: number): MemoryEntry => ({
  id: `${hash('sha256', JSON.stringify(id)).slice(0, 32)}-${part}`,
  text,
  atMs,
  document: id,
  part,
  ...(metadata && { metadata: { ...metadata } }),
});

const foundOf = ({ entry, score }: Scored): FoundPassage => {
  const { document = '', part = 0, text, metadata } = entry;
  return { id: document, part, score, excerpt: text, ...(metadata && { metadata }) };
};

const supplied = (values: readonly number[]): MemoryVector => ({
  embedder: CALLER_EMBEDDER,
  values,
});

/** Returns the length of an entry's vector, or undefined if the node embeds the entry itself. */
const suppliedLength = ({ embedder, dimensions }: StoredMemoryEntry): number | undefined =>
  embedder === CALLER_EMBEDDER ? dimensions : undefined;

const wrongVector = (found: number | undefined, expected: number | undefined): Result<never> =>
  failure('ARGUMENT_INVALID', {
    argument: 'vector',
    found: found === undefined ? 'none' : `${found} dimensions`,
    expected:
      expected === undefined
        ? 'none, because the node embeds the passages of this index'
        : `${expected} dimensions, like the other vectors of this index`,
  });

const ZERO_VECTOR = failure('ARGUMENT_INVALID', {
  argument: 'vector',
  found: 'only zeros',
  expected: 'an embedding, because a vector without a direction is similar to nothing',
});

const FULL = failure('ARGUMENT_INVALID', {
  argument: 'passages',
  found: 'new passages',
  expected: `at most ${LIMITS.indexPassages} passages per index; remove some documents, or use another index`,
});

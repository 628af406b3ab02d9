/** Stores, recalls and deletes an agent's facts. */
import { hash } from 'node:crypto';
import {
  type Clock,
  failure,
  LIMITS,
  type MemoryBackend,
  type MemoryCollection,
  type MemoryEntry,
  type Result,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import type { Fact, NewFact, Recalled, RecallQuery } from '../../../runtime/index.ts';
import { conversationSearch } from './conversation-search.ts';
import { deleteEntries } from './deletion.ts';
import type { EntryVectors } from './entry-vectors.ts';
import { lineOf, packFacts } from './packing.ts';
import { rankFacts } from './ranking.ts';
import type { Rerank } from './reranking.ts';
import { entriesOf } from './scored.ts';
import { hybridSearch, keywordSearch } from './search.ts';
import { wholeText } from './words.ts';

export interface FactParts {
  readonly backend: MemoryBackend;
  readonly vectors: EntryVectors;
  readonly rerank: Rerank;
  readonly count: (texts: readonly string[]) => Promise<Result<readonly number[]>>;
  readonly clock: Clock;
  /** Recalled facts have their dates. Default true. */
  readonly withDates?: boolean | undefined;
}

const MAX_TOKENS = 1_000;
const LIMIT = 20;
/** The number of further facts that may turn out to be updates. */
const RESERVE = 30;

/**
 * The arguments must be valid, and a method rejects if the backend does. While the embedder is
 * unavailable, a hybrid search finds facts by keyword only.
 */
export class Facts {
  readonly #parts: FactParts;

  constructor(parts: FactParts) {
    this.#parts = parts;
  }

  /** It is idempotent, because a step may be retried. */
  async remember(
    memory: MemoryCollection,
    fact: NewFact,
  ): Promise<Result<{ readonly id: string; readonly replaced: readonly Fact[] }>> {
    const { backend, vectors, count, clock } = this.#parts;
    const { text, about, replaces = [] } = fact;
    const content = { text, ...(about === undefined ? {} : { about }) };
    const vector = await vectors.ifAvailable(memory, wholeText(content));
    const counted = await count([lineOf(content)]);
    if (!counted.ok) return counted;
    const [tokens = 0] = counted.value;
    const { id, before } = await this.#placeOf(memory, fact);
    if (!before && (await backend.count(memory)) >= LIMITS.memoryFacts) return FULL;
    const { pinned = before?.pinned, importance = before?.importance } = fact;
    const entry = {
      id,
      ...content,
      tokens,
      atMs:
        fact.atMs === undefined
          ? Math.floor(clock.wallMs())
          : Math.max(fact.atMs, before?.atMs ?? 0),
      ...(pinned ? { pinned } : {}),
      ...(importance === undefined ? {} : { importance }),
    };
    const written = (await backend.put(memory, entry, { vector })) ?? 0;
    const replaced = before && before.text !== text ? [before] : [];
    // If two concurrent facts replace each other, the later one is kept.
    for (const older of await backend.list(memory, { ids: replaces }))
      if (
        older.revision < written &&
        (await backend.delete(memory, older.entry.id, older.revision))
      )
        replaced.push(older.entry);
    return success({ id, replaced: replaced.map(factOf) });
  }

  /** An imported fact that is older than the current one on its subject is kept beside it, as history. */
  async #placeOf(memory: MemoryCollection, { text, about, atMs }: NewFact) {
    const placeAt = async (id: string) => {
      const [stored] = await this.#parts.backend.list(memory, { ids: [id] });
      return { id, before: stored?.entry };
    };
    if (about === undefined) return placeAt(idOf({ text }));
    const place = await placeAt(idOf({ about: normalize(about) }));
    const { before } = place;
    const isHistory = before && atMs !== undefined && atMs < before.atMs && text !== before.text;
    return isHistory ? placeAt(idOf({ about: normalize(about), text })) : place;
  }

  async recall(memory: MemoryCollection, wanted: RecallQuery): Promise<Result<Recalled>> {
    const { goal = '', mode = 'hybrid', maxTokens = MAX_TOKENS, limit = LIMIT } = wanted;
    const listed = await this.#parts.backend.list(memory, { pinned: true });
    const pinned = listed.map(({ entry }) => factOf(entry));
    // This also bounds the search, whose cost grows with the number of pinned facts.
    const fitting = packFacts(pinned, maxTokens);
    if (!fitting.ok) return fitting;
    const ranked = await this.#ranked(memory, { goal, mode, limit: limit + pinned.length });
    const others = ranked.filter((entry) => !entry.pinned).slice(0, limit);
    return packFacts([...pinned, ...others.map(factOf)], maxTokens, this.#parts.withDates);
  }

  async forget(memory: MemoryCollection, ids: readonly string[] | 'all'): Promise<Result<number>> {
    const { backend } = this.#parts;
    await backend.sync?.(memory);
    const found = await backend.list(memory, ids === 'all' ? {} : { ids });
    await deleteEntries(backend, memory, found);
    return success(found.length);
  }

  async #ranked(
    memory: MemoryCollection,
    { goal, mode, limit }: Required<Omit<RecallQuery, 'maxTokens' | 'backend'>>,
  ): Promise<readonly MemoryEntry[]> {
    const { backend, vectors } = this.#parts;
    if (goal === '' || (await backend.count(memory)) === 0) {
      const all = (await backend.list(memory, {})).map(({ entry }) => entry);
      return all.sort((a, b) => b.atMs - a.atMs || (a.id < b.id ? -1 : 1));
    }
    if (mode === 'keyword') return entriesOf(await keywordSearch(backend, memory, goal, { limit }));
    if (mode === 'vector') {
      const vector = valueIn(await vectors.ofQuery(memory, goal));
      return vector ? entriesOf(await backend.nearest(memory, vector, { limit })) : [];
    }
    const search = mode === 'conversation' ? conversationSearch : hybridSearch;
    const embed = (text: string) => vectors.ofQueryIfAvailable(memory, text);
    const matches = await search(backend, memory, { text: goal, embed }, { limit });
    const found = await this.#parts.rerank(memory, goal, matches);
    return rankFacts(found, goal, (words) => backend.match(memory, words, { limit: RESERVE }));
  }
}

const factOf = ({ tokens = 0, ...entry }: MemoryEntry): Fact => ({ ...entry, tokens });
const idOf = (fact: Partial<Pick<Fact, 'text' | 'about'>>): string =>
  hash('sha256', JSON.stringify(fact)).slice(0, 16);
const normalize = (text: string): string =>
  text.normalize('NFKC').toLowerCase().replace(/\s+/g, ' ').trim();

const FULL = failure('ARGUMENT_INVALID', {
  argument: 'text',
  found: 'a new fact',
  expected: `at most ${LIMITS.memoryFacts} facts per memory; forget some first`,
});

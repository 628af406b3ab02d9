/**
 * Agent memory: facts stored in the cluster's shared state, or in a file on a standalone node. Each
 * node searches a local copy of the memories that it is asked for, and watches for changes by other
 * nodes.
 */

import { hash } from 'node:crypto';
import {
  type Clock,
  failure,
  LIMITS,
  type Log,
  preview,
  type Result,
  type SharedState,
  success,
  type TenantId,
  type Timers,
  within,
} from '../../../contracts/index.ts';
import { type MemoryVerb, memoryRequestProblem } from '../../../contracts/schemas.ts';
import type { Fact, MemoriesApi, NewFact, Recalled, RecallQuery } from '../../../runtime/index.ts';
import type { MemoryOwner } from '../../../sandbox/index.ts';
import { type FactRecord, MemoryCopy } from './memory-copy.ts';
import { packedVector, wholeText } from './memory-index.ts';
import { lineOf, packFacts } from './packing.ts';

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

export interface MemoryParts {
  /** Called on first use of a memory, and again until it succeeds. */
  readonly openState: () => Promise<Result<SharedState>>;
  readonly embedder: Embedder;
  readonly count: (texts: readonly string[]) => Promise<Result<readonly number[]>>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** The number of memories that a node keeps open. The least recently used one is closed first. */
const OPEN_MAX = 50;
const MAX_TOKENS = 1_000;
const LIMIT = 20;
/** The batch is small because other calls wait for the embedder meanwhile. */
const REEMBED_BATCH_SIZE = 10;
/** Loading 20,000 facts takes several seconds. */
const LOAD_TIMEOUT_MS = 20_000;

/**
 * The memories of all agents. No method rejects, and each may fail with STATE_UNAVAILABLE. While
 * the embedder is unavailable, facts are found by keyword only.
 */
export class AgentMemories implements MemoriesApi {
  readonly #parts: MemoryParts;
  readonly #open = new Map<string, MemoryCopy>();
  #state: Promise<Result<SharedState>> | undefined;
  #hasEmbedder = true;
  #isClosed = false;

  constructor(parts: MemoryParts) {
    this.#parts = parts;
  }

  /**
   * Stores a fact and returns its ID and the facts that it replaced. It is idempotent, because a
   * step may be retried. Fails with ARGUMENT_INVALID if the memory is full.
   */
  async remember(
    owner: MemoryOwner,
    fact: NewFact,
  ): Promise<Result<{ readonly id: string; readonly replaced: readonly Fact[] }>> {
    const problem = argumentProblem('remember', owner, fact);
    if (problem) return problem;
    const { text, about, replaces = [] } = fact;
    const id = idOf(about === undefined ? { text } : { about: normalize(about) });
    const content = { text, ...(about === undefined ? {} : { about }) };
    const [vector = []] = await this.#vectorsOf([wholeText(content)], owner);
    const counted = await this.#parts.count([lineOf(content)]);
    if (!counted.ok) return counted;
    const [tokens = 0] = counted.value;
    return this.#withMemory(owner, async (memory) => {
      const before = memory.index.get(id);
      if (!before && memory.index.size >= LIMITS.memoryFacts) return FULL;
      const atMs = Math.floor(this.#parts.clock.wallMs());
      const record = { ...owner, id, ...content, tokens, atMs, ...this.#vectorIn(vector) };
      const written = await memory.put(record);
      if (!written.ok) return written;
      const replaced = before && before.text !== text ? [before] : [];
      for (const each of new Set(replaces)) {
        const older = memory.index.get(each);
        if (!older || each === id) continue;
        // If two concurrent facts replace each other, the later one is kept.
        const deleted = await memory.delete(each, written.value.revision);
        if (deleted.ok) replaced.push(older);
        else if (deleted.error.code !== 'JOURNAL_CONFLICT') return deleted;
      }
      return success({ id, replaced });
    });
  }

  /** Returns the most relevant facts first, within the token limit. */
  async recall(owner: MemoryOwner, wanted: RecallQuery = {}): Promise<Result<Recalled>> {
    const problem = argumentProblem('recall', owner, wanted);
    if (problem) return problem;
    const { goal = '', maxTokens = MAX_TOKENS, limit = LIMIT } = { ...wanted };
    return this.#withMemory(owner, async (memory) => {
      if (goal !== '' && memory.index.size > 0) {
        const [vector = []] = await this.#vectorsOf([goal], owner);
        // The copy may have been reloaded or closed while the vector was computed.
        if (memory.isClosed) return unavailable('agent memory is closed');
        const found = memory.index.search(goal, packedVector(vector));
        return success(packFacts(found.slice(0, limit), maxTokens));
      }
      const newest = [...memory.index.facts()].sort((a, b) => b.atMs - a.atMs);
      return success(packFacts(newest.slice(0, limit), maxTokens));
    });
  }

  /** Lists the agents that have a memory and their numbers of facts, for one tenant or for all. */
  async agents(
    tenant?: TenantId,
  ): Promise<Result<readonly (MemoryOwner & { readonly facts: number })[]>> {
    const state = await this.open();
    if (!state.ok) return state;
    const keys = await state.value.keys('');
    if (!keys.ok) return keys;
    const memories = Map.groupBy(keys.value, (key) => key.slice(0, key.indexOf('.')));
    const all: (MemoryOwner & { readonly facts: number })[] = [];
    for (const [key = '', ...more] of memories.values()) {
      const found = await state.value.get(key);
      if (!found.ok) return found;
      const record = found.value?.value as unknown as FactRecord | null | undefined;
      if (!record || (tenant !== undefined && record.tenant !== tenant)) continue;
      const { tenant: of, agent } = record;
      all.push({ tenant: of as TenantId, agent, facts: 1 + more.length });
    }
    return success(all.sort((one, other) => (one.agent < other.agent ? -1 : 1)));
  }

  /** Deletes facts permanently and returns how many were deleted. */
  async forget(
    owner: MemoryOwner,
    wanted: { readonly ids: readonly string[] | 'all' },
  ): Promise<Result<number>> {
    const isAll = wanted?.ids === 'all';
    const problem = argumentProblem('forget', owner, isAll ? { ids: [] } : wanted);
    if (problem) return problem;
    return this.#withMemory(owner, async (memory) => {
      const all = memory.index.facts().map(({ id }) => id);
      const doomedIds = isAll ? all : all.filter((id) => wanted.ids.includes(id));
      for (const id of doomedIds) {
        const deleted = await memory.delete(id);
        if (!deleted.ok) return deleted;
      }
      return success(doomedIds.length);
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const memory of this.#open.values()) memory.close();
    this.#open.clear();
    const state = await this.#state;
    if (state?.ok) await state.value.close();
  }

  /** Opens the shared state ahead of time. Otherwise the first call opens it. */
  async open(): Promise<Result<SharedState>> {
    if (this.#isClosed) return unavailable('agent memory is closed');
    this.#state ??= this.#parts.openState();
    const state = await this.#state;
    if (!state.ok) this.#state = undefined;
    return state;
  }

  /** Runs `work` on an agent's memory. Memories in use stay open, even beyond `OPEN_MAX`. */
  async #withMemory<T>(
    owner: MemoryOwner,
    work: (memory: MemoryCopy) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const state = await this.open();
    if (!state.ok) return state;
    const { tenant, agent } = owner;
    const prefix = `${hash('sha256', JSON.stringify([tenant, agent]))}.`;
    const memory = this.#open.get(prefix) ?? new MemoryCopy(state.value, prefix, this.#parts);
    // Reinserting keeps the map in least-recently-used order.
    this.#open.delete(prefix);
    this.#open.set(prefix, memory);
    memory.users++;
    try {
      if ((await within(this.#parts.timers, LOAD_TIMEOUT_MS, memory.isReady)) === 'late')
        return unavailable('loading the memory timed out');
      if (memory.isClosed) return unavailable('agent memory is closed');
      if (memory.lackVectors.size > 0) void this.#reembed(owner, memory);
      return await work(memory);
    } finally {
      memory.users--;
      this.#closeOldest();
    }
  }

  #closeOldest(): void {
    for (const [prefix, memory] of this.#open) {
      if (this.#open.size <= OPEN_MAX) return;
      if (memory.users > 0) continue;
      memory.close();
      this.#open.delete(prefix);
    }
  }

  /** Returns no vectors if the embedder fails. */
  async #vectorsOf(
    texts: readonly string[],
    owner: MemoryOwner,
  ): Promise<readonly ArrayLike<number>[]> {
    const vectors = await this.#parts.embedder.embed(texts, owner);
    if (!vectors.ok && this.#hasEmbedder)
      this.#parts.log.warn('embedder unavailable; agent memory falls back to keyword search', {
        error: vectors.error.message,
      });
    this.#hasEmbedder = vectors.ok;
    return vectors.ok ? vectors.value : [];
  }

  #vectorIn(vector: ArrayLike<number>): Pick<FactRecord, 'vector' | 'by'> {
    const bytes = Buffer.from(packedVector(vector).buffer);
    return {
      vector: bytes.toString('base64'),
      by: bytes.length > 0 ? this.#parts.embedder.name : '',
    };
  }

  /**
   * Embeds the facts that lack a vector from the current embedder. Until then they are found by
   * keyword.
   */
  async #reembed(owner: MemoryOwner, memory: MemoryCopy): Promise<void> {
    const all = [...memory.lackVectors.values()];
    memory.lackVectors.clear();
    for (let at = 0; at < all.length; at += REEMBED_BATCH_SIZE) {
      const some = all.slice(at, at + REEMBED_BATCH_SIZE);
      const texts = some.map(({ record }) => wholeText(record));
      const vectors = await this.#vectorsOf(texts, owner);
      if (!vectors[0]?.length) return;
      await Promise.all(
        some.map(({ record, revision }, each) =>
          // A conflict is harmless: the writer that changed the fact has computed a new vector.
          memory.put({ ...record, ...this.#vectorIn(vectors[each] ?? []) }, revision),
        ),
      );
    }
  }
}

const idOf = (fact: Partial<Pick<Fact, 'text' | 'about'>>): string =>
  hash('sha256', JSON.stringify(fact)).slice(0, 16);
const normalize = (text: string): string =>
  text.normalize('NFKC').toLowerCase().replace(/\s+/g, ' ').trim();

const FULL = failure('ARGUMENT_INVALID', {
  argument: 'text',
  found: 'a new fact',
  expected: `at most ${LIMITS.memoryFacts} facts per memory; forget some first`,
});
const unavailable = (reason: string): Result<never> =>
  failure('STATE_UNAVAILABLE', {
    operation: 'watch',
    key: 'memory',
    reason,
    mayHaveHappened: false,
  });

/** Validates the arguments, which may come from untyped code. */
function argumentProblem(
  verb: MemoryVerb,
  owner: MemoryOwner,
  asked: unknown,
): Result<never> | undefined {
  const { tenant, agent } = Object(owner) as Partial<MemoryOwner>;
  if (typeof tenant !== 'string') {
    const expected = 'an owner of the form { tenant, agent }';
    return failure('ARGUMENT_INVALID', {
      argument: verb,
      found: `the owner ${preview(owner)}`,
      expected,
    });
  }
  const request: unknown = { agent, ...Object(asked) };
  const expected = memoryRequestProblem(verb, request);
  if (expected === undefined) return undefined;
  return failure('ARGUMENT_INVALID', { argument: verb, found: preview(request), expected });
}

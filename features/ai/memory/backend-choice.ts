/**
 * Keeps an agent's facts in the backend that was chosen for it. The choice is stored, so that every
 * workflow, command and node finds the same memory without naming the backend.
 */
import {
  type Failure,
  failure,
  type KeyValue,
  type MemoryBackend,
  type Result,
  resultOf,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { memoryRequestProblem } from '../../../contracts/schemas.ts';
import type { MemoriesApi } from '../../../runtime/index.ts';
import type { MemoryOwner } from '../../../sandbox/index.ts';

/** A backend, and the memories in it. */
export interface MemoryStore {
  readonly backend: MemoryBackend;
  readonly memories: MemoriesApi;
}

export interface ChoiceParts {
  /** The stores that can be chosen, by name. They include the node's own. */
  readonly stores: ReadonlyMap<string, MemoryStore>;
  readonly own: { readonly name: string; readonly store: MemoryStore };
  readonly values: Pick<KeyValue, 'get' | 'put' | 'list'>;
  /** Returns the error for a choice that nodes of the previous release would ignore. */
  readonly refuseEarly: () => Failure | undefined;
}

/** The names of all backends that have been chosen. No other one is ever opened. */
const CHOSEN_SPACE = 'skein/memory-backends';
/** The choices of a tenant, by agent. They are erased with its other values. */
const spaceOf = (tenant: string): string => `skill/${tenant}/_memory-backends`;

export class BackendChoice {
  readonly #parts: ChoiceParts;

  constructor(parts: ChoiceParts) {
    this.#parts = parts;
  }

  /** Indexes stay in the node's own backend. */
  memories(): MemoriesApi {
    const inStoreOf = async <T>(
      owner: MemoryOwner,
      work: (memories: MemoriesApi) => Promise<Result<T>>,
      chosen?: string,
    ): Promise<Result<T>> => {
      const store = await this.#storeOf(owner, chosen);
      return store.ok ? work(store.value.memories) : store;
    };
    return {
      ...this.#parts.own.store.memories,
      remember: (owner, fact) => inStoreOf(owner, (memories) => memories.remember(owner, fact)),
      forget: (owner, wanted) => inStoreOf(owner, (memories) => memories.forget(owner, wanted)),
      recall: (owner, wanted) => {
        // An invalid request chooses nothing, and gets its error from the store.
        const request = { ...wanted, agent: owner?.agent };
        const chosen = memoryRequestProblem('recall', request) ? undefined : wanted?.backend;
        return inStoreOf(owner, (memories) => memories.recall(owner, wanted), chosen);
      },
      agents: (tenant) =>
        resultOf(async () => {
          const stores = await this.storesInUse();
          const lists = await Promise.all(stores.map(({ memories }) => memories.agents(tenant)));
          return lists
            .flatMap((list) => valueIn(list))
            .sort(
              (one, other) => Number(one.agent > other.agent) - Number(one.agent < other.agent),
            );
        }),
    };
  }

  /** Rejects with a `SkeinException` if the key-value store fails. */
  async storesInUse(): Promise<readonly MemoryStore[]> {
    const { stores, own, values } = this.#parts;
    const chosen = stores.size > 1 ? valueIn(await values.list(CHOSEN_SPACE)) : [];
    return [...new Set([own.store, ...chosen.flatMap(({ key }) => stores.get(key) ?? [])])];
  }

  async #storeOf(owner: MemoryOwner, chosen: string | undefined): Promise<Result<MemoryStore>> {
    const { stores, own, values } = this.#parts;
    if (chosen !== undefined && !stores.has(chosen))
      return invalidBackend(chosen, `one of ${[...stores.keys()].join(', ')}`);
    const isValid =
      typeof owner?.tenant === 'string' && !memoryRequestProblem('recall', { agent: owner.agent });
    if (stores.size === 1 || !isValid) return success(own.store);

    const stored = await values.get(spaceOf(owner.tenant), owner.agent);
    if (!stored.ok) return unavailable(stored.error.message);
    const { value: name = own.name, revision = 0 } = stored.value ?? {};
    const current = stores.get(String(name));
    if (chosen === undefined || chosen === name)
      return current
        ? success(current)
        : unavailable(`this node lacks the backend ${name} of ${owner.agent}`);

    const facts =
      (await current?.memories.recall(owner, { limit: 1, maxTokens: 1_000_000 })) ??
      success(undefined);
    if (!facts.ok) return facts;
    if (facts.value?.facts.length)
      return invalidBackend(
        chosen,
        `${name}, which has the facts of ${owner.agent}; forget them first, or use another agent`,
      );
    const refused = this.#parts.refuseEarly();
    if (refused) return refused;
    const noted = await values.put(CHOSEN_SPACE, chosen, true);
    const options = { expectedRevision: revision };
    const put = noted.ok
      ? await values.put(spaceOf(owner.tenant), owner.agent, chosen, options)
      : noted;
    if (!put.ok && put.error.code !== 'JOURNAL_CONFLICT') return unavailable(put.error.message);
    return this.#storeOf(owner, chosen);
  }
}

const invalidBackend = (found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument: 'backend', found, expected });

const unavailable = (reason: string): Failure =>
  failure('STATE_UNAVAILABLE', { operation: 'get', key: 'memory', reason, mayHaveHappened: false });

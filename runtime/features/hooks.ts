/** The points at which a running node calls into its features. */
import type { DelegationGuard, ModelCost, WorkerDelegation } from '../../actors/index.ts';
import type { FoundPassage, Passage, PassageQuery } from '../../contracts/authoring/skill/index.ts';
import type { ByteStream, Json, Result, TenantId } from '../../contracts/index.ts';
import type { RemoteSteps } from '../../runs/index.ts';
import type { MemoryOwner, Models } from '../../sandbox/index.ts';
import type { DownNode } from '../../supervisor/index.ts';
import type {
  BackedUp,
  Fact,
  IndexedDocument,
  NewFact,
  Recalled,
  RecallQuery,
  Receipt,
  ReceiptQuery,
  StandingAlert,
} from './feature-types.ts';

/** Each hook is provided by one feature. */
export interface NodeHooks {
  /** Executes steps in peer clusters. */
  readonly remoteSteps: RemoteSteps;
  /** Checks and pays for calls that other nodes execute. */
  readonly delegationGuard: DelegationGuard;
  readonly accounts: AccountsApi;
  /** Executes calls on machines outside the cluster. */
  readonly workers: WorkerDelegation & WorkersApi;
  /** Serves the host calls of the `llm` capability. */
  readonly models: Models;
  /** Returns what each tenant has spent on models on a UTC day. */
  readonly modelSpend: (day: string) => Promise<Result<Readonly<Record<string, ModelCost>>>>;
  /** Serves the host calls of the `memory` capability. */
  readonly memories: MemoriesApi;
  /** Both functions reject if the memory backend fails. */
  readonly tenantMemories: {
    readonly bytesOf: (tenant: TenantId) => Promise<number>;
    /** Yields the number of entries in each memory or index that it has erased. */
    readonly erase: (tenant: TenantId) => AsyncIterable<number>;
  };
  readonly receipts: ReceiptsHook;
  readonly alerts: AlertsApi;
  /** Copies the data directory into a new folder. */
  readonly backUp: (folder: string) => Promise<Result<BackedUp>>;
}

/**
 * The ledger in which a node pays other nodes, and its disputes with them. Every method can fail
 * with a journal error.
 */
export interface AccountsApi {
  // The core needs only this method. start.ts adds the rest of the public type.
  /**
   * Returns the steps of a run that used a result which was later found to be wrong, according to
   * this node's ledger and those of the nodes in `payers`.
   */
  wrongStepsOf(run: string, payers?: readonly string[]): Promise<Result<readonly string[]>>;
}

/** What the control socket needs of the workers feature. */
export interface WorkersApi {
  /** Takes the connection of a worker whose API key a gateway has checked. */
  accept(stream: ByteStream, origin: URLSearchParams): void;
  /** Lists the workers that are connected to any member, with their earnings. */
  list(): Promise<Result<readonly object[]>>;
}

/** The memories of all agents, and all document indexes. No method rejects; each can fail with STATE_UNAVAILABLE. */
export interface MemoriesApi {
  /** Adds a fact, idempotently. Fails with ARGUMENT_INVALID when the memory is full. */
  remember(
    owner: MemoryOwner,
    fact: NewFact,
  ): Promise<Result<{ readonly id: string; readonly replaced: readonly Fact[] }>>;
  /** Returns the pinned facts, and the most relevant others that fit into a token budget. */
  recall(owner: MemoryOwner, query?: RecallQuery): Promise<Result<Recalled>>;
  /** Deletes the facts with these IDs, or all facts of the agent. */
  forget(
    owner: MemoryOwner,
    wanted: { readonly ids: readonly string[] | 'all' },
  ): Promise<Result<number>>;
  /** Lists the agents that remember anything, for one tenant or for all. */
  agents(tenant?: TenantId): Promise<Result<readonly (MemoryOwner & { readonly facts: number })[]>>;
  /**
   * Adds or replaces up to 100 passages in the index that `owner.agent` names. Fails with
   * ARGUMENT_INVALID when the index is full, or with an error of the embedding model.
   */
  index(
    owner: MemoryOwner,
    wanted: { readonly passages: readonly Passage[] },
  ): Promise<Result<{ readonly stored: number; readonly unchanged: number }>>;
  /** Returns the passages of an index that match best. */
  search(owner: MemoryOwner, query: PassageQuery): Promise<Result<readonly FoundPassage[]>>;
  /** Deletes the documents with these IDs, or the whole index, and returns how many existed. */
  unindex(
    owner: MemoryOwner,
    wanted: { readonly ids: readonly string[] | 'all' },
  ): Promise<Result<number>>;
  /** Lists the newest documents of an index. `limit` is 1 to 1,000, default 20. */
  documents(owner: MemoryOwner, limit?: number): Promise<Result<readonly IndexedDocument[]>>;
  /** Lists the indexes, for one tenant or for all. */
  indexes(
    tenant?: TenantId,
  ): Promise<Result<readonly (MemoryOwner & { readonly passages: number })[]>>;
}

/** Signs statements and enters them into the node's transparency log. */
export interface ReceiptsHook {
  /** Serves another node's request for the receipt of a run that this node executed. Returns null if it cannot. */
  receiptAsExecutor(request: unknown): Promise<Receipt | null>;
  /** Fails with RUN_NOT_FOUND, RUN_CONFLICT, ARGUMENT_INVALID, or a journal or file error. */
  receiptOf(query: ReceiptQuery): Promise<Result<Receipt>>;
  /** Appends a hash to the log and returns its inclusion proof. */
  prove(hash: Buffer): Result<string>;
  /** Answers another node that asks this one to cosign its log. */
  cosign(request: unknown): unknown;
}

/** The alerts of a node. */
export interface AlertsApi {
  /** Lists the alerts that are firing on any node, oldest first, whether or not they have been sent. */
  readonly list: () => Promise<readonly StandingAlert[]>;
  /** @internal Lists the alerts that this node evaluates, for the other nodes. With `isCached`, the last evaluation answers. */
  readonly ofNode?: (isCached?: boolean) => Promise<readonly StandingAlert[]>;
  /** Sends a test notification. Fails with SERVICE_UNKNOWN when there is no alert channel. */
  readonly test: () => Promise<Result<Json>>;
  /** Receives the nodes of the group that are down, from the group's supervisor. */
  readonly hear: (down: readonly DownNode[]) => void;
}

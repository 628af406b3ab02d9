/**
 * The storage interface of a durable journal: rows written in transactions, the chain head written
 * with them, and a separate copy of the head. SQLite and the simulated disk implement it. Integrity
 * checks are the journal's job.
 */
import type { LinkedRow, StoredRow } from './chain-verifier.ts';
import type { ChainHead } from './hash-chain.ts';
import type { PersistedIndex } from './persisted-index.ts';

export interface Transactions {
  /** Like every method here, this throws storage errors. */
  readonly begin: () => void;
  /** The transaction is durable on return, unless the store has a `flush`. */
  readonly commit: () => void;
  /**
   * Makes committed transactions durable without blocking the thread. Rejects with the storage
   * error.
   */
  readonly flush?: () => Promise<void>;
  /**
   * Rolls back after `thrown`. Returns true if none of the transaction can be on disk, so that
   * writing may continue.
   */
  readonly rollback: (thrown: unknown) => boolean;
}

/** What the integrity check reads. */
export interface EventSource {
  /**
   * Returns the rows with a sequence above `count`, in order. A count of 0 returns all rows, even
   * those with an invalid sequence below 1.
   */
  readonly rowsAfter: (count: number) => Iterable<StoredRow>;
  /** Returns the head that was written in the same transaction as the rows. */
  readonly headRow: () => ChainHead | 'damaged';
  /**
   * The index of older events, which are verified only when read. Without it, all events are
   * verified on open.
   */
  readonly persistedIndex?: PersistedIndex | undefined;
}

/** The storage of a durable journal. */
export interface EventStore extends EventSource, Transactions {
  /** The file name to show in errors. */
  readonly file: string;
  readonly isOpen: () => boolean;
  readonly add: (sequence: number, text: string, hash: string) => void;
  /** Deletes committed events. A tombstone row keeps the hash chain intact. */
  readonly forget: (sequences: readonly number[]) => void;
  /** Returns the storage size of the events. */
  readonly bytes: () => number;
  readonly writeHead: (head: ChainHead) => void;
  readonly rowAt: (sequence: number) => LinkedRow | undefined;
  /**
   * Records the head outside any transaction and without fsync, as a lower bound for the next open.
   * Never throws.
   */
  readonly noteHead: (head: ChainHead) => void;
  readonly close: () => void;
}

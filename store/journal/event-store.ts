/**
 * What a journal needs of its storage: rows in transactions, the head of the chain written with them, and the head once more in a
 * place of its own. SQLite is one body of it, a simulated disk the other; what may be believed of either is decided elsewhere.
 */
import type { LinkedRow, StoredRow } from './chain-verifier.ts';
import type { ChainHead } from './hash-chain.ts';
import type { KeptPlaces } from './persisted-index.ts';

export interface Transactions {
  /** @throws what the storage threw, as all of these */
  readonly begin: () => void;
  /** On the disk when it returns, unless there is a `flush`. */
  readonly commit: () => void;
  /** Brings to the disk what was committed, while this thread works on. Rejects with what the storage said. */
  readonly flush?: () => Promise<void>;
  /** Undoes what was begun, after `thrown`. @returns whether nothing of it can be on the disk, so that writing may go on */
  readonly rollback: (thrown: unknown) => boolean;
}

/** How a journal is judged. */
export interface EventSource {
  /** Rows with a sequence above `count`, in order; above 0 means all, so that one with a sequence below 1 is seen as well. */
  readonly rowsAfter: (count: number) => Iterable<StoredRow>;
  /** The head that was written with the rows. */
  readonly headRow: () => ChainHead | 'damaged';
  /** Where older events stand: they are judged when they are read. Undefined: all of them are judged at the opening. */
  readonly places?: KeptPlaces | undefined;
}

/** What a journal needs of whatever holds its events. */
export interface EventStore extends EventSource, Transactions {
  /** What the files are called, for people. */
  readonly file: string;
  readonly isOpen: () => boolean;
  readonly add: (sequence: number, text: string, hash: string) => void;
  /** Forgets committed events; the row that stands for them keeps the chain. */
  readonly forget: (sequences: readonly number[]) => void;
  /** What the events take. */
  readonly bytes: () => number;
  readonly writeHead: (head: ChainHead) => void;
  readonly rowAt: (sequence: number) => LinkedRow | undefined;
  /** Outside any transaction and not flushed: a lower bound for the next opening. Never throws. */
  readonly noteHead: (head: ChainHead) => void;
  readonly close: () => void;
}

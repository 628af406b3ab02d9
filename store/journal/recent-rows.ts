/**
 * Keeps the rows that were written last, for a few seconds. The run index, reports and streams read
 * them at once, and then need neither the storage nor a second hash of their text.
 */
import type { TimerHandle, Timers } from '../../contracts/index.ts';
import type { LinkedRow, StoredRow } from './chain-verifier.ts';
import type { EventStore } from './event-store.ts';

const KEEP_MS = 3_000;
const CHARACTERS_MAX = 8 * 1024 * 1024;

type Rows = Pick<EventStore, 'rowAt' | 'rowsAfter'>;

interface WrittenRow extends LinkedRow {
  readonly sequence: number;
  readonly event: string;
}

export class RecentRows implements Rows {
  readonly #store: Rows;
  readonly #timers: Timers;
  /** Their sequences have no gap, and end at the head of the journal. */
  #rows: WrittenRow[] = [];
  #characters = 0;
  #expiry: TimerHandle | undefined;

  constructor(store: Rows, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  add(sequence: number, event: string, hash: string, previousHash: string): void {
    this.#rows.push({ sequence, event, hash, previousHash, isVerified: true });
    this.#characters += event.length;
    if (this.#characters > CHARACTERS_MAX) this.#dropOldest(Math.ceil(this.#rows.length / 4));
    this.#expiry ??= this.#expireLater(sequence);
  }

  readonly rowAt = (sequence: number): LinkedRow | undefined =>
    this.#rows[this.#placeOf(sequence)] ?? this.#store.rowAt(sequence);

  readonly rowsAfter = (sequence: number): Iterable<StoredRow> => {
    const from = this.#placeOf(sequence + 1);
    return from < 0 ? this.#store.rowsAfter(sequence) : rowsFrom(this.#rows, from);
  };

  /** Must be called after a rollback, when events are deleted, and when the journal closes. */
  clear(): void {
    this.#expiry?.cancel();
    this.#expiry = undefined;
    this.#rows = [];
    this.#characters = 0;
  }

  #placeOf(sequence: number): number {
    const [first] = this.#rows;
    return first ? sequence - first.sequence : -1;
  }

  /** Later rows stay for another period, so that a follower which polls finds all that it has not read. */
  #expireLater(upTo: number): TimerHandle {
    return this.#timers.after(KEEP_MS, () => {
      this.#dropOldest(this.#placeOf(upTo) + 1);
      const last = this.#rows.at(-1);
      this.#expiry = last && this.#expireLater(last.sequence);
    });
  }

  #dropOldest(count: number): void {
    for (const { event } of this.#rows.splice(0, count)) this.#characters -= event.length;
  }
}

function* rowsFrom(rows: readonly StoredRow[], from: number): Iterable<StoredRow> {
  for (let at = from; at < rows.length; at++) yield rows[at] as StoredRow;
}

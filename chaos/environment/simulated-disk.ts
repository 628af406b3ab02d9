/**
 * A simulated disk as a database with a write-ahead log uses it: transactions are flushed after
 * they commit, and a side file (the note) is never flushed. The disk can be full or slow,
 * acknowledge flushes falsely, and flip bits. A power failure loses unflushed transactions,
 * although the oldest may survive and the next may be torn.
 */
import type { Random } from '../../contracts/index.ts';

export interface DiskRow {
  readonly sequence: number;
  readonly event: string;
  readonly hash: string;
}

/** The changes of a committed transaction. */
interface Change {
  readonly rows: readonly DiskRow[];
  /** The rows that it overwrote. */
  readonly before: readonly DiskRow[];
  readonly headBefore: string | undefined;
  /** The writer was told that the transaction is durable. */
  isConfirmed: boolean;
}

export class DiskError extends Error {}

const NOTES_KEPT = 50;

export class SimulatedDisk {
  readonly faults = { isFull: false, isLying: false, stallMs: 0 };
  readonly counts = { commits: 0, refused: 0, lied: 0, lost: 0, torn: 0, flipped: 0 };
  /** Increases at each open and each power failure, which invalidates earlier handles. */
  generation = 0;
  #rows = new Map<number, DiskRow>();
  #head: string | undefined;
  #note: string | undefined;
  #oldNotes: (string | undefined)[] = [];
  #unflushed: Change[] = [];

  get head(): string | undefined {
    return this.#head;
  }

  get note(): string | undefined {
    return this.#note;
  }

  get bytes(): number {
    return [...this.#rows.values()].reduce((sum, { event }) => sum + event.length, 0);
  }

  rowAt(sequence: number): DiskRow | undefined {
    return this.#rows.get(sequence);
  }

  rowsAfter(sequence: number): readonly DiskRow[] {
    return [...this.#rows.values()].filter((row) => row.sequence > sequence);
  }

  /**
   * Commits a transaction, which a power failure can lose until `flush`.
   * @throws {DiskError} if the disk is full. Nothing is written then.
   */
  commit(rows: readonly DiskRow[], head: string | undefined): void {
    if (this.faults.isFull && rows.length > 0) {
      this.counts.refused++;
      throw new DiskError('no space left on the device');
    }
    this.counts.commits++;
    const before = rows.flatMap(({ sequence }) => this.#rows.get(sequence) ?? []);
    this.#unflushed.push({ rows, before, headBefore: this.#head, isConfirmed: false });
    for (const row of rows) this.#rows.set(row.sequence, row);
    this.#head = head;
  }

  /** Makes all commits durable, unless the disk is acknowledging flushes falsely. */
  flush(): void {
    if (!this.faults.isLying) {
      this.#unflushed = [];
      return;
    }
    this.counts.lied++;
    for (const change of this.#unflushed) change.isConfirmed = true;
  }

  writeNote(note: string): void {
    this.#oldNotes = [...this.#oldNotes.slice(1 - NOTES_KEPT), this.#note];
    this.#note = note;
  }

  /** Replaces the contents atomically, like a rename. */
  replace(rows: readonly DiskRow[], head: string, note: string): void {
    this.#rows = new Map(rows.map((row) => [row.sequence, row]));
    this.#head = head;
    this.#note = note;
    this.#oldNotes = [];
    this.#unflushed = [];
  }

  /**
   * Simulates a power failure, which loses most unflushed commits. Returns whether a confirmed
   * commit was lost.
   */
  losePower(random: Random): boolean {
    this.generation++;
    if (this.#oldNotes.length > 0 && random.next() < 0.5) {
      this.#note = this.#oldNotes[Math.floor(random.next() * this.#oldNotes.length)];
    }
    const unflushed = this.#unflushed;
    if (unflushed.length === 0) return false;
    const kept = Math.floor(random.next() * unflushed.length);
    for (const change of unflushed.slice(kept).reverse()) {
      for (const { sequence } of change.rows) this.#rows.delete(sequence);
      for (const row of change.before) this.#rows.set(row.sequence, row);
      this.#head = change.headBefore;
      this.counts.lost++;
    }
    const torn = unflushed[kept]?.rows ?? [];
    // Only a false flush can leave a torn transaction: otherwise the log's checksum would discard
    // it.
    if (unflushed[kept]?.isConfirmed && torn.length > 0 && random.next() < 0.5) {
      this.counts.torn++;
      for (const row of torn.slice(0, 1 + Math.floor(random.next() * torn.length))) {
        this.#rows.set(row.sequence, row);
      }
    }
    this.#unflushed = [];
    return unflushed.slice(kept).some(({ isConfirmed }) => isConfirmed);
  }

  /** Loses everything, as when the disk is replaced. */
  wipe(): void {
    this.generation++;
    this.#rows = new Map();
    this.#head = undefined;
    this.#note = undefined;
    this.#oldNotes = [];
    this.#unflushed = [];
  }

  /** Flips one bit in a random row and returns that row's sequence number. */
  flip(random: Random): number | undefined {
    const sequences = [...this.#rows.keys()];
    const row = this.#rows.get(sequences[Math.floor(random.next() * sequences.length)] ?? -1);
    if (!row) return undefined;
    this.counts.flipped++;
    const at = Math.floor(random.next() * row.event.length);
    const other = row.event.charCodeAt(at) ^ 1;
    const event = row.event.slice(0, at) + String.fromCharCode(other) + row.event.slice(at + 1);
    this.#rows.set(row.sequence, { ...row, event });
    return row.sequence;
  }
}

/**
 * The in-memory journal, for tests, the simulator and nodes without a data directory. It has the
 * same hash chain, limits and errors as the SQLite journal. Its append receipts report the
 * durability `memory`.
 */
import { type Clock, failure, type Journal, type Result, success } from '../../contracts/index.ts';
import { chainVerifier } from './chain-verifier.ts';
import { chainWriter } from './chain-writer.ts';
import { journalReader } from './durable-journal.ts';
import { tombstoneStart, tombstoneText } from './event-codec.ts';
import { acceptAppend, JOURNAL_BOUNDS } from './event-limits.ts';
import { GENESIS } from './hash-chain.ts';
import { StreamIndex } from './stream-index.ts';

const FILE = 'memory';

interface Row {
  readonly sequence: number;
  readonly event: string;
  readonly hash: string;
}

export interface MemoryJournalOptions {
  readonly clock: Clock;
  /**
   * The capacity in events, beyond which appends fail with JOURNAL_UNAVAILABLE. Default: 1,000,000.
   */
  readonly eventsMax?: number;
}

/** The in-memory equivalent of the SQLite journal's tables. */
function memoryRows() {
  const rows = new Map<number, Row>();
  /** Maps the first sequence of each deleted range to its last. */
  const gaps = new Map<number, number>();
  const sum = { bytes: 0 };
  let last = 0;
  return {
    sum,
    add: (sequence: number, event: string, hash: string): void => {
      rows.set(sequence, { sequence, event, hash });
      sum.bytes += event.length;
      last = sequence;
    },
    rowAt: (sequence: number) => {
      const row = rows.get(sequence);
      return row && { ...row, previousHash: rows.get(sequence - 1)?.hash };
    },
    *rowsAfter(after: number): Generator<Row> {
      for (let at = after + 1; at <= last; at++) {
        at = gaps.get(at) ?? at;
        const row = rows.get(at);
        if (row) yield row;
      }
    },
    /** Adjacent deleted events share one tombstone row. */
    forget: (sequence: number): void => {
      const from = tombstoneStart(rows.get(sequence - 1)?.event) ?? sequence;
      const to = gaps.get(sequence + 1) ?? sequence;
      const { hash = '' } = rows.get(to) ?? {};
      sum.bytes -= rows.get(sequence)?.event.length ?? 0;
      for (const at of [sequence - 1, sequence]) if (at >= from) rows.delete(at);
      gaps.delete(sequence + 1);
      rows.set(to, { sequence: to, event: tombstoneText(from), hash });
      gaps.set(from, to);
    },
  };
}

/** Creates a journal that is lost when the process exits. */
export function memoryJournal(options: MemoryJournalOptions): Journal {
  const { clock, eventsMax = JOURNAL_BOUNDS.memoryEvents } = options;
  const index = new StreamIndex();
  const { add: store, rowAt, rowsAfter, forget, sum } = memoryRows();
  const writer = chainWriter({ index, head: GENESIS, durability: 'memory', store });
  let closed = false;
  const unavailable = (reason: string): Result<never> => failure('JOURNAL_UNAVAILABLE', { reason });

  return {
    append: async (stream, events, appendOptions) => {
      if (closed) return unavailable('the journal is closed');
      const accepted = acceptAppend(stream, events, appendOptions);
      if (!accepted.ok) return accepted;
      if (index.events + accepted.value.events.length > eventsMax)
        return unavailable(`an in-memory journal holds at most ${eventsMax} events`);
      const receipt = writer.append(accepted.value, appendOptions?.atMs ?? clock.wallMs());
      writer.commit();
      return receipt;
    },
    ...journalReader({ file: FILE, isOpen: () => !closed, rowAt, rowsAfter }, index),
    forget: async (streams) => {
      if (closed) return unavailable('the journal is closed');
      for (const stream of streams) {
        const all = { afterStreamSequence: 0, limit: index.lastOf(stream) };
        for (const sequence of index.slice(stream, all)) forget(sequence);
        index.forget(stream);
      }
      return success({ ...sum });
    },
    trim: async (stream, upTo) => {
      if (closed) return unavailable('the journal is closed');
      for (const sequence of writer.trim(stream, upTo).sequences) forget(sequence);
      writer.commit();
      return success(undefined);
    },
    verify: async () => {
      if (closed) return unavailable('the journal is closed');
      const verifier = chainVerifier(new StreamIndex(), [writer.head()]);
      for (const row of rowsAfter(0)) {
        const damage = verifier.accept(row);
        if (damage) return failure('JOURNAL_CORRUPT', { file: FILE, ...damage });
      }
      const damage = verifier.end();
      if (damage) return failure('JOURNAL_CORRUPT', { file: FILE, ...damage });
      return success(verifier.head().count);
    },
    close: async () => {
      closed = true;
    },
  };
}

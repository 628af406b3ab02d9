/**
 * A hash-chained journal over durable storage, with group commit and verification on read. One
 * process owns the storage.
 */
import {
  type Clock,
  failure,
  type Journal,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { readFailure, unavailable } from '../sqlite/errors.ts';
import { groupCommit } from '../sqlite/group-commit.ts';
import { chainVerifier, followVerified, readVerified, type StoredRow } from './chain-verifier.ts';
import { chainWriter } from './chain-writer.ts';
import { acceptAppend, acceptFollow, acceptRead } from './event-limits.ts';
import type { EventStore } from './event-store.ts';
import type { ChainHead } from './hash-chain.ts';
import { walkEvents } from './integrity-check.ts';
import { type Places, StreamIndex } from './stream-index.ts';

export interface DurableJournalOptions {
  readonly store: EventStore;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * How many events are indexed in memory before the index is persisted. The next open verifies
   * these events. Default: 5,000.
   */
  readonly recentEvents?: number;
}

const RECENT_EVENTS = 5_000;

/**
 * Creates the journal. The store must have just passed the integrity check and have no other
 * writer.
 */
export function durableJournal(
  { store, clock, timers, recentEvents = RECENT_EVENTS }: DurableJournalOptions,
  { head, index }: { readonly head: ChainHead; readonly index: StreamIndex },
): Journal {
  const { file, places } = store;
  let isForgetting = false;
  let isKept = false;
  /**
   * Readers do not see events that are committed but not yet fsynced, because a power failure could
   * lose them.
   */
  let readableTo = Infinity;
  const writer = chainWriter({
    index,
    head,
    durability: 'fsynced',
    store: store.add,
  });
  const commits = groupCommit({
    transactions: store,
    timers,
    beforeCommit: () => {
      const staged = writer.stagedHead();
      // A batch of only conflicts writes nothing, so its commit is free.
      if (staged.count > writer.head().count) store.writeHead(staged);
      isKept = places !== undefined && !isForgetting && index.events >= recentEvents;
      if (isKept) places?.keep(index.recent, writer.head());
      isForgetting = false;
    },
    committed: () => {
      readableTo = writer.head().count;
      if (isKept) index.clear();
      writer.commit();
    },
    flushed: () => {
      readableTo = Infinity;
      store.noteHead(writer.head());
    },
    rolledBack: () => {
      isForgetting = false;
      writer.rollback();
    },
  });
  return {
    append: (stream, events, appendOptions) => {
      const accepted = acceptAppend(stream, events, appendOptions);
      if (!accepted.ok) return Promise.resolve(accepted);
      const atMs = clock.wallMs();
      return commits.submit(accepted.value.bytes, () => writer.append(accepted.value, atMs));
    },
    forget: (streams) =>
      commits.submit(0, () => {
        isForgetting = true;
        for (const stream of streams) {
          const all = { afterStreamSequence: 0, limit: index.lastOf(stream) };
          const sequences = index.slice(stream, all);
          if (!writer.forget(stream)) continue;
          places?.forget(stream);
          store.forget(sequences);
        }
        return success({ bytes: store.bytes() });
      }),
    ...readingOf(store, index, () => readableTo),
    verify: async (pauseMs) => {
      if (!store.isOpen()) return unavailable('the journal is closed');
      const known = writer.head();
      const verifier = chainVerifier(new StreamIndex(), [known]);
      try {
        const walked = await walkEvents(store, verifier, timers, {
          countMax: known.count,
          pauseMs,
        });
        const damage = walked ?? verifier.end();
        if (damage) return failure('JOURNAL_CORRUPT', { file, ...damage });
        return success(known.count);
      } catch (thrown) {
        return readFailure(thrown, { file, sequence: verifier.head().count + 1 });
      }
    },
    close: async () => {
      if (!store.isOpen()) return;
      await commits.close();
      if (store.isOpen()) store.close();
    },
  };
}

/** The read-only part of a journal. */
export type JournalReading = Pick<Journal, 'read' | 'follow'>;

/** Implements reads through the index. Each event is verified again as it is read. */
export function readingOf(
  { file, isOpen, rowAt, rowsAfter }: Pick<EventStore, 'file' | 'isOpen' | 'rowAt' | 'rowsAfter'>,
  index: Places,
  readableTo: () => number = () => Infinity,
): JournalReading {
  let reading = 0;
  /** Turns an exception into a failure that names the sequence being read. */
  const guarded = async <T>(read: () => Result<T>): Promise<Result<T>> => {
    if (!isOpen()) return unavailable('the journal is closed');
    try {
      return read();
    } catch (thrown) {
      return readFailure(thrown, { file, sequence: reading });
    }
  };
  return {
    read: (stream, readOptions) =>
      guarded(() => {
        const range = acceptRead(stream, readOptions);
        if (!range.ok) return range;
        return readVerified({
          stream,
          sequences: index
            .slice(stream, range.value)
            .filter((sequence) => sequence <= readableTo()),
          afterStreamSequence: range.value.afterStreamSequence,
          rowAt: (sequence) => {
            reading = sequence;
            return rowAt(sequence);
          },
          file,
        });
      }),
    follow: (prefix, afterSequence, limit) =>
      guarded(() => {
        const accepted = acceptFollow(prefix, afterSequence, limit);
        if (!accepted.ok) return accepted;
        reading = afterSequence + 1;
        const readable = (after: number) => upTo(readableTo(), rowsAfter(after));
        return followVerified({ ...accepted.value, rowsAfter: readable, rowAt, file });
      }),
  };
}

function* upTo(last: number, rows: Iterable<StoredRow>): Iterable<StoredRow> {
  for (const row of rows) {
    if (Number(row.sequence) > last) return;
    yield row;
  }
}

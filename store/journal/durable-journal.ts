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
import { type ChainHead, GENESIS } from './hash-chain.ts';
import { scanEvents } from './integrity-check.ts';
import { MatchBlocks } from './match-blocks.ts';
import { PageCache } from './page-cache.ts';
import { RecentRows } from './recent-rows.ts';
import { StreamIndex, type StreamLookup } from './stream-index.ts';

export interface DurableJournalOptions {
  readonly store: EventStore;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * How many events are indexed in memory before the index is persisted. The next open verifies
   * these events. Default: 5,000.
   */
  readonly recentEvents?: number;
  /** Returns the data format with which new events are marked. Default: the current one. */
  readonly format?: (() => number) | undefined;
}

const RECENT_EVENTS = 5_000;
/** Deleting this many events blocks the node for about 5 ms. */
const TRIMMED_AT_ONCE = 250;

/**
 * Creates the journal. The store must have just passed the integrity check and have no other
 * writer.
 */
export function durableJournal(
  { store, clock, timers, format, recentEvents = RECENT_EVENTS }: DurableJournalOptions,
  { head, index }: { readonly head: ChainHead; readonly index: StreamIndex },
): Journal {
  const { file, persistedIndex } = store;
  let isDeleting = false;
  let deletions = 0;
  let persistsIndex = false;
  /**
   * Readers do not see events that are committed but not yet fsynced, because a power failure could
   * lose them.
   */
  let readableTo = Infinity;
  const recent = new RecentRows(store, timers);
  const reader = journalReader(
    { file, isOpen: store.isOpen, rowAt: recent.rowAt, rowsAfter: recent.rowsAfter },
    index,
    () => readableTo,
    (texts, after) => matches.skip(texts, after, writer.head().count),
  );
  const pages = new PageCache(reader.read, timers);
  const matches = new MatchBlocks();
  const writer = chainWriter({
    index,
    head,
    durability: 'fsynced',
    store: (sequence, text, hash, previousHash) => {
      matches.note(sequence, text);
      store.add(sequence, text, hash);
      recent.add(sequence, text, hash, previousHash);
    },
    format,
  });
  const commits = groupCommit({
    transactions: store,
    timers,
    beforeCommit: () => {
      const staged = writer.stagedHead();
      // A batch of only conflicts writes nothing, so its commit is free.
      if (staged.count > writer.head().count) store.writeHead(staged);
      persistsIndex = persistedIndex !== undefined && !isDeleting && index.events >= recentEvents;
      if (persistsIndex) persistedIndex?.save(index.recent, writer.head());
      isDeleting = false;
    },
    committed: () => {
      readableTo = writer.head().count;
      if (persistsIndex) index.clear();
      writer.commit();
    },
    flushed: () => {
      readableTo = Infinity;
      store.noteHead(writer.head());
    },
    rolledBack: () => {
      isDeleting = false;
      recent.clear();
      writer.rollback();
    },
  });
  const erase = (sequences: readonly number[]): void => {
    isDeleting = true;
    deletions++;
    pages.clear();
    recent.clear();
    store.forget(sequences);
  };
  const trimSome = (stream: string, upTo: number): Result<number> => {
    const { after, sequences } = writer.trim(stream, upTo, TRIMMED_AT_ONCE);
    if (sequences.length === 0) return success(0);
    persistedIndex?.trim(stream, after);
    erase(sequences);
    return success(sequences.length);
  };
  return {
    append: (stream, events, appendOptions) => {
      const accepted = acceptAppend(stream, events, appendOptions);
      if (!accepted.ok) return Promise.resolve(accepted);
      const atMs = appendOptions?.atMs ?? clock.wallMs();
      return commits.submit(accepted.value.bytes, () => writer.append(accepted.value, atMs));
    },
    forget: (streams) =>
      commits.submit(0, () => {
        for (const stream of streams) {
          const all = { afterStreamSequence: 0, limit: index.lastOf(stream) };
          const sequences = index.slice(stream, all);
          if (!writer.forget(stream)) continue;
          persistedIndex?.forget(stream);
          erase(sequences);
        }
        return success({ bytes: store.bytes() });
      }),
    trim: async (stream, upTo) => {
      for (;;) {
        const trimmed = await commits.submit(0, () => trimSome(stream, upTo));
        if (!trimmed.ok) return trimmed;
        if (trimmed.value < TRIMMED_AT_ONCE) return success(undefined);
      }
    },
    ...reader,
    read: pages.read,
    verify: async (pauseMs, scope = 'all') => {
      if (!store.isOpen()) return unavailable('the journal is closed');
      const known = scope === 'older' ? head : writer.head();
      const before = deletions;
      const verifier = chainVerifier(new StreamIndex(), [known], GENESIS, () => deletions > before);
      try {
        const scanDamage = await scanEvents(store, verifier, timers, {
          countMax: known.count,
          pauseMs,
        });
        const damage = scanDamage ?? verifier.end();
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
      pages.clear();
      recent.clear();
    },
  };
}

/** The read-only part of a journal. */
export type JournalReader = Pick<Journal, 'read' | 'follow'>;

/** Implements reads through the index. Each event is verified again as it is read. */
export function journalReader(
  { file, isOpen, rowAt, rowsAfter }: Pick<EventStore, 'file' | 'isOpen' | 'rowAt' | 'rowsAfter'>,
  index: StreamLookup,
  readableTo: () => number = () => Infinity,
  skip: (texts: readonly string[], after: number) => number = (_texts, after) => after,
): JournalReader {
  let currentSequence = 0;
  /** Turns an exception into a failure that names the sequence being read. */
  const guarded = async <T>(read: () => Result<T>): Promise<Result<T>> => {
    if (!isOpen()) return unavailable('the journal is closed');
    try {
      return read();
    } catch (thrown) {
      return readFailure(thrown, { file, sequence: currentSequence });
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
          afterStreamSequence: Math.max(range.value.afterStreamSequence, index.startOf(stream)),
          rowAt: (sequence) => {
            currentSequence = sequence;
            return rowAt(sequence);
          },
          file,
        });
      }),
    follow: (prefix, afterSequence, limit, morePrefixes = [], containing = undefined) =>
      guarded(() => {
        const accepted = acceptFollow([prefix, ...morePrefixes], afterSequence, limit);
        if (!accepted.ok) return accepted;
        currentSequence = afterSequence + 1;
        const readable = (after: number) => upTo(readableTo(), rowsAfter(after));
        const skipped = containing ? Math.min(skip(containing, afterSequence), readableTo()) : 0;
        // A deleted event may have no row, and so no hash from which the chain could be verified.
        const start = skipped > afterSequence && rowAt(skipped) && { afterSequence: skipped };
        return followVerified({
          ...accepted.value,
          ...start,
          containing,
          rowsAfter: readable,
          rowAt,
          file,
        });
      }),
  };
}

function* upTo(last: number, rows: Iterable<StoredRow>): Iterable<StoredRow> {
  for (const row of rows) {
    if (Number(row.sequence) > last) return;
    yield row;
  }
}

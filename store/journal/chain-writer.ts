/**
 * The write side of a journal, independent of storage. It assigns sequences, links events into the
 * hash chain, and stages them until the storage commits or rolls back. The SQLite and in-memory
 * journals both write through it.
 */
import {
  type AppendReceipt,
  type Durability,
  failure,
  type Result,
  success,
} from '../../contracts/index.ts';
import { eventText } from './event-codec.ts';
import type { AcceptedAppend } from './event-limits.ts';
import { type ChainHead, link } from './hash-chain.ts';
import type { Segment, StreamIndex } from './stream-index.ts';

export type StoreRow = (sequence: number, text: string, hash: string, previousHash: string) => void;

export interface ChainWriter {
  /**
   * Stages all events or none. Fails with JOURNAL_CONFLICT if the stream is not at the expected
   * sequence.
   */
  readonly append: (append: AcceptedAppend, atMs: number) => Result<AppendReceipt>;
  /**
   * Stages the deletion of a stream. Returns false if the stream has been written to since the last
   * commit.
   */
  readonly forget: (stream: string) => boolean;
  /**
   * Stages the deletion of at most `limit` of a stream's first events, but not of its last. Returns their
   * global sequences, and the stream sequence after which the stream then starts.
   */
  readonly trim: (stream: string, upTo: number, limit?: number) => Segment;
  /** Returns the head of the chain, including staged events. */
  readonly stagedHead: () => ChainHead;
  /** Returns the head of the chain as of the last commit. */
  readonly head: () => ChainHead;
  readonly commit: () => void;
  readonly rollback: () => void;
}

export function chainWriter(options: {
  readonly index: StreamIndex;
  readonly head: ChainHead;
  readonly durability: Durability;
  readonly store: StoreRow;
  /** Returns the data format with which new events are marked. Default: the current one. */
  readonly format?: (() => number) | undefined;
}): ChainWriter {
  const { index, durability, store } = options;
  let head = options.head;
  let count = head.count;
  let hash = head.hash;
  /**
   * The stream name of each staged event, in order. `stagedLast` has each stream's last staged
   * sequence.
   */
  const stagedStreams: string[] = [];
  const stagedLast = new Map<string, number>();
  const deletedStreams: string[] = [];
  /** The sequences after which streams now start. */
  const starts = new Map<string, number>();

  const unstage = (): void => {
    deletedStreams.length = 0;
    stagedStreams.length = 0;
    stagedLast.clear();
    starts.clear();
  };

  return {
    append: ({ stream, events, expectedStreamSequence: expected, startAfter }, atMs) => {
      const current = stagedLast.get(stream) ?? index.lastOf(stream);
      if (expected !== undefined && expected !== current)
        return failure('JOURNAL_CONFLICT', { stream, expected, current });
      const firstSequence = count + 1;
      let streamSequence = current || startAfter;
      if (streamSequence !== current) starts.set(stream, startAfter);
      for (const event of events) {
        count += 1;
        streamSequence += 1;
        const text = eventText(
          event,
          { atMs, sequence: count, stream, streamSequence },
          options.format?.(),
        );
        const linked = link(hash, text);
        store(count, linked.text, linked.hash, hash);
        hash = linked.hash;
        stagedStreams.push(stream);
      }
      stagedLast.set(stream, streamSequence);
      return success({ firstSequence, lastStreamSequence: streamSequence, durability });
    },
    forget: (stream) => {
      if (stagedLast.has(stream) || starts.has(stream)) return false;
      stagedLast.set(stream, 0);
      deletedStreams.push(stream);
      return true;
    },
    trim: (stream, upTo, limit = Infinity) => {
      const start = starts.get(stream) ?? index.startOf(stream);
      const after = Math.min(upTo, index.lastOf(stream) - 1, start + limit);
      if (after <= start || deletedStreams.includes(stream)) return { after: start, sequences: [] };
      starts.set(stream, after);
      const range = { afterStreamSequence: start, limit: after - start };
      return { after, sequences: index.slice(stream, range) };
    },
    stagedHead: () => ({ count, hash }),
    head: () => head,
    commit: () => {
      for (const stream of deletedStreams) index.forget(stream);
      for (const [stream, after] of starts) index.startAfter(stream, after);
      let sequence = head.count;
      for (const stream of stagedStreams) index.add(stream, ++sequence);
      head = { count, hash };
      unstage();
    },
    rollback: () => {
      count = head.count;
      hash = head.hash;
      unstage();
    },
  };
}

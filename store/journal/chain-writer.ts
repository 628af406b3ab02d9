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
import type { StreamIndex } from './stream-index.ts';

export type StoreRow = (sequence: number, text: string, hash: string) => void;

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

  const unstage = (): void => {
    deletedStreams.length = 0;
    stagedStreams.length = 0;
    stagedLast.clear();
  };

  return {
    append: ({ stream, events, expectedStreamSequence: expected }, atMs) => {
      const current = stagedLast.get(stream) ?? index.lastOf(stream);
      if (expected !== undefined && expected !== current)
        return failure('JOURNAL_CONFLICT', { stream, expected, current });
      const firstSequence = count + 1;
      let streamSequence = current;
      for (const event of events) {
        count += 1;
        streamSequence += 1;
        const text = eventText(event, { atMs, sequence: count, stream, streamSequence });
        const linked = link(hash, text);
        hash = linked.hash;
        store(count, linked.text, hash);
        stagedStreams.push(stream);
      }
      stagedLast.set(stream, streamSequence);
      return success({ firstSequence, lastStreamSequence: streamSequence, durability });
    },
    forget: (stream) => {
      if (stagedLast.has(stream)) return false;
      stagedLast.set(stream, 0);
      deletedStreams.push(stream);
      return true;
    },
    stagedHead: () => ({ count, hash }),
    head: () => head,
    commit: () => {
      for (const stream of deletedStreams) index.forget(stream);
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

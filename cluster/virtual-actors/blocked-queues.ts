/**
 * Knows the queues of an outbox whose first message cannot reach its receiver, and finds the messages that wait in them.
 * It stores nothing: a new owner of the partition learns of a queue by its own failed attempts.
 */
import type { FailingWork, Json } from '../../contracts/index.ts';
import { type FailingRow, failingMessage } from './failing-row.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import { OUTBOX_KEY, withPrefix } from './storage/fields.ts';
import type { VirtualAddress } from './virtual-address.ts';

/** The last failed attempt of a queue. */
export interface BlockedQueue {
  /** The receiver, and the first message. */
  readonly first: FailingRow & VirtualAddress;
  readonly channel: string;
  readonly reason: string;
  readonly retryAtMs: number;
  /** The delay between attempts has reached its limit. */
  readonly isStuck: boolean;
  /** Ends that delay. */
  readonly wake: () => void;
}

/** A message in a blocked queue. `key` is that of its sender. */
export interface UndeliveredMessage {
  readonly work: Omit<FailingWork, 'kind' | 'isPaused'>;
  readonly field: string;
  readonly wake: () => void;
}

/** Selects one sender, or the senders whose keys start with a prefix. */
export type Senders = { readonly key: string } | { readonly prefix: string };

const STUCK_MAX = 100;
/** One search reads at most this much of the stored messages. */
const SCANNED_MAX = 10_000;
const SCANNED_LENGTH_MAX = 32 * 1024 * 1024;

export class BlockedQueues {
  readonly queues = new Map<string, BlockedQueue>();
  readonly #partition: ActorPartition;
  readonly #hasTenants: boolean;

  constructor(partition: ActorPartition, hasTenants: boolean) {
    this.#partition = partition;
    this.#hasTenants = hasTenants;
  }

  /** Returns the first messages of the queues that have been blocked for long. */
  stuck(): readonly BlockedQueue['first'][] {
    const stuck = this.queues.values().filter(({ isStuck }) => isStuck);
    return Array.from(stuck.take(STUCK_MAX), ({ first }) => first);
  }

  /** Returns the messages of some senders in the queues with at least this many failures, oldest first for each receiver. */
  search(
    senders: Senders,
    failuresMin: number = 1,
  ): { readonly found: readonly UndeliveredMessage[]; readonly isTruncated: boolean } {
    const start = 'key' in senders ? senders.key : senders.prefix;
    const found: UndeliveredMessage[] = [];
    let [count, length] = [0, 0];
    for (const [queue, { first, channel, reason, retryAtMs, wake }] of this.queues) {
      const { kind, key: receiver, failures } = first;
      // A receiver with tenants gets its messages in an envelope, and only from its own tenant.
      const hasEnvelope = this.#hasTenants && first.type === 'message';
      const isForeign = hasEnvelope && !receiver.startsWith(start.slice(0, start.indexOf('/') + 1));
      if (failures < failuresMin || isForeign) continue;
      for (const [field, text] of this.#partition.view(OUTBOX_KEY).range(withPrefix(queue))) {
        length += text.length;
        if (++count > SCANNED_MAX || length > SCANNED_LENGTH_MAX)
          return { found, isTruncated: true };
        const message: { type: string; payload?: Json; from?: string } = JSON.parse(text);
        const { from: key } = message;
        if (key === undefined || !('key' in senders ? key === start : key.startsWith(start)))
          continue;
        const { type, innerType = type } = failingMessage(key, message, failures);
        const work = {
          key,
          trigger: 'message',
          id: `${channel}/${Number(field.slice(queue.length))}`,
          method: hasEnvelope ? innerType : type,
          to: { kind, key: receiver },
          failures,
          reason,
          retryAtMs,
        } as const;
        found.push({ work, field, wake });
      }
    }
    return { found, isTruncated: false };
  }
}

/**
 * The gossip messages. Each carries statements in `said`: piggybacked updates or, in a `sync`, what
 * the recipient is missing.
 */
import type { NodeId } from '../../contracts/index.ts';
import type { Digest } from './digest.ts';
import type { Statement } from './statement.ts';

/** Enough for eight members, each with its own statement and three claims. */
export const STATEMENTS_PER_MESSAGE = 32;

/** A message of the membership protocol. */
export type GossipMessage =
  /** A direct probe. */
  | {
      readonly kind: 'ping';
      readonly seq: number;
      readonly digest: Digest;
      readonly said: readonly Statement[];
    }
  | {
      readonly kind: 'ack';
      readonly seq: number;
      readonly digest: Digest;
      readonly said: readonly Statement[];
    }
  /** SWIM's ping-req: asks the recipient to probe `target` for the sender. */
  | {
      readonly kind: 'ping-for';
      readonly seq: number;
      readonly target: NodeId;
      readonly said: readonly Statement[];
    }
  /**
   * The indirect probe has had no ack yet. Receiving this shows the requester that its own network
   * works.
   */
  | { readonly kind: 'nack'; readonly seq: number; readonly said: readonly Statement[] }
  /** A broadcast announcement, or the first message after a handshake, which includes a digest. */
  | { readonly kind: 'hello'; readonly digest: Digest | null; readonly said: readonly Statement[] }
  /**
   * Anti-entropy: carries the statements that the recipient is missing. `known` holds the sender's
   * member hashes and requests what the sender is missing. Unless `isReply` is set, it also
   * requests the recipient's hashes.
   */
  | {
      readonly kind: 'sync';
      readonly said: readonly Statement[];
      readonly known: Uint8Array | null;
      readonly isReply: boolean;
    };

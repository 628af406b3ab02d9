/**
 * A message in transit. Every field is always set and has one representation, so V8 uses one hidden
 * class and boxes no numbers. That is why NO_DEADLINE is `undefined`: Infinity would be boxed.
 */
import type { NodeId, TraceContext } from '../contracts/index.ts';
import type { Link, Peer } from '../transport/index.ts';
import type { ActorRef } from './actor-ref.ts';
import type { PendingAsk } from './ask.ts';

export const NO_DEADLINE = undefined;

/** A caller that is waiting on the other side of `link`. `id` identifies the ask there. */
export class RemoteAsker {
  readonly id: number;
  readonly link: Link;
  /** The caller's node and thread, as the link knows them. */
  readonly from: Peer;

  constructor(id: number, link: Link, from: Peer) {
    this.id = id;
    this.link = link;
    this.from = from;
  }
}

/**
 * The fields are only declared. Field definitions would add an initializer function, which V8 must inline into every `tell` as well.
 */
export class Envelope {
  declare readonly target: ActorRef;
  declare readonly sender: ActorRef | undefined;
  declare readonly type: string;
  declare readonly payload: unknown;
  /** The ask that is waiting for a reply, or undefined for a tell. */
  declare readonly asker: PendingAsk | RemoteAsker | undefined;
  /**
   * The deadline on this thread's monotonic clock. An expired message is dropped without being
   * processed.
   */
  declare readonly deadlineMs: number | undefined;
  declare readonly trace: TraceContext | undefined;
  /**
   * The wall-clock time at which the message entered the mailbox. It is set only for sampled
   * traces.
   */
  declare enqueuedAtMs: number | undefined;
  /** The other node that sent this message, as its link proved. Unlike `sender`, the peer cannot set or omit it. */
  declare fromNode: NodeId | undefined;

  constructor(
    target: ActorRef,
    sender: ActorRef | undefined,
    type: string,
    payload: unknown,
    asker: PendingAsk | RemoteAsker | undefined,
    deadlineMs: number | undefined,
    trace: TraceContext | undefined,
  ) {
    this.target = target;
    this.sender = sender;
    this.type = type;
    this.payload = payload;
    this.asker = asker;
    this.deadlineMs = deadlineMs;
    this.trace = trace;
    this.enqueuedAtMs = undefined;
    this.fromNode = undefined;
  }
}

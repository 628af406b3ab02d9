/**
 * A bounded mailbox. When it is full, `refuse` rejects the new message, `drop-oldest` discards the
 * oldest, and `block-sender` parks the new message in a second bounded queue. Signals have their
 * own queue in the cell.
 */
import { LIMITS } from '../contracts/index.ts';
import type { MailboxOptions, OverflowPolicy } from './actor.ts';
import type { Envelope } from './envelope.ts';
import { RingQueue } from './ring-queue.ts';

/**
 * The outcome of an overflow. `dropped` is the oldest message for `displaced`, and the new message
 * for `refused`.
 */
export type Overflow =
  | { readonly kind: 'parked' }
  | { readonly kind: 'refused'; readonly dropped: Envelope }
  | { readonly kind: 'displaced'; readonly dropped: Envelope };

const PARKED: Overflow = { kind: 'parked' };

interface Parked {
  readonly envelope: Envelope;
  readonly admitted: () => void;
}

export class Mailbox {
  readonly capacity: number;
  readonly overflow: OverflowPolicy;
  readonly #queue = new RingQueue<Envelope>();
  #parked: RingQueue<Parked> | undefined;

  constructor(options: MailboxOptions = {}) {
    this.capacity = options.capacity ?? LIMITS.mailboxCapacity;
    this.overflow = options.overflow ?? 'refuse';
  }

  get length(): number {
    return this.#queue.length;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0 && this.parked === 0;
  }

  get parked(): number {
    return this.#parked?.length ?? 0;
  }

  /**
   * @returns false if the mailbox is full. The caller then applies the policy with `overflowing`.
   */
  offer(envelope: Envelope): boolean {
    if (this.#queue.length >= this.capacity) return false;
    this.#queue.push(envelope);
    return true;
  }

  /**
   * Applies the overflow policy. `admitted` is called only when a parked message leaves the parked
   * queue.
   */
  overflowing(envelope: Envelope, admitted: () => void): Overflow {
    switch (this.overflow) {
      case 'refuse':
        return { kind: 'refused', dropped: envelope };
      case 'drop-oldest':
        return this.#displace(envelope);
      case 'block-sender':
        return this.#park(envelope, admitted);
    }
  }

  take(): Envelope | undefined {
    const envelope = this.#queue.shift();
    if (this.#parked !== undefined) this.#admit(this.#parked.shift());
    return envelope;
  }

  #admit(next: Parked | undefined): void {
    if (next === undefined) return;
    this.#queue.push(next.envelope);
    next.admitted();
  }

  /**
   * Puts stashed messages back at the front. They were admitted once, so the capacity is not
   * checked.
   */
  putBack(envelopes: readonly Envelope[]): void {
    const waiting = this.#queue.drain();
    for (const envelope of envelopes) this.#queue.push(envelope);
    for (const envelope of waiting) this.#queue.push(envelope);
  }

  /** Empties the mailbox, including parked messages, and unblocks their senders. */
  drain(): Envelope[] {
    const parked = this.#parked?.drain() ?? [];
    for (const each of parked) each.admitted();
    return [...this.#queue.drain(), ...parked.map((each) => each.envelope)];
  }

  #displace(envelope: Envelope): Overflow {
    const oldest = this.#queue.shift();
    if (!oldest) return { kind: 'refused', dropped: envelope };
    this.#queue.push(envelope);
    return { kind: 'displaced', dropped: oldest };
  }

  #park(envelope: Envelope, admitted: () => void): Overflow {
    this.#parked ??= new RingQueue();
    if (this.#parked.length >= LIMITS.blockedSends) return { kind: 'refused', dropped: envelope };
    this.#parked.push({ envelope, admitted });
    return PARKED;
  }
}

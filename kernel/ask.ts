/** Pending asks and their results. */

import { invariant, LIMITS, type SkeinError, skeinError } from '../contracts/index.ts';
import type { Peer } from '../transport/index.ts';
import type { ActorRef } from './actor-ref.ts';
import { Deadline, type Deadlines } from './deadlines.ts';
import { displayAddress } from './display-address.ts';

/**
 * The result of an ask. `answered` carries the reply. `not-delivered` means that the message was
 * certainly not processed, so a retry is safe. `unknown` means that it may have been processed, so
 * retry only idempotent work.
 */
export type AskResult<T> =
  | { readonly kind: 'answered'; readonly value: T }
  | { readonly kind: 'not-delivered'; readonly error: SkeinError }
  | { readonly kind: 'unknown'; readonly error: SkeinError };

/** The result of an ask that was not processed and is safe to retry. */
export const notDelivered = (error: SkeinError): AskResult<never> => ({
  kind: 'not-delivered',
  error,
});
/** The result of an ask that got no reply but may have been processed. */
export const unknown = (error: SkeinError): AskResult<never> => ({ kind: 'unknown', error });
/** The result of an ask that got a reply. */
export const answered = <T>(value: T): AskResult<T> => ({ kind: 'answered', value });

/** Delivers the result to the caller, exactly once. */
export type Settle = (result: AskResult<unknown>) => void;

/** A pending ask. It gets a numeric ID only if it is sent to another thread. */
export class PendingAsk extends Deadline {
  readonly asks: PendingAsks;
  readonly target: ActorRef;
  readonly timeoutMs: number;
  /** 0 while the ask is local. */
  id = 0;
  isOpen = true;
  readonly settled: Settle;
  /** The actor that is waiting for the reply, if any. */
  readonly from: ActorRef | undefined;

  constructor(
    asks: PendingAsks,
    target: ActorRef,
    timeoutMs: number,
    settled: Settle,
    from: ActorRef | undefined,
  ) {
    super();
    this.asks = asks;
    this.target = target;
    this.timeoutMs = timeoutMs;
    this.settled = settled;
    this.from = from;
  }

  /** Called when the deadline has passed, after the ask was removed from the timer wheel. */
  expire(): void {
    const { target, timeoutMs } = this;
    const error = skeinError('ASK_TIMEOUT', {
      actor: displayAddress(target),
      timeoutMs: Math.round(timeoutMs),
    });
    this.asks.finish(this, unknown(error));
  }
}

export class PendingAsks {
  /** The asks that were sent to other threads, by ID. */
  readonly #remote = new Map<number, PendingAsk>();
  readonly #deadlines: Deadlines;
  #lastId = 0;

  constructor(deadlines: Deadlines) {
    this.#deadlines = deadlines;
  }

  get size(): number {
    return this.#deadlines.size;
  }

  get isFull(): boolean {
    return this.#deadlines.size >= LIMITS.pendingAsks;
  }

  open(
    target: ActorRef,
    timeoutMs: number,
    nowMs: number,
    settled: Settle,
    from?: ActorRef,
  ): PendingAsk {
    const ask = new PendingAsk(this, target, timeoutMs, settled, from);
    this.#deadlines.add(ask, nowMs + timeoutMs, nowMs);
    return ask;
  }

  list(): readonly PendingAsk[] {
    return this.#deadlines.list() as PendingAsk[];
  }

  /** Returns the ID that another thread uses in its reply. */
  numberOf(ask: PendingAsk): number {
    if (ask.id === 0) {
      ask.id = ++this.#lastId;
      this.#remote.set(ask.id, ask);
    }
    return ask.id;
  }

  /** Only the first result counts. A late one is ignored. */
  settle(ask: PendingAsk, result: AskResult<unknown>): void {
    if (!ask.isOpen) return;
    this.#deadlines.cancel(ask);
    this.finish(ask, result);
  }

  /**
   * Settles an ask with a reply from `peer`.
   * @throws if the ask went to a different thread, because IDs are easy to guess
   */
  settleNumber(id: number, { node, thread }: Peer, result: AskResult<unknown>): void {
    const ask = this.#remote.get(id);
    if (!ask) return;
    const { target } = ask;
    invariant(
      target.node === node && target.thread === thread,
      'a reply must come from the thread that was asked',
    );
    this.settle(ask, result);
  }

  /** Settles an ask that is no longer in the timer wheel. */
  finish(ask: PendingAsk, result: AskResult<unknown>): void {
    ask.isOpen = false;
    if (ask.id !== 0) this.#remote.delete(ask.id);
    ask.settled(result);
  }

  /** Ends the asks to a lost thread immediately instead of at their deadlines. */
  settleThread(node: string, thread: string, error: SkeinError): void {
    for (const ask of [...this.#remote.values()]) {
      const { target } = ask;
      if (target.thread === thread && target.node === node) this.settle(ask, unknown(error));
    }
  }

  settleAll(error: SkeinError): void {
    for (const ask of this.list()) this.settle(ask, unknown(error));
    this.#deadlines.close();
  }
}

/**
 * The messages that wait for one actor. A message is refused as soon as those before it must outlast
 * its timeout, so that its sender learns of the overload early, and knows that it was not processed.
 */

import type { Clock, SkeinError } from '../../contracts/index.ts';
import type { MessageNumber } from './outbox.ts';
import type { MessageOrigin } from './turn-trace.ts';

/** A waiting message. The kernel's mailbox carries it by reference. */
export interface Ticket {
  readonly type: string;
  readonly payload: unknown;
  /** The monotonic time at which its sender stops waiting. */
  readonly deadlineMs: number;
  /** Set for a durable message. */
  readonly once?: MessageNumber | undefined;
  /** Set for an ask that is processed once, however often it arrives. */
  readonly idempotencyKey?: string | undefined;
  readonly origin?: MessageOrigin | undefined;
  /** Answers the sender that the message will not be processed. */
  readonly refuse: (error: SkeinError) => void;
}

/** Returns the error for a message that cannot be reached in time. */
type Overloaded = (ticket: Ticket, ahead: number, waitMs: number) => SkeinError;

interface TypeLoad {
  waiting: number;
  /** The durations of the latest turns. */
  readonly turnsMs: number[];
  /** The shortest of them, or 0 while they are few. A message that might still be processed is never refused. */
  leastMs: number;
}

const SAMPLES = 8;
const SAMPLES_MIN = 3;
const SHED_EVERY_MS = 50;
/** An actor is saturated if it has spent this share of a period on turns for which another message waited. */
const SATURATION = { share: 0.8, periodMs: 30_000, turnsMin: 10 };

export class Backlog {
  readonly #clock: Clock;
  readonly #overloaded: Overloaded;
  readonly #tickets = new Set<Ticket>();
  readonly #types = new Map<string, TypeLoad>();
  #shedAtMs = 0;
  #period: { readonly sinceMs: number; lastMs: number; busyMs: number; turns: number } | undefined;
  #saturatedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, overloaded: Overloaded) {
    this.#clock = clock;
    this.#overloaded = overloaded;
  }

  get size(): number {
    return this.#tickets.size;
  }

  /** The least time for which a new message would wait. */
  get waitMs(): number {
    let waitMs = 0;
    for (const { waiting, leastMs } of this.#types.values()) waitMs += waiting * leastMs;
    return waitMs;
  }

  /** A client that keeps its calls in order queues them itself, so a hot actor may have a short backlog. */
  get isSaturated(): boolean {
    return this.#clock.monotonicMs() < this.#saturatedUntilMs;
  }

  /** Returns the oldest messages. */
  first(max: number): readonly Pick<Ticket, 'type' | 'payload'>[] {
    if (this.#tickets.size === 0) return [];
    const oldest = this.#tickets.values().take(max);
    return Array.from(oldest, ({ type, payload }) => ({ type, payload }));
  }

  /** Adds a message, or refuses it and returns false. Its type must be one that the actor handles. */
  add(ticket: Ticket): boolean {
    const { waitMs } = this;
    if (waitMs > 0 && this.#clock.monotonicMs() + waitMs >= ticket.deadlineMs) {
      ticket.refuse(this.#overloaded(ticket, this.size, waitMs));
      return false;
    }
    this.#tickets.add(ticket);
    this.#loadOf(ticket.type).waiting++;
    return true;
  }

  /** Removes a message, and returns false if it was refused or removed before. */
  take(ticket: Ticket): boolean {
    if (!this.#tickets.delete(ticket)) return false;
    this.#loadOf(ticket.type).waiting--;
    return true;
  }

  /** Refuses the messages whose payload matches, and returns whether there were any. */
  refuse(matches: (payload: unknown) => boolean, error: SkeinError): boolean {
    const refused = [...this.#tickets].filter(({ payload }) => matches(payload));
    for (const ticket of refused) {
      this.take(ticket);
      ticket.refuse(error);
    }
    return refused.length > 0;
  }

  /** Records the duration of a turn, and refuses the messages that now cannot be reached in time. */
  afterTurn(type: string, turnMs: number): void {
    const load = this.#loadOf(type);
    if (load.turnsMs.push(turnMs) > SAMPLES) load.turnsMs.shift();
    if (load.turnsMs.length >= SAMPLES_MIN) load.leastMs = Math.min(...load.turnsMs);
    const nowMs = this.#clock.monotonicMs();
    if (this.size > 0) this.#noteContention(turnMs, nowMs);
    if (nowMs < this.#shedAtMs) return;
    this.#shedAtMs = nowMs + SHED_EVERY_MS;
    let [ahead, waitMs] = [0, 0];
    for (const ticket of this.#tickets) {
      const endMs = waitMs + this.#loadOf(ticket.type).leastMs;
      if (ahead > 0 && endMs > 0 && nowMs + endMs >= ticket.deadlineMs) {
        this.take(ticket);
        ticket.refuse(this.#overloaded(ticket, ahead, endMs));
      } else [ahead, waitMs] = [ahead + 1, endMs];
    }
  }

  #noteContention(turnMs: number, nowMs: number): void {
    // Contention of long ago must not dilute the share.
    if (nowMs - turnMs - (this.#period?.lastMs ?? nowMs) > SATURATION.periodMs)
      this.#period = undefined;
    this.#period ??= { sinceMs: nowMs - turnMs, lastMs: nowMs, busyMs: 0, turns: 0 };
    const period = this.#period;
    period.lastMs = nowMs;
    period.busyMs += turnMs;
    period.turns++;
    const elapsedMs = nowMs - period.sinceMs;
    if (elapsedMs < SATURATION.periodMs || period.turns < SATURATION.turnsMin) return;
    if (period.busyMs >= SATURATION.share * elapsedMs)
      this.#saturatedUntilMs = nowMs + 2 * elapsedMs;
    this.#period = undefined;
  }

  #loadOf(type: string): TypeLoad {
    return this.#types.getOrInsertComputed(type, () => ({ waiting: 0, turnsMs: [], leastMs: 0 }));
  }
}

/**
 * The run queue of a thread. An actor with work is queued once, processes a bounded number of
 * messages, and goes to the back, so it cannot starve other actors. After `drainMs` the dispatcher
 * yields to the event loop, so timers and I/O cannot starve either.
 *
 * Reading the clock costs as much as two messages, so the interval between readings adapts:
 * hundreds of fast messages, or one slow one.
 */
import { type Clock, LIMITS, type Timers } from '../contracts/index.ts';
import { inEmptyContext } from '../host/index.ts';
import { RingQueue } from './ring-queue.ts';

export interface Runnable {
  /**
   * Processes up to `budget` messages.
   * @returns the number processed; handling only signals counts as one
   */
  readonly run: (budget: number) => number;
  /** Whether more work is ready immediately. */
  readonly isReady: boolean;
}

const BATCH_MESSAGES_MAX = 512;
const BATCHES_PER_DRAIN = 8;

export class Dispatcher {
  readonly #queue = new RingQueue<Runnable>();
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #afterDrain: () => void;
  #awake = false;
  #batchMessages = 16;

  /**
   * `afterDrain` is called when the queue is empty or the dispatcher yields, which is the time to
   * flush frames.
   */
  constructor(clock: Clock, timers: Timers, afterDrain: () => void) {
    this.#clock = clock;
    this.#timers = timers;
    this.#afterDrain = afterDrain;
  }

  /** The caller must ensure that `cell` is not already queued. */
  schedule(cell: Runnable): void {
    this.#queue.push(cell);
    if (this.#awake) return;
    this.#awake = true;
    queueMicrotask(this.#startDrain);
  }

  /** A drain handles the messages of all senders, so it leaves the async context of the first. */
  readonly #startDrain = (): void => inEmptyContext(this.#drain);

  readonly #drain = (): void => {
    let checkedMs = this.#clock.monotonicMs();
    const untilMs = checkedMs + LIMITS.drainMs;
    while (this.#queue.length > 0) {
      this.#runSome(this.#batchMessages);
      if (this.#queue.length === 0) break;
      const nowMs = this.#clock.monotonicMs();
      this.#adapt(nowMs - checkedMs);
      checkedMs = nowMs;
      if (nowMs >= untilMs) break;
    }
    this.#afterDrain();
    if (this.#queue.length > 0) this.#timers.immediate(this.#startDrain);
    else this.#awake = false;
  };

  #runSome(messages: number): void {
    const queue = this.#queue;
    for (let left = messages; left > 0;) {
      const cell = queue.shift();
      if (cell === undefined) return;
      left -= cell.run(Math.min(left, LIMITS.turnMessages));
      if (cell.isReady) queue.push(cell);
    }
  }

  #adapt(tookMs: number): void {
    const shareMs = LIMITS.drainMs / BATCHES_PER_DRAIN;
    if (tookMs > shareMs) {
      const fitting = Math.floor((this.#batchMessages * shareMs) / tookMs);
      this.#batchMessages = Math.max(1, fitting);
    } else {
      this.#batchMessages = Math.min(BATCH_MESSAGES_MAX, this.#batchMessages * 2);
    }
  }
}

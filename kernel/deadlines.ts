/**
 * A hashed timer wheel whose buckets are linked lists (Varghese and Lauck, 1987, scheme 6), which
 * serves thousands of deadlines with one timer. Adding and cancelling allocate nothing. A deadline
 * fires up to one bucket late, never early. The timer ticks at least every TICK_MS while deadlines
 * are near, so it need not be reset for each one.
 */
import type { Clock, TimerHandle, Timers } from '../contracts/index.ts';

const BUCKET_MS = 8;
const BUCKETS = 256;
const TICK_MS = 100;
/** The tick while all deadlines are further away than this, so that days of virtual time pass quickly. */
const IDLE_TICK_MS = 3_600_000;

/** The base class of anything with a deadline. The object is its own list entry. */
export abstract class Deadline {
  /** The absolute bucket number, which `add` sets. */
  bucket = 0;
  next: Deadline | undefined = undefined;
  previous: Deadline | undefined = undefined;

  abstract expire(): void;
}

export class Deadlines {
  readonly #heads: (Deadline | undefined)[] = new Array(BUCKETS).fill(undefined);
  readonly #clock: Clock;
  readonly #timers: Timers;
  #size = 0;
  #timer: TimerHandle | undefined;
  #timerBucket = 0;
  /** All earlier buckets have been scanned. */
  #scannedTo = 0;

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  get size(): number {
    return this.#size;
  }

  add(deadline: Deadline, atMs: number, nowMs: number): void {
    const bucket = Math.ceil(atMs / BUCKET_MS);
    const slot = bucket & (BUCKETS - 1);
    const head = this.#heads[slot];
    deadline.bucket = bucket;
    deadline.next = head;
    if (head) head.previous = deadline;
    this.#heads[slot] = deadline;
    if (this.#size++ === 0) this.#scannedTo = Math.min(bucket, Math.floor(nowMs / BUCKET_MS));
    if (!this.#timer || bucket < this.#timerBucket) this.#arm(bucket, nowMs);
  }

  cancel(deadline: Deadline): void {
    const { next, previous } = deadline;
    if (next) next.previous = previous;
    if (previous) previous.next = next;
    else this.#heads[deadline.bucket & (BUCKETS - 1)] = next;
    deadline.next = undefined;
    deadline.previous = undefined;
    this.#size--;
  }

  /** Lists the pending deadlines in no particular order. */
  list(): Deadline[] {
    const all: Deadline[] = [];
    for (const head of this.#heads) {
      for (let each = head; each; each = each.next) all.push(each);
    }
    return all;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(bucket: number, nowMs: number, tickMs = TICK_MS): void {
    this.#timer?.cancel();
    const delayMs = Math.min(tickMs, Math.max(0, bucket * BUCKET_MS - nowMs));
    this.#timerBucket = Math.min(bucket, Math.ceil((nowMs + delayMs) / BUCKET_MS));
    this.#timer = this.#timers.after(delayMs, this.#tick);
  }

  readonly #tick = (): void => {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    const nowBucket = Math.floor(nowMs / BUCKET_MS);
    const due = this.#due(nowBucket);
    this.#scannedTo = nowBucket + 1;
    for (const each of due) {
      this.cancel(each);
      each.expire();
    }
    // An expiry callback may have set the timer already.
    if (this.#size === 0 || this.#timer) return;
    const idleBucket = nowBucket + IDLE_TICK_MS / BUCKET_MS;
    if (this.#size <= BUCKETS && this.list().every(({ bucket }) => bucket > idleBucket))
      this.#arm(idleBucket, nowMs, IDLE_TICK_MS);
    else this.#arm(this.#nextBucket(nowBucket + 1), nowMs);
  };

  /** Returns the expired entries of the buckets since the last scan, in deadline order. */
  #due(nowBucket: number): Deadline[] {
    const due: Deadline[] = [];
    const last = Math.min(nowBucket, this.#scannedTo + BUCKETS - 1);
    for (let at = this.#scannedTo; at <= last; at++) {
      for (let each = this.#heads[at & (BUCKETS - 1)]; each; each = each.next) {
        if (each.bucket <= nowBucket) due.push(each);
      }
    }
    return due.sort((a, b) => a.bucket - b.bucket);
  }

  /** Finds the first non-empty bucket within TICK_MS. */
  #nextBucket(from: number): number {
    const last = from + Math.ceil(TICK_MS / BUCKET_MS);
    for (let at = from; at < last; at++) {
      if (this.#heads[at & (BUCKETS - 1)]) return at;
    }
    return last;
  }
}

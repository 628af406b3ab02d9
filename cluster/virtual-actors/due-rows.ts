/**
 * Finds the rows of one partition as they become due, such as reminders, with one timer and an index.
 * An actor's rows are handled one at a time, and different actors concurrently.
 */
import { type Ports, SkeinException, type TimerHandle } from '../../contracts/index.ts';
import type { DueRow, Row } from '../../store/index.ts';
import type { ActorPartition } from './storage/actor-partition.ts';

export interface DueRowsParts {
  readonly partition: ActorPartition;
  readonly ports: Ports;
  /** The most actors to work on at once. */
  readonly atOnce: number;
  /** Handles a row if it is still due. Resolves with false if that could not be tried. Never rejects. */
  readonly handle: (key: string, field: string) => Promise<boolean>;
}

const START = { dueAtMs: Number.MIN_SAFE_INTEGER, id: 0 };
const PAGE = 64;
/** The most rows that wait for one actor. The scan skips further ones, and returns to them. */
const QUEUED_MAX = 1_000;
/** The longest timer, so that changes of the wall clock are noticed. */
const TIMER_MS_MAX = 60_000;
const LATE_MS = 100;
const RESCAN_MS = 1_000;
const RESCAN_MS_MAX = 64_000;

export class DueRows {
  readonly #parts: DueRowsParts;
  readonly #queues = new Map<string, Set<string>>();
  readonly #stopWatching: (() => void) | undefined;
  /** The last row that was queued. */
  #cursor = START;
  /** For each actor with a full queue, when its first skipped row was due. */
  readonly #overflows = new Map<string, number>();
  #timer: TimerHandle | undefined;
  /** When the timer fires. Negative infinity while the scan waits for room. */
  #timerAtMs = Number.POSITIVE_INFINITY;
  /** The monotonic time at which the timer fires. */
  #firesAtMs = 0;
  #rescan: TimerHandle | undefined;
  #rescanMs = RESCAN_MS;
  #hasSkipped = false;
  #isClosed = false;

  constructor(parts: DueRowsParts) {
    this.#parts = parts;
    this.#stopWatching = parts.ports.clock.onJump?.(
      () => this.checkClock(),
      () => this.#timerAtMs,
    );
    this.#wakeAt(0);
  }

  committed(rows: readonly Row[]): void {
    let firstMs = Number.POSITIVE_INFINITY;
    for (const [, , , dueAtMs] of rows) firstMs = Math.min(firstMs, dueAtMs ?? firstMs);
    this.checkClock();
    this.#returnTo(firstMs);
  }

  /** Sets the timer again if the wall clock has jumped forward since it was set. */
  checkClock(): void {
    const { clock } = this.#parts.ports;
    const atMs = this.#timerAtMs;
    const lateMs = this.#firesAtMs - clock.monotonicMs() - Math.max(0, atMs - clock.wallMs());
    if (!Number.isFinite(atMs) || lateMs <= LATE_MS) return;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    this.#wakeAt(atMs);
  }

  /** Tries the rows that could not be handled again, without waiting any longer. */
  retry(): void {
    if (!this.#rescan) return;
    this.#rescan.cancel();
    this.#rescan = undefined;
    this.#hasSkipped = false;
    this.#cursor = START;
    this.#wakeAt(0);
  }

  /** Returns to every row that is overdue, because an actor that could not handle them now can. */
  rescan(): void {
    this.#cursor = START;
    this.#wakeAt(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#stopWatching?.();
    this.#timer?.cancel();
    this.#rescan?.cancel();
  }

  #returnTo(dueAtMs: number): void {
    if (dueAtMs <= this.#cursor.dueAtMs) this.#cursor = { dueAtMs, id: 0 };
    this.#wakeAt(dueAtMs);
  }

  #wakeAt(atMs: number): void {
    if (atMs >= this.#timerAtMs || this.#isClosed) return;
    const { clock, timers } = this.#parts.ports;
    const delayMs = Math.min(Math.max(0, atMs - clock.wallMs()), TIMER_MS_MAX);
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    this.#firesAtMs = clock.monotonicMs() + delayMs;
    const scan = (): void => this.#scanSafely();
    this.#timer = timers.after(delayMs, scan);
  }

  #scanSafely(): void {
    try {
      this.#scan();
    } catch (thrown) {
      if (!(thrown instanceof SkeinException)) throw thrown;
      this.#parts.partition.close(thrown.error);
    }
  }

  #scan(): void {
    const { partition, ports, atOnce } = this.#parts;
    const nowMs = ports.clock.wallMs();
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    if (partition.failure) return;
    const page = partition.rows.dueAfter(this.#cursor, Math.max(PAGE, atOnce));
    for (const row of page) {
      if (row.dueAtMs > nowMs) return this.#caughtUp(row.dueAtMs);
      if (this.#queues.size >= atOnce) {
        this.#timerAtMs = Number.NEGATIVE_INFINITY;
        return;
      }
      this.#cursor = row;
      this.#enqueue(row);
    }
    if (page.length > 0) this.#wakeAt(0);
    else this.#caughtUp(Number.POSITIVE_INFINITY);
  }

  #caughtUp(nextMs: number): void {
    this.#wakeAt(nextMs);
    if (this.#rescan || this.#isClosed) return;
    if (this.#hasSkipped) {
      this.#rescan = this.#parts.ports.timers.after(this.#rescanMs, () => this.retry());
      this.#rescanMs = Math.min(2 * this.#rescanMs, RESCAN_MS_MAX);
    } else if (this.#queues.size === 0) this.#rescanMs = RESCAN_MS;
  }

  #enqueue({ key, field, dueAtMs }: DueRow): void {
    const queue = this.#queues.get(key);
    if (!queue) void this.#work(key, new Set([field]));
    else if (queue.size < QUEUED_MAX && !this.#overflows.has(key)) queue.add(field);
    else if (!this.#overflows.has(key)) this.#overflows.set(key, dueAtMs);
  }

  async #work(key: string, queue: Set<string>): Promise<void> {
    this.#queues.set(key, queue);
    let hasFailed = false;
    for (const field of queue) {
      queue.delete(field);
      hasFailed ||= this.#isClosed || !(await this.#parts.handle(key, field));
    }
    this.#queues.delete(key);
    this.#hasSkipped ||= hasFailed;
    const isWaitingForRoom = this.#timerAtMs === Number.NEGATIVE_INFINITY;
    if (isWaitingForRoom) this.#timerAtMs = Number.POSITIVE_INFINITY;
    if (isWaitingForRoom || hasFailed) this.#wakeAt(0);
    const skippedMs = this.#overflows.get(key);
    this.#overflows.delete(key);
    if (skippedMs !== undefined && !hasFailed) this.#returnTo(skippedMs);
  }
}

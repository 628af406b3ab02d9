/**
 * A journal keeps its latest events in memory for a few seconds, and older ones must be decompressed and verified. A
 * follower that reads only on demand therefore also reads on a timer, for as long as it finds many events.
 */
import type { TimerHandle, Timers } from '../../contracts/index.ts';

const BUSY_EVENTS = 500;
const BUSY_READ_MS = 1_000;

/** Calls `read` soon after each read that has found many events. */
export class BusyFollower {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #read: () => unknown;
  #timer: TimerHandle | undefined;

  constructor(timers: Pick<Timers, 'after'>, read: () => unknown) {
    this.#timers = timers;
    this.#read = read;
  }

  /** Takes the number of events that a read has passed. */
  noteRead(events: number): void {
    if (events < BUSY_EVENTS) return;
    this.#timer ??= this.#timers.after(BUSY_READ_MS, () => {
      this.#timer = undefined;
      this.#read();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}

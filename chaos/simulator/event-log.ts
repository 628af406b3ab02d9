/**
 * The event log of a simulation. Every line is hashed into the digest, and the newest lines are
 * kept for display.
 */
import { createHash } from 'node:crypto';
import type { Clock } from '../../contracts/index.ts';

const KEPT_LINES = 200_000;
/** Lines are hashed in batches, because a call costs more than hashing one line. */
const BATCH_LINES = 256;

export class EventLog {
  readonly #clock: Clock;
  readonly #hash = createHash('sha256');
  readonly #lines: string[] = [];
  #count = 0;
  #unhashed = 0;
  #stampMs = Number.NaN;
  #stamp = '';

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#count;
  }

  add(place: string, what: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs !== this.#stampMs) {
      this.#stampMs = nowMs;
      this.#stamp = nowMs.toFixed(3).padStart(12);
    }
    // `join` gives a flat string. A template would keep all of the line's parts alive.
    this.#lines.push([this.#stamp, place.padEnd(14), what].join(' '));
    this.#count++;
    if (++this.#unhashed === BATCH_LINES) this.#hashBatch();
    if (this.#lines.length > KEPT_LINES) this.#lines.splice(0, KEPT_LINES / 2);
  }

  lines(): readonly string[] {
    return this.#lines;
  }

  /** Returns the hash of all lines. No line can be added afterwards. */
  digest(): string {
    this.#hashBatch();
    return this.#hash.digest('hex');
  }

  #hashBatch(): void {
    if (this.#unhashed === 0) return;
    this.#hash.update(this.#lines.slice(-this.#unhashed).join('\n')).update('\n');
    this.#unhashed = 0;
  }
}

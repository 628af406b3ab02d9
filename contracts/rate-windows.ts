import type { Clock } from './ports.ts';

/** A sliding window for each key, which enforces a rate exactly, even for bursts. */
export class RateWindows {
  readonly #clock: Clock;
  /** The times of the recent acquisitions, by key. */
  readonly #acquiredMs = new Map<string, readonly number[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  tryAcquire(key: string, perSecond: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const most = Math.max(1, Math.floor(perSecond));
    const spanMs = (1_000 * most) / perSecond;
    const recent = (this.#acquiredMs.get(key) ?? []).filter((atMs) => atMs > nowMs - spanMs);
    const isAllowed = recent.length < most;
    this.#acquiredMs.set(key, isAllowed ? [...recent, nowMs] : recent);
    return isAllowed;
  }
}

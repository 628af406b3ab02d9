/**
 * Limits the retries of a client, so that they cannot multiply an overload. Each retry spends a token,
 * and each answer earns one. A few more accrue with time, so a single call is never slowed down.
 */
import { backoffMs, pause } from './waiting.ts';

const TOKENS_MAX = 100;
const TOKENS_PER_SECOND = 20;

export class RetryBudget {
  #tokens = TOKENS_MAX;
  #countedMs = performance.now();

  earn(): void {
    this.#add(1);
  }

  /** Waits for `delayMs`, and then for a token. Resolves to false if that would last until `deadlineMs`. */
  async wait(delayMs: number, deadlineMs: number, signal?: AbortSignal): Promise<boolean> {
    for (let waitMs = delayMs, misses = 0; ; waitMs = backoffMs(++misses)) {
      if (performance.now() + waitMs >= deadlineMs) return false;
      await pause(waitMs, signal);
      signal?.throwIfAborted();
      if (this.#take()) return true;
    }
  }

  #take(): boolean {
    const nowMs = performance.now();
    this.#add(((nowMs - this.#countedMs) * TOKENS_PER_SECOND) / 1_000);
    this.#countedMs = nowMs;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  #add(tokens: number): void {
    this.#tokens = Math.min(TOKENS_MAX, this.#tokens + tokens);
  }
}

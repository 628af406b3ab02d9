/**
 * A circuit breaker for the calls of one tenant to one dependency, on one node. It exists from a retryable
 * failure until the next call that the dependency answers.
 */
import type { Retry } from '../../contracts/index.ts';

interface RetryTerms {
  readonly retry?: Retry | undefined;
  readonly retryForMs?: number | undefined;
}

/** It opens after this many failures in a row, if they belong to this many different calls. */
const FAILURES_MIN = 20;
const CALLS_MIN = 10;
/** While fewer inputs than this have failed, they may be the cause, so other inputs are not held. */
const INPUTS_MIN = 5;
export const PROBE_MS = 1_000;
/** Probes that hang must not pile up, so from this many on they are sent more slowly. */
const OPEN_PROBES_MAX = 3;
const SLOW_PROBE_MS = 10_000;
/** Failures that lie further apart say nothing about the present. */
const MEMORY_MS = 60_000;
/** The longest backoff of a retry policy that states none. */
const RETRY_MAX_MS = 5_000;
/** Every call may be held for this long, so that a short outage does not use up a few quick attempts. */
const HOLD_MS_MIN = 60_000;

/**
 * Returns how long after its start a breaker may hold a call. Probes use one attempt a second, so without a
 * limit a backlog would take hours to fail, and so would the fallbacks that wait for those failures.
 */
export function holdMsOf({ retry, retryForMs = Infinity }: RetryTerms): number {
  const { attempts = 1, maxMs = RETRY_MAX_MS } = retry ?? {};
  return Math.min(retryForMs, Math.max(HOLD_MS_MIN, (attempts - 1) * maxMs));
}

export class Breaker {
  #failures = 0;
  readonly #calls = new Set<string>();
  readonly #inputs = new Set<string>();
  #isOpen = false;
  #usedAtMs: number;
  #probedAtMs: number;
  #probes = 0;
  #openProbes = 0;

  constructor(nowMs: number) {
    this.#usedAtMs = nowMs;
    this.#probedAtMs = nowMs;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  isOutdated(nowMs: number): boolean {
    return nowMs - this.#usedAtMs > MEMORY_MS;
  }

  /** Returns whether calls with this input must wait. */
  holds(input: string): boolean {
    return this.#isOpen && (this.#inputs.size >= INPUTS_MIN || this.#inputs.has(input));
  }

  /** Counts a failure. Returns whether more calls are held from now on. */
  fail(call: string, input: string, nowMs: number): boolean {
    if (this.#calls.size < CALLS_MIN) this.#calls.add(call);
    const opens = ++this.#failures >= FAILURES_MIN && this.#calls.size >= CALLS_MIN;
    return this.#note(input, opens, nowMs);
  }

  /** Opens for a call that an earlier breaker has held. Returns whether more calls are held from now on. */
  restore(input: string, nowMs: number): boolean {
    return this.#note(input, true, nowMs);
  }

  /**
   * Chooses one of the held calls, which are in the order of arrival, if a probe is due. A probe spends an
   * attempt, so it is a call that has spent the fewest. The newest and the oldest of those alternate, so that
   * a backlog of bad inputs does not hide a recovery.
   */
  chooseProbe<Call extends { readonly attempt: number }>(
    held: readonly Call[],
    nowMs: number,
  ): Call | undefined {
    this.#usedAtMs = nowMs;
    const intervalMs = this.#openProbes < OPEN_PROBES_MAX ? PROBE_MS : SLOW_PROBE_MS;
    if (nowMs - this.#probedAtMs < intervalMs) return undefined;
    this.#probedAtMs = nowMs;
    const fewest = held.reduce((least, { attempt }) => Math.min(least, attempt), Infinity);
    const isFresh = ({ attempt }: Call): boolean => attempt === fewest;
    return this.#probes++ % 2 === 0 ? held.findLast(isFresh) : held.find(isFresh);
  }

  /** Counts a probe that has begun, or with -1 one that has ended. */
  countProbe(change: 1 | -1): void {
    this.#openProbes += change;
  }

  #note(input: string, opens: boolean, nowMs: number): boolean {
    const [wasOpen, inputs] = [this.#isOpen, this.#inputs.size];
    if (inputs < INPUTS_MIN) this.#inputs.add(input);
    this.#usedAtMs = nowMs;
    this.#isOpen ||= opens;
    if (!wasOpen) this.#probedAtMs = nowMs;
    return this.#isOpen && (!wasOpen || this.#inputs.size > inputs);
  }
}

/** Decides how long a call waits for its disconnected replica before it counts as lost. */

export interface WaitingCall {
  readonly isRepeatable: boolean;
  /** How often it has been lost before. */
  readonly losses: number;
  readonly timeoutMs: number;
  readonly heartbeatTimeoutMs?: number | undefined;
}

const REPEATABLE_MS = 10_000;
/** A tool that blocks its event loop is lost in every attempt, until the wait outlasts it. */
const GROWTH = 6;
/** A call that cannot be repeated would need a person. */
const ONCE_MS = 60_000;
/** After an outage, the replicas reconnect within this time of each other. */
const STRAGGLER_MS = 5_000;
/** The timeout of a long call may be a year. */
const ALONE_MS_MAX = 600_000;

export class ReconnectWait {
  readonly #leastMs: number;
  readonly #mostMs: number;
  #missingMs = 0;
  #replacedMs = 0;

  constructor({ isRepeatable, losses, timeoutMs, heartbeatTimeoutMs = Infinity }: WaitingCall) {
    const usualMs = isRepeatable ? REPEATABLE_MS * GROWTH ** Math.min(losses, 2) : ONCE_MS;
    // A replica needs some time to find another node, however short the heartbeat timeout is.
    this.#leastMs = Math.min(usualMs, Math.max(heartbeatTimeoutMs, REPEATABLE_MS));
    this.#mostMs = Math.max(this.#leastMs, Math.min(timeoutMs, ALONE_MS_MAX));
  }

  /**
   * Counts some time without the replica, and returns whether the wait is over. While no other replica
   * has the tool, the network is the likelier cause, and the call waits up to its timeout.
   */
  pass(elapsedMs: number, hasOthers: boolean): boolean {
    this.#missingMs += elapsedMs;
    this.#replacedMs = hasOthers ? this.#replacedMs + elapsedMs : 0;
    return this.#missingMs > (this.#replacedMs >= STRAGGLER_MS ? this.#leastMs : this.#mostMs);
  }

  reset(): void {
    this.#missingMs = 0;
    this.#replacedMs = 0;
  }
}

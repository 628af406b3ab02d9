/**
 * The requests that keep a node busy. More would only wait in the node, where they delay other tenants.
 * A distant node or a slow method needs a larger window, so it grows while latency does not.
 */
const SIZE_MIN = 64;
/** A request that takes longer leaves the window, because it may be waiting for a later one. */
const SLOW_MS = 250;
/** A latency above this multiple of the lowest shows that requests are waiting for each other. */
const QUEUEING = 1.25;

export class RequestWindow<Request> {
  /** Oldest first, each with the time at which it was sent. */
  readonly #requests = new Map<Request, number>();
  #size = SIZE_MIN;
  #lowestLatencyMs = Number.POSITIVE_INFINITY;
  readonly #isConnecting: () => boolean;

  /** While `isConnecting`, requests are slow because they wait for connections, and more would only delay those. */
  constructor(isConnecting: () => boolean) {
    this.#isConnecting = isConnecting;
  }

  /** Returns 0 if a request may be sent, and otherwise the time until one becomes slow. */
  waitMs(nowMs: number): number {
    for (const [request, sentMs] of this.#requests) {
      if (this.#requests.size < this.#size) break;
      if (sentMs + SLOW_MS > nowMs) return Math.ceil(sentMs + SLOW_MS - nowMs);
      if (this.#isConnecting()) return SLOW_MS;
      this.#requests.delete(request);
    }
    return 0;
  }

  add(request: Request, nowMs: number): void {
    this.#requests.set(request, nowMs);
  }

  delete(request: Request): void {
    this.#requests.delete(request);
  }

  /** Adapts the size to the latency of a request that was answered. */
  adapt(latencyMs: number): void {
    this.#lowestLatencyMs = Math.min(this.#lowestLatencyMs, latencyMs);
    if (latencyMs > this.#lowestLatencyMs * QUEUEING)
      this.#size = Math.max(SIZE_MIN, this.#size - 1);
    else if (this.#requests.size >= this.#size / 2 && !this.#isConnecting()) this.#size++;
  }

  /** The next requests may be of another kind, or go to another node. */
  reset(): void {
    this.#size = SIZE_MIN;
    this.#lowestLatencyMs = Number.POSITIVE_INFINITY;
  }
}

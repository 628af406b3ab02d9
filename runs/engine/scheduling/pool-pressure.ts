/**
 * Applies backpressure from the skill pool to runs. A backlog belongs in the queue of runs, where no
 * timeout elapses, and not in that of the pool, which refuses calls when it is full.
 */
import { LIMITS, sleep, type TenantId, type Timers } from '../../../contracts/index.ts';
import { TenantTotals } from './tenant-totals.ts';

export interface PoolPressureParts {
  readonly timers: Timers;
  /** Returns the number of calls that are queued in the pool. Default: none are. */
  readonly waitingCalls?: (() => Promise<number>) | undefined;
  /** Called when `isHigh` may have become false. */
  readonly onRelief: () => void;
}

/** The rest of the pool's queue is left to workflow code, actors and other nodes. */
const CALLS_MAX = (LIMITS.waitingCalls * 3) / 4;
const BACKLOG_CALLS = LIMITS.busyRuns / 2;
const SAMPLE_MS = 20;

export class PoolPressure {
  readonly #parts: PoolPressureParts;
  readonly #inFlight = new TenantTotals();
  readonly #held = new Map<TenantId, (() => void)[]>();
  #hasBacklog = false;
  #isSampling = false;

  constructor(parts: PoolPressureParts) {
    this.#parts = parts;
  }

  /** Returns whether further runs of the tenant would only add to a backlog of calls. */
  isHigh(tenant: TenantId): boolean {
    if (this.#inFlight.of(tenant) < LIMITS.busyRuns) return false;
    if (!this.#isSampling) void this.#sample();
    return this.#hasBacklog || this.#held.has(tenant);
  }

  /** Makes a call as soon as the pool has room for it. */
  async send<T>(tenant: TenantId, call: () => Promise<T>): Promise<T> {
    if (this.#hasRoom(tenant)) this.#inFlight.add(tenant, 1);
    else await this.#hold(tenant);
    try {
      return await call();
    } finally {
      this.#inFlight.add(tenant, -1);
      this.#sendHeld();
      this.#parts.onRelief();
    }
  }

  #hasRoom(tenant: TenantId): boolean {
    return this.#inFlight.of(tenant) < CALLS_MAX - this.#inFlight.all;
  }

  #hold(tenant: TenantId): Promise<void> {
    const held = this.#held.getOrInsertComputed(tenant, () => []);
    return new Promise((send) => held.push(send));
  }

  #sendHeld(): void {
    for (const [tenant, held] of this.#held) {
      if (!this.#hasRoom(tenant)) continue;
      this.#inFlight.add(tenant, 1);
      held.shift()?.();
      // The tenant moves to the end, so that tenants take turns.
      this.#held.delete(tenant);
      if (held.length > 0) this.#held.set(tenant, held);
    }
  }

  async #sample(): Promise<void> {
    const { timers, waitingCalls, onRelief } = this.#parts;
    const hadBacklog = this.#hasBacklog;
    this.#isSampling = true;
    this.#hasBacklog = ((await waitingCalls?.()) ?? 0) >= BACKLOG_CALLS;
    await sleep(timers, SAMPLE_MS);
    this.#isSampling = false;
    if (hadBacklog || this.#hasBacklog) onRelief();
  }
}

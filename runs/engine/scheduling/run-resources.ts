/** What one active run holds of its node: memory, skill calls, and at times a place. */
import type { Clock, TenantId } from '../../../contracts/index.ts';
import type { FairPlaces } from './fair-places.ts';
import type { PoolPressure } from './pool-pressure.ts';
import type { RunMemory } from './run-memory.ts';

export interface RunLeaseParts {
  readonly clock: Clock;
  readonly places: FairPlaces;
  /** The account in `places`. */
  readonly account: TenantId;
  readonly memory: RunMemory;
  readonly pool: PoolPressure;
  readonly onQueued: ((queuedMs: number) => void) | undefined;
}

type Place =
  | { readonly kind: 'held'; readonly sinceMs: number }
  | { readonly kind: 'wanted'; readonly withdraw: () => void }
  | { readonly kind: 'released' }
  | { readonly kind: 'ended' };

/** A run that always has work to do queues again after this long. */
const HOLD_MS_MAX = 250;

export class RunLease {
  readonly #tenant: TenantId;
  readonly #parts: RunLeaseParts;
  #place: Place;
  #usedBytes = 0;
  #reservedBytes: number;

  /** The lease takes over a place that the tenant already holds. */
  constructor(tenant: TenantId, expectedBytes: number, parts: RunLeaseParts) {
    this.#tenant = tenant;
    this.#parts = parts;
    this.#place = { kind: 'held', sinceMs: parts.clock.monotonicMs() };
    this.#reservedBytes = expectedBytes;
    parts.memory.runs.add(tenant, 1);
    parts.memory.bytes.add(tenant, expectedBytes);
  }

  /** The memory that the run's values take. */
  get bytes(): number {
    return this.#usedBytes;
  }

  /** The most memory that the outputs of one plan may take. */
  get planBytesMax(): number {
    return this.#parts.memory.planBytesMax;
  }

  /** Whether the run should be suspended to free its memory. */
  get isCrowdedOut(): boolean {
    return this.#parts.memory.isCrowdedOut(this.#reservedBytes);
  }

  /** Whether new runs of the tenant wait for the memory of its active ones. */
  get isScarce(): boolean {
    return !this.#parts.memory.hasRoom(this.#tenant, 'start');
  }

  /** Returns whether the run has a place now. If not, `onGranted` is called when it gets one. */
  takePlace(onGranted: (queuedMs: number) => void): boolean {
    const { clock, places, account, onQueued } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.#place.kind === 'held' && nowMs - this.#place.sinceMs > HOLD_MS_MAX)
      this.releasePlace();
    if (this.#place.kind !== 'released') return this.#place.kind === 'held';
    if (places.tryTake(account, 'continue')) {
      this.#place = { kind: 'held', sinceMs: nowMs };
      return true;
    }
    const withdraw = places.wait(account, 'continue', () => {
      const sinceMs = clock.monotonicMs();
      this.#place = { kind: 'held', sinceMs };
      onQueued?.(sinceMs - nowMs);
      onGranted(sinceMs - nowMs);
    });
    this.#place = { kind: 'wanted', withdraw };
    return false;
  }

  releasePlace(): void {
    if (this.#place.kind !== 'held') return;
    this.#place = { kind: 'released' };
    this.#parts.places.release(this.#parts.account);
  }

  /** Accounts for a value that stays in memory until the lease ends. */
  hold(bytes: number): void {
    if (this.#place.kind === 'ended') return;
    this.#usedBytes += Math.ceil(bytes);
    const missing = Math.max(0, this.#usedBytes - this.#reservedBytes);
    this.#reservedBytes += missing;
    this.#parts.memory.bytes.add(this.#tenant, missing);
  }

  /** Makes a call to the skill pool as soon as that has room. */
  callPool<T>(call: () => Promise<T>): Promise<T> {
    return this.#parts.pool.send(this.#tenant, call);
  }

  /** Releases everything. It must be called exactly once. */
  end(): void {
    const { memory, places } = this.#parts;
    if (this.#place.kind === 'wanted') this.#place.withdraw();
    this.releasePlace();
    this.#place = { kind: 'ended' };
    memory.runs.add(this.#tenant, -1);
    memory.bytes.add(this.#tenant, -this.#reservedBytes);
    places.advance();
  }
}

/**
 * Divides a limited number of places among tenants, in proportion to their weights. Places that one tenant does not
 * use go to the others. A tenant that wants less than its share does not wait at all, even if the limit is reached.
 */
import { type Clock, LIMITS, type TenantId, type Timers } from '../../../contracts/index.ts';
import { type Priority, TenantQueue, type Waiter } from './tenant-queue.ts';

export interface FairPlacesParts {
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'immediate'>;
  /** Returns the number of places. Call `advance` when it grows. */
  readonly limit: () => number;
  /** Default: all tenants have the weight 1. */
  readonly weightOf?: ((tenant: TenantId) => number) | undefined;
  /** Returns false while such work must wait although a place is free. Call `advance` when that changes. */
  readonly isAllowed?: (tenant: TenantId, priority: Priority) => boolean;
  readonly onTaken?: () => void;
}

export interface TenantBacklog {
  readonly tenant: TenantId;
  readonly runs: number;
  readonly oldestMs: number;
}

/** A tenant has an account while it holds or wants a place. */
interface Account {
  readonly tenant: TenantId;
  readonly queue: TenantQueue;
  weight: number;
  held: number;
  /** The round in which the tenant is served next. Each place moves it by the inverse of the weight. */
  round: number;
}

export class FairPlaces {
  readonly #parts: FairPlacesParts;
  readonly #accounts = new Map<TenantId, Account>();
  /** The tenants with waiters. */
  readonly #waiting = new Set<Account>();
  #totalWeight = 0;
  #round = 0;
  #held = 0;
  #queued = 0;
  #isAdvancing = false;

  constructor(parts: FairPlacesParts) {
    this.#parts = parts;
  }

  /** The number of places in use. */
  get held(): number {
    return this.#held;
  }

  /** The number of waiters. */
  get queued(): number {
    return this.#queued;
  }

  /** Whether work waits only because there are not enough places. */
  get isExhausted(): boolean {
    return this.#waiting.values().some((account) => this.#canAdvance(account));
  }

  /** How long the oldest waiter has waited. */
  get longestWaitMs(): number {
    const nowMs = this.#parts.clock.monotonicMs();
    return this.#waiting
      .values()
      .reduce((most, { queue }) => Math.max(most, nowMs - queue.oldestMs), 0);
  }

  /** Returns the number of waiters of each tenant that has any, and how long the oldest has waited. */
  backlogs(): readonly TenantBacklog[] {
    const nowMs = this.#parts.clock.monotonicMs();
    return Array.from(this.#waiting, ({ tenant, queue }) => ({
      tenant,
      runs: queue.size,
      oldestMs: Math.max(0, nowMs - queue.oldestMs),
    }));
  }

  /** Whether the tenant holds or wants a place. */
  isActive(tenant: TenantId): boolean {
    return this.#accounts.has(tenant);
  }

  queuedOf(tenant: TenantId): number {
    return this.#accounts.get(tenant)?.queue.size ?? 0;
  }

  isQueued(tenant: TenantId, priority: Priority): boolean {
    return this.#accounts.get(tenant)?.queue.has((each) => each === priority) ?? false;
  }

  /** Takes a place if the tenant can have one now, without overtaking its own waiters. */
  tryTake(tenant: TenantId, priority: Priority): boolean {
    const account = this.#accountOf(tenant);
    const limit = this.#parts.limit();
    const isSpare = limit - this.#held > this.#waiting.size;
    const isFree =
      (isSpare || account.held < this.#shareOf(account, limit)) &&
      // The last places go to the tenants that already wait for them.
      LIMITS.concurrentRuns - this.#held > this.#waiting.size &&
      this.#leavesRoom(account) &&
      this.#isAllowed(tenant, priority) &&
      !this.#canAdvance(account);
    this.#update(account, isFree ? 1 : 0);
    return isFree;
  }

  /** Calls `waiter` when it has been given a place. Returns a function that ends the wait before that. */
  wait(tenant: TenantId, priority: Priority, waiter: Waiter): () => void {
    const account = this.#accountOf(tenant);
    account.queue.add(priority, waiter, this.#parts.clock.monotonicMs());
    this.#queued++;
    this.#update(account, 0);
    this.advance();
    return () => {
      if (!account.queue.delete(priority, waiter)) return;
      this.#queued--;
      this.#update(account, 0);
    };
  }

  release(tenant: TenantId): void {
    this.#update(this.#accountOf(tenant), -1);
    this.advance();
  }

  /** Holds a place during `work`, which must reject instead of throwing. */
  during<T>(tenant: TenantId, priority: Priority, work: () => Promise<T>): Promise<T> {
    const done = this.tryTake(tenant, priority)
      ? work()
      : new Promise<void>((granted) => this.wait(tenant, priority, granted)).then(work);
    const release = (): void => this.release(tenant);
    done.then(release, release);
    return done;
  }

  /** Serves the waiters in the next turn of the event loop, so that a backlog never blocks it. */
  advance(): void {
    if (this.#isAdvancing || this.#queued === 0) return;
    this.#isAdvancing = true;
    this.#parts.timers.immediate(() => {
      this.#isAdvancing = false;
      const limit = this.#parts.limit();
      for (let next = this.#next(limit); next; next = this.#next(limit)) this.#serve(next);
    });
  }

  #serve(account: Account): void {
    const waiter = account.queue.take((each) => this.#isAllowed(account.tenant, each));
    this.#round = Math.max(this.#round, account.round);
    // A tenant that was passed over must not make up for more than one round.
    account.round = Math.max(account.round, this.#round - 1) + 1 / account.weight;
    this.#queued--;
    this.#update(account, 1);
    waiter?.();
  }

  /**
   * Chooses the tenant for the next place. Those below their share go first, because a tenant whose code computes
   * for long would otherwise come to hold every place.
   */
  #next(limit: number): Account | undefined {
    const isFull = this.#held >= limit;
    let best: Account | undefined;
    let isBestBelow = false;
    for (const account of this.#waiting) {
      const share = this.#shareOf(account, limit);
      // Others may hold their places for long, so a tenant gets its whole places beyond the limit too.
      if (isFull && account.held + 1 > share) continue;
      const isBelow = account.held < share;
      const isBetter = !best || (isBelow === isBestBelow ? account.round < best.round : isBelow);
      if (!isBetter || !this.#leavesRoom(account) || !this.#canAdvance(account)) continue;
      best = account;
      isBestBelow = isBelow;
    }
    return best;
  }

  #isAllowed(tenant: TenantId, priority: Priority): boolean {
    return this.#parts.isAllowed?.(tenant, priority) ?? true;
  }

  #canAdvance({ tenant, queue }: Account): boolean {
    return queue.has((priority) => this.#isAllowed(tenant, priority));
  }

  #shareOf({ weight }: Account, limit: number): number {
    return (limit * weight) / this.#totalWeight;
  }

  /** A place cannot be revoked, so a tenant gets at most half of what the others leave of the node's maximum. */
  #leavesRoom({ held }: Account): boolean {
    return held < LIMITS.concurrentRuns - this.#held;
  }

  #accountOf(tenant: TenantId): Account {
    const account = this.#accounts.get(tenant) ?? {
      tenant,
      queue: new TenantQueue(),
      weight: 0,
      held: 0,
      round: this.#round,
    };
    const weight = this.#parts.weightOf?.(tenant) ?? 1;
    this.#totalWeight += weight - account.weight;
    account.weight = weight;
    this.#accounts.set(tenant, account);
    return account;
  }

  /** Adds to the places that a tenant holds, and brings the totals and sets up to date. */
  #update(account: Account, places: number): void {
    account.held += places;
    this.#held += places;
    if (places > 0) this.#parts.onTaken?.();
    if (account.queue.size > 0) this.#waiting.add(account);
    else this.#waiting.delete(account);
    if (account.held + account.queue.size > 0) return;
    this.#accounts.delete(account.tenant);
    this.#totalWeight -= account.weight;
  }
}

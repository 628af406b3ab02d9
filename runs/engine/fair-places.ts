/**
 * Divides a number of places among tenants. All runs share the main thread, so the amount of work that
 * one tenant has in progress decides the latency of the others.
 */
import {
  type Clock,
  keepNewest,
  LIMITS,
  type TenantId,
  type Timers,
} from '../../contracts/index.ts';
import { type Priority, TenantQueue, type Waiter } from './tenant-queue.ts';

export interface FairPlacesParts {
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'immediate'>;
  /** Returns false while such work must wait although a place is free. Call `advance` when that changes. */
  readonly isAllowed?: (tenant: TenantId, priority: Priority) => boolean;
}

interface Account {
  readonly tenant: TenantId;
  readonly queue: TenantQueue;
  held: number;
}

/** The places that all tenants with a backlog share while another tenant is active. */
const BACKLOG_PLACES = 4;
/** A tenant counts as active for this long after it has asked for a place. */
const ACTIVE_MS = 1_000;
/** A tenant that has been alone for this long may exceed its share, which saves the cost of queueing. */
const ALONE_MS = 60_000;
const ACTIVE_TENANTS_MAX = 8;

export class FairPlaces {
  readonly #parts: FairPlacesParts;
  readonly #accounts = new Map<TenantId, Account>();
  /** The tenants with waiters, in the order in which they are served. */
  readonly #waiting = new Set<Account>();
  /** The tenants that want more places than a tenant can have beside others. */
  readonly #backlogged = new Set<Account>();
  /** When tenants without a backlog last asked for a place. */
  readonly #activeAtMs = new Map<TenantId, number>();
  #held = 0;
  #heldByBacklogged = 0;
  #queued = 0;
  #isAdvancing = false;

  constructor(parts: FairPlacesParts) {
    this.#parts = parts;
  }

  /** The number of waiters. */
  get queued(): number {
    return this.#queued;
  }

  /** How long the oldest waiter has waited. */
  get longestWaitMs(): number {
    const nowMs = this.#parts.clock.monotonicMs();
    return this.#waiting
      .values()
      .reduce((most, { queue }) => Math.max(most, nowMs - queue.oldestMs), 0);
  }

  queuedOf(tenant: TenantId): number {
    return this.#accounts.get(tenant)?.queue.size ?? 0;
  }

  /** Takes a place if the tenant can have one now, without overtaking its own waiters. */
  tryTake(tenant: TenantId, priority: Priority): boolean {
    const account = this.#accountOf(tenant);
    if (!this.#backlogged.has(account))
      keepNewest(this.#activeAtMs, tenant, this.#parts.clock.monotonicMs(), ACTIVE_TENANTS_MAX);
    // The last places go to the tenants that already wait for them.
    const isFree =
      LIMITS.concurrentRuns - this.#held > this.#waiting.size &&
      this.#hasRoom(account) &&
      this.#isAllowed(tenant, priority) &&
      !account.queue.has((each) => this.#isAllowed(tenant, each));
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
      this.#serve();
    });
  }

  /** A tenant that is served moves to the end of the set, where this loop meets it again. */
  #serve(): void {
    for (const account of this.#waiting) {
      if (this.#held >= LIMITS.concurrentRuns) return;
      if (!this.#hasRoom(account)) continue;
      const waiter = account.queue.take((each) => this.#isAllowed(account.tenant, each));
      if (!waiter) continue;
      this.#queued--;
      this.#waiting.delete(account);
      this.#update(account, 1);
      waiter();
    }
  }

  #isAllowed(tenant: TenantId, priority: Priority): boolean {
    return this.#parts.isAllowed?.(tenant, priority) ?? true;
  }

  /** A tenant holds no more places than it leaves free. */
  #hasRoom(account: Account): boolean {
    if (account.held >= LIMITS.concurrentRuns - this.#held) return false;
    const share = this.#backlogged.has(account) ? this.#backlogShare(account) : LIMITS.busyRuns;
    if (account.held < share) return true;
    // Once work is queued, small portions let backpressure take effect in time.
    return (
      this.#queued === 0 && this.#accounts.size === 1 && !this.#wasOtherActive(account, ALONE_MS)
    );
  }

  /** A tenant with a backlog gets at least as many places as the others hold on average. */
  #backlogShare(account: Account): number {
    const others = Math.max(1, this.#accounts.size - this.#backlogged.size);
    const average = (this.#held - this.#heldByBacklogged) / others;
    const shared = this.#wasOtherActive(account, ACTIVE_MS) ? BACKLOG_PLACES : LIMITS.busyRuns;
    return Math.max(shared / this.#backlogged.size, average);
  }

  #wasOtherActive({ tenant }: Account, withinMs: number): boolean {
    const sinceMs = this.#parts.clock.monotonicMs() - withinMs;
    return this.#activeAtMs.entries().some(([other, atMs]) => other !== tenant && atMs > sinceMs);
  }

  #accountOf(tenant: TenantId): Account {
    const account = this.#accounts.get(tenant) ?? { tenant, queue: new TenantQueue(), held: 0 };
    this.#accounts.set(tenant, account);
    return account;
  }

  /** Adds to the places that a tenant holds, and brings the totals and sets up to date. */
  #update(account: Account, places: number): void {
    if (this.#backlogged.delete(account)) this.#heldByBacklogged -= account.held;
    account.held += places;
    this.#held += places;
    const demand = account.held + account.queue.size;
    if (demand > LIMITS.busyRuns) {
      this.#backlogged.add(account);
      this.#heldByBacklogged += account.held;
      this.#activeAtMs.delete(account.tenant);
    }
    if (account.queue.size > 0) this.#waiting.add(account);
    else this.#waiting.delete(account);
    if (demand === 0) this.#accounts.delete(account.tenant);
  }
}

/**
 * Decides which runs of a node make progress. A run is *queued* until it gets an actor, and *active*
 * while it has one. An active run holds a *place* only while its code executes or its events are written.
 */
import {
  type Clock,
  LIMITS,
  type SkeinError,
  skeinError,
  type TenantId,
  type Timers,
} from '../../../contracts/index.ts';
import { DelayLimit } from './delay-limit.ts';
import { FairPlaces, type FairPlacesParts, type TenantBacklog } from './fair-places.ts';
import { PoolPressure, type PoolPressureParts } from './pool-pressure.ts';
import { RunMemory } from './run-memory.ts';
import { RunLease } from './run-resources.ts';
import type { Priority } from './tenant-queue.ts';

export interface RunSchedulerParts
  extends Pick<PoolPressureParts, 'waitingCalls'>,
    Pick<FairPlacesParts, 'weightOf'> {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Returns false while queued runs get no actor. Call `places.advance` when that changes. */
  readonly isOpen: () => boolean;
  /** Receives the duration of each wait for a place. */
  readonly onQueued?: ((queuedMs: number) => void) | undefined;
  /** Default: the limit of this thread's heap. */
  readonly heapBytes?: number | undefined;
}

/** Other processes delay the loop too. Fewer runs would share too few commits and sandbox calls, and so add to the load. */
export const LIMIT_MIN = 16;
/** While runs wait for a place, this many are accepted at once for each that advances. */
const INTAKE_RATIO = 1 / 16;
const INTAKE_RATIO_MAX = 1 / 2;
/** The ratio grows in proportion once a caller has waited for longer than this. */
const INTAKE_WAIT_MS = 1_000;

const SCHEDULED = '/scheduled';

/**
 * Returns the account under which a run takes its places. The scheduled runs of a tenant have their own, so that the
 * runs of its clients never queue behind them. The two accounts share the tenant's weight.
 */
export const accountOf = (tenant: TenantId, isScheduled = false): TenantId =>
  isScheduled ? (`${tenant}${SCHEDULED}` as TenantId) : tenant;

const tenantOf = (account: TenantId): TenantId =>
  account.endsWith(SCHEDULED) ? (account.slice(0, -SCHEDULED.length) as TenantId) : account;

export class RunScheduler {
  readonly #parts: RunSchedulerParts;
  readonly #pool: PoolPressure;
  readonly #memory: RunMemory;
  readonly #limit: DelayLimit;
  readonly places: FairPlaces;
  /** Paces the preparation and recording of new runs, which must not wait for runs that compute for long. */
  readonly intake: FairPlaces;

  constructor(parts: RunSchedulerParts) {
    const { clock, timers, waitingCalls, heapBytes, weightOf } = parts;
    this.#parts = parts;
    this.#memory = new RunMemory(heapBytes);
    this.#limit = new DelayLimit({
      clock,
      timers,
      min: LIMIT_MIN,
      initial: LIMITS.busyRuns,
      held: () => this.places.held,
      onRaised: () => {
        this.places.advance();
        this.intake.advance();
      },
    });
    this.intake = new FairPlaces({
      clock,
      timers,
      weightOf,
      limit: () => this.#intakeLimit,
    });
    this.places = new FairPlaces({
      clock,
      timers,
      weightOf: (account) => this.#weightOf(account),
      limit: () => this.#limit.value,
      onTaken: () => this.#limit.onTaken(),
      isAllowed: (account, priority) => this.#isAllowed(tenantOf(account), priority),
    });
    this.#pool = new PoolPressure({ timers, waitingCalls, onRelief: () => this.places.advance() });
  }

  /** The number of runs that wait for their turn. */
  get queued(): number {
    return this.places.queued + this.intake.queued;
  }

  get longestWaitMs(): number {
    return Math.round(Math.max(this.places.longestWaitMs, this.intake.longestWaitMs));
  }

  /** A tenant can have several entries, which add up. */
  backlogs(): readonly TenantBacklog[] {
    const all = [...this.places.backlogs(), ...this.intake.backlogs()];
    return all.map((each) => ({ ...each, tenant: tenantOf(each.tenant) }));
  }

  /** Returns OVERLOADED if the tenant has used its share of the queue, which is as much as it leaves free. */
  refusal(tenant: TenantId): SkeinError | undefined {
    const { places, intake } = this;
    const own =
      places.queuedOf(tenant) + places.queuedOf(accountOf(tenant, true)) + intake.queuedOf(tenant);
    if (own < LIMITS.queuedRuns - this.queued) return undefined;
    const reason = `tenant ${tenant} has ${own} queued runs, which is its share of the limit of ${LIMITS.queuedRuns} per node`;
    return skeinError('OVERLOADED', { reason });
  }

  /** Makes a new run active if it need not wait. It has no history to load, so it can pass a closed queue. */
  tryStart(account: TenantId): RunLease | undefined {
    const tenant = tenantOf(account);
    // The rest of a large burst is queued at once, where it holds up neither the skill pool nor a drain.
    if (this.intake.queuedOf(tenant) > 0 || this.places.isQueued(account, 'start'))
      return undefined;
    const mayPass = !this.#parts.isOpen() && this.#memory.hasRoom(tenant, 'start');
    return this.places.tryTake(account, mayPass ? 'continue' : 'start')
      ? this.activate(account)
      : undefined;
  }

  /** Makes a run active that has just been given a place. `expectedBytes` are reserved for its values. */
  activate(account: TenantId, expectedBytes = 0): RunLease {
    const { clock, onQueued } = this.#parts;
    return new RunLease(tenantOf(account), expectedBytes, {
      account,
      clock,
      places: this.places,
      memory: this.#memory,
      pool: this.#pool,
      onQueued,
    });
  }

  /**
   * Accepting a run takes a quarter of the CPU time of a short run, so unpaced callers would leave none for finishing.
   * While runs wait for a place, the callers therefore wait too. Their share grows with their wait, so none times out.
   */
  get #intakeLimit(): number {
    const { value } = this.#limit;
    if (!this.places.isExhausted) return Math.max(LIMITS.busyRuns, value);
    const urgency = Math.max(1, this.intake.longestWaitMs / INTAKE_WAIT_MS);
    return Math.ceil(value * Math.min(INTAKE_RATIO_MAX, INTAKE_RATIO * urgency));
  }

  #weightOf(account: TenantId): number {
    const tenant = tenantOf(account);
    const isShared = this.places.isActive(accountOf(tenant, account === tenant));
    return (this.#parts.weightOf?.(tenant) ?? 1) / (isShared ? 2 : 1);
  }

  #isAllowed(tenant: TenantId, priority: Priority): boolean {
    if (priority === 'continue') return true;
    if (!this.#parts.isOpen() || !this.#memory.hasRoom(tenant, priority)) return false;
    return priority === 'wake' || !this.#pool.isHigh(tenant);
  }
}

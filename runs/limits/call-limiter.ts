/**
 * Decides when the calls of this node may reach a tool or a host. A call keeps its position while its run is
 * suspended. See docs/internals/workflows.md#limits-of-calls.
 */
import {
  type CallLimits,
  type CallOutcome,
  DEFAULT_TENANT,
  type KeyValue,
  limitsIn,
  type Result,
  type RunId,
  type TimerHandle,
  type WaitReason,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import {
  type Dependency,
  digestOf,
  HOST_PREFIX,
  idOf,
  keysOf,
  type LimitedCall,
} from './dependency.ts';
import { DependencyQueue, holdReasonOf, NO_GRANT, type QueuedCall } from './dependency-queue.ts';
import { Holds } from './holds.ts';
import type { Grant } from './permit-client.ts';
import type { PermitAnswer, PermitReport } from './permit-messages.ts';

/** The dependencies of `CallLimiter`. */
export interface CallLimiterParts {
  readonly system: Pick<ActorSystem, 'node' | 'clock' | 'timers' | 'random'>;
  readonly values: KeyValue;
  /** The limits of hosts, as the operator has configured them. */
  readonly hosts?: Readonly<Record<string, CallLimits>> | undefined;
  /** Sends a report to the counter of a dependency. Fails if that cannot be reached. */
  readonly report: (dependency: Dependency, report: PermitReport) => Promise<Result<PermitAnswer>>;
  /** Resumes a suspended run. Returns false if it is paused, has finished or has moved. */
  readonly wake: (runId: RunId) => Promise<boolean>;
  /** Has the other nodes read the holds of an owner again. */
  readonly announce: (owner: string) => void;
  readonly stopping: AbortSignal;
}

/** What a run records of a permit, so that its next incarnation can count the call again, on any node. */
export interface PermitRecord {
  readonly owner: string;
  readonly holder: string;
  readonly busyKey: string;
}

/** The right to make one call. Each function may be called more than once. */
export interface Permit {
  /** Set if the call counts against a concurrency limit. */
  readonly record?: PermitRecord | undefined;
  /** Whether the call counts against a rate limit, whose period begins with `start`. */
  readonly awaitsStart: boolean;
  /** Notes that the call has certainly started. */
  readonly start: () => void;
  readonly report: (outcome: CallOutcome | undefined) => void;
  /** With `afterMs`, a call that may still be executing counts for that much longer. */
  readonly release: (afterMs?: number) => void;
}

interface Waiter extends QueuedCall, Pick<LimitedCall, 'id' | 'runId' | 'keepsPermit'> {
  queue: DependencyQueue<Waiter>;
  /** The limits under which its keys were computed. */
  readonly keyPaths: string;
  /** Undefined while the run is suspended. */
  onChange: (() => void) | undefined;
  reserved?: { readonly grant: Grant; expiry: TimerHandle } | undefined;
}

/** How long a permit is reserved for a run that is being resumed. */
const RESERVED_MS = 15_000;
/** The longest `Retry-After` that is honoured. */
export const RETRY_AFTER_MS_MAX = 600_000;
const HOLDER_BYTES = 9;

const keyPathsOf = ({ limits }: Dependency): string =>
  JSON.stringify([limits?.concurrency, limits?.rateLimit].map((each) => each && (each.key ?? '')));

/** Applies the limits, holds and breakers of tools and hosts to the calls of one node. */
export class CallLimiter {
  readonly holds: Holds;
  readonly #parts: CallLimiterParts;
  readonly #queues = new Map<string, DependencyQueue<Waiter>>();
  readonly #waiters = new Map<string, Waiter>();
  readonly #byRun = new Map<RunId, Set<Waiter>>();
  /** The permits whose release is postponed, by call. */
  readonly #lingering = new Map<string, Grant>();
  #holderId: string | undefined;

  constructor(parts: CallLimiterParts) {
    const { values, system } = parts;
    this.#parts = parts;
    this.holds = new Holds({
      values,
      clock: system.clock,
      timers: system.timers,
      onRead: (owner) => {
        for (const queue of this.queuesOf(owner)) queue.review();
      },
    });
  }

  /** The number of calls that wait. */
  get size(): number {
    return this.#queues.values().reduce((sum, { calls }) => sum + calls.size, 0);
  }

  /** The tools and hosts whose calls a breaker holds on this node, each with the tenants that make those calls. */
  get failing(): readonly (Pick<Dependency, 'owner' | 'name'> & { callers: readonly string[] })[] {
    return [...this.#queues.values()]
      .filter(({ isFailing }) => isFailing)
      .map(({ dependency: { owner, name }, failingTenants: callers }) => ({
        owner,
        name: name.replace(HOST_PREFIX, ''),
        callers,
      }));
  }

  queuesOf(owner: string): readonly DependencyQueue<Waiter>[] {
    return [...this.#queues.values()].filter(({ dependency }) => dependency.owner === owner);
  }

  hostDependency(host: string): Dependency {
    const limits = limitsIn(this.#parts.hosts?.[host] ?? {});
    return { owner: DEFAULT_TENANT, name: HOST_PREFIX + host, limits };
  }

  /** Returns whether a call has been given a permit that it has not taken yet. */
  isReserved(id: string): boolean {
    return this.#waiters.get(id)?.reserved !== undefined;
  }

  /** Returns whether calls of this node have lately waited for a dependency, or counted against its limits. */
  isInUse(dependency: Dependency): boolean {
    return this.#queues.has(idOf(dependency));
  }

  /** Applies changed limits to the calls that wait. */
  declare(dependency: Dependency): void {
    const queue = this.#queues.get(idOf(dependency));
    if (!queue) return;
    const hasNewKeys = keyPathsOf(queue.dependency) !== keyPathsOf(dependency);
    queue.declare(dependency);
    // Only its run has the input of a call, from which the new keys are computed.
    if (hasNewKeys) for (const waiter of queue.calls) if (!waiter.onChange) void this.#wake(waiter);
  }

  /**
   * Returns why a call must wait, and queues it. `onChange` is called when the answer may be different. If
   * there is no reason, `take` returns the call's permit.
   */
  check(call: LimitedCall, onChange: () => void): WaitReason | undefined {
    const { dependency } = call;
    const known = this.#waiters.get(call.id);
    if (!known && this.#isFree(call)) return undefined;
    const queue = this.#queueOf(dependency);
    queue.declare(dependency);
    const isCurrent =
      known &&
      idOf(known.queue.dependency) === idOf(dependency) &&
      known.keyPaths === keyPathsOf(dependency);
    if (known && isCurrent) known.queue = queue;
    const isKept = isCurrent && !(known.reserved && queue.obstacleOf(known));
    if (known && !isKept) this.withdraw(call.id);
    const waiter = known && isKept ? known : this.#enqueue(call, queue, !known);
    waiter.onChange = onChange;
    return waiter.reserved ? undefined : queue.reasonOf(waiter);
  }

  /** Returns the permit of a call for which `check` has just returned no reason. */
  take(call: LimitedCall): Permit {
    const waiter = this.#waiters.get(call.id);
    const grant = waiter?.reserved?.grant ?? NO_GRANT;
    if (waiter) this.#remove(waiter);
    return this.#permitOf(call, grant, waiter?.probes);
  }

  /** Counts a call that an earlier incarnation of its run has sent. */
  occupy(call: LimitedCall, { holder, busyKey }: PermitRecord): Permit {
    const lingering = this.#lingering.get(call.id);
    const { client } = this.#queueOf(call.dependency);
    const grant = client.occupy(busyKey, lingering ? undefined : holder);
    lingering?.release();
    return this.#permitOf(call, grant, undefined);
  }

  /** Returns why a call waits here, if it does. */
  reasonOf(id: string): WaitReason | undefined {
    const waiter = this.#waiters.get(id);
    return waiter && !waiter.reserved ? waiter.queue.reasonOf(waiter) : undefined;
  }

  /** From now on, the run is woken when one of its calls gets a permit. */
  suspend(runId: RunId): void {
    for (const waiter of this.#byRun.get(runId) ?? []) {
      waiter.onChange = undefined;
      if (waiter.reserved && !waiter.keepsPermit?.()) void this.#wake(waiter);
    }
  }

  withdraw(id: string): void {
    const waiter = this.#waiters.get(id);
    if (!waiter) return;
    this.#remove(waiter);
    waiter.reserved?.grant.release();
  }

  withdrawRun(runId: RunId): void {
    for (const { id } of this.#byRun.get(runId) ?? []) this.withdraw(id);
  }

  get #holder(): string {
    this.#holderId ??= Buffer.from(this.#parts.system.random.bytes(HOLDER_BYTES)).toString('hex');
    return this.#holderId;
  }

  #isFree({ dependency, tenant, wasHeldAsFailing }: LimitedCall): boolean {
    if (dependency.limits || wasHeldAsFailing || holdReasonOf(this.holds, dependency)) return false;
    return this.#queues.get(idOf(dependency))?.isClearFor(tenant) ?? true;
  }

  #queueOf(dependency: Dependency): DependencyQueue<Waiter> {
    const { system, stopping } = this.#parts;
    const id = idOf(dependency);
    const known = this.#queues.get(id);
    if (known) return known;
    const queue = new DependencyQueue<Waiter>(dependency, {
      holder: this.#holder,
      node: system.node,
      clock: system.clock,
      timers: system.timers,
      stopping,
      holds: this.holds,
      report: (report) => this.#parts.report(dependency, report),
      onGrant: (waiter, grant) => this.#reserve(waiter, grant),
      onChange: (waiter) => waiter.onChange?.(),
      onIdle: () => this.#queues.delete(id),
    });
    this.#queues.set(id, queue);
    if (!this.holds.isLoaded(dependency.owner)) void this.holds.load(dependency.owner);
    return queue;
  }

  #enqueue(call: LimitedCall, queue: DependencyQueue<Waiter>, isNew: boolean): Waiter {
    const { id, runId, tenant, attempt, keepsPermit, overdueAtMs = Infinity } = call;
    const waiter: Waiter = {
      id,
      runId,
      runStartMs: call.runStartMs ?? this.#parts.system.clock.wallMs(),
      tenant,
      attempt,
      overdueAtMs,
      ...(keepsPermit && { keepsPermit }),
      ...keysOf(call),
      input: digestOf(call.input),
      keyPaths: keyPathsOf(call.dependency),
      queue,
      // The caller reads the answer itself if the call is granted at once.
      onChange: () => undefined,
    };
    this.#waiters.set(id, waiter);
    if (runId) this.#byRun.set(runId, (this.#byRun.get(runId) ?? new Set()).add(waiter));
    queue.add(waiter, isNew && call.wasHeldAsFailing);
    return waiter;
  }

  #remove(waiter: Waiter): void {
    const { id, runId, queue, reserved } = waiter;
    reserved?.expiry.cancel();
    queue.delete(waiter);
    this.#waiters.delete(id);
    const ofRun = runId && this.#byRun.get(runId);
    if (runId && ofRun?.delete(waiter) && ofRun.size === 0) this.#byRun.delete(runId);
  }

  #reserve(waiter: Waiter, grant: Grant): void {
    const { timers } = this.#parts.system;
    const expire = (): void => {
      if (waiter.reserved && waiter.keepsPermit?.())
        waiter.reserved.expiry = timers.after(RESERVED_MS, expire);
      else this.withdraw(waiter.id);
    };
    waiter.reserved = { grant, expiry: timers.after(RESERVED_MS, expire) };
    if (waiter.onChange) waiter.onChange();
    else void this.#wake(waiter);
  }

  async #wake(waiter: Waiter): Promise<void> {
    const isWoken = waiter.runId !== undefined && (await this.#parts.wake(waiter.runId));
    if (!isWoken && !waiter.onChange && this.#waiters.get(waiter.id) === waiter)
      this.withdraw(waiter.id);
  }

  #permitOf(call: LimitedCall, grant: Grant, probed: Waiter['probes']): Permit {
    const { busyKey } = grant;
    const { owner } = call.dependency;
    let isReleased = false;
    probed?.countProbe(1);
    return {
      record: busyKey === undefined ? undefined : { owner, holder: this.#holder, busyKey },
      awaitsStart: grant.awaitsStart,
      start: grant.start,
      report: (outcome) => outcome && this.#learn(call, outcome),
      release: (afterMs = 0) => {
        if (isReleased) return;
        isReleased = true;
        probed?.countProbe(-1);
        if (afterMs > 0 && busyKey !== undefined) this.#linger(call.id, grant, afterMs);
        else grant.release();
      },
    };
  }

  #linger(id: string, grant: Grant, forMs: number): void {
    this.#lingering.set(id, grant);
    this.#parts.system.timers.after(forMs, () => {
      if (this.#lingering.get(id) === grant) this.#lingering.delete(id);
      grant.release();
    });
  }

  #learn(call: LimitedCall, outcome: CallOutcome): void {
    const { dependency, tenant, id, input, isNeverRetried } = call;
    if (outcome.kind === 'failed' && isNeverRetried) return;
    if (outcome.kind === 'retryAfter') void this.#delay(dependency, outcome.delayMs);
    else if (outcome.kind === 'failed') this.#queueOf(dependency).fail(tenant, id, digestOf(input));
    else if (this.#queues.size > 0) this.#queues.get(idOf(dependency))?.succeed(tenant);
  }

  async #delay(dependency: Dependency, delayMs: number): Promise<void> {
    const { system, announce } = this.#parts;
    const retryAtMs = Math.ceil(system.clock.wallMs() + Math.min(delayMs, RETRY_AFTER_MS_MAX));
    if (!this.holds.delay(dependency, retryAtMs)) return;
    this.#queueOf(dependency).review();
    if ((await this.holds.storeDelay(dependency)).ok) announce(dependency.owner);
  }
}

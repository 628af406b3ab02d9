/**
 * The calls of one node that wait for one dependency. A call passes its holds, then its tenant's breaker, and
 * then its limits, which the counter of the cluster decides.
 */
import type { TimerHandle, WaitReason } from '../../contracts/index.ts';
import { Breaker, PROBE_MS } from './breaker.ts';
import type { Dependency } from './dependency.ts';
import type { Holds } from './holds.ts';
import { type Grant, PermitClient, type PermitClientParts } from './permit-client.ts';
import type { Queued } from './permit-lines.ts';

export interface QueuedCall extends Queued {
  readonly attempt: number;
  /** A digest of its input. */
  readonly input: string;
  /** See `LimitedCall.overdueAtMs`. */
  readonly overdueAtMs: number;
  /** Set once that time has passed. */
  isOverdue?: boolean;
  /** Set if the call may pass this open breaker. */
  probes?: Breaker | undefined;
}

export interface DependencyQueueParts<Call>
  extends Omit<PermitClientParts<Call>, 'dependency' | 'onRefusal'> {
  readonly holds: Pick<Holds, 'of' | 'load'>;
  /** Called for a call that may now wait for another reason. */
  readonly onChange: (call: Call) => void;
  /** Called when the queue has nothing left to remember. */
  readonly onIdle: () => void;
}

type HoldReason = Extract<WaitReason, 'checking' | 'paused' | 'retryAfter'>;

const nothing = (): void => undefined;
/** What a call of a dependency without limits holds. */
export const NO_GRANT: Grant = { awaitsStart: false, start: nothing, release: nothing };

export function holdReasonOf(
  holds: Pick<Holds, 'of'>,
  dependency: Dependency,
): HoldReason | undefined {
  const hold = holds.of(dependency);
  if (!hold) return 'checking';
  return hold.paused ? 'paused' : hold.retryAtMs === undefined ? undefined : 'retryAfter';
}

export class DependencyQueue<Call extends QueuedCall> {
  dependency: Dependency;
  readonly client: PermitClient<Call>;
  readonly #parts: DependencyQueueParts<Call>;
  /** In the order of arrival. */
  readonly #calls = new Set<Call>();
  readonly #breakers = new Map<string, Breaker>();
  /** The hold under which the calls were last placed. */
  #hold: HoldReason | undefined;
  #timer: TimerHandle | undefined;

  constructor(dependency: Dependency, parts: DependencyQueueParts<Call>) {
    this.dependency = dependency;
    this.#parts = parts;
    this.client = new PermitClient({
      holder: parts.holder,
      node: parts.node,
      clock: parts.clock,
      timers: parts.timers,
      stopping: parts.stopping,
      report: parts.report,
      dependency: () => this.dependency,
      onGrant: (call, grant) => this.#grant(call, grant),
      onRefusal: (calls) => {
        for (const call of calls) parts.onChange(call);
      },
    });
    this.#hold = holdReasonOf(parts.holds, dependency);
    this.#schedule();
  }

  get calls(): ReadonlySet<Call> {
    return this.#calls;
  }

  /** Whether the calls of some tenant are held because they keep failing. */
  get isFailing(): boolean {
    return this.#breakers.values().some(({ isOpen }) => isOpen);
  }

  /** The tenants whose breakers are open, the one with the most waiting calls first. */
  get failingTenants(): readonly string[] {
    const calls = Map.groupBy(this.#calls, ({ tenant }) => tenant);
    const countOf = (tenant: string): number => calls.get(tenant)?.length ?? 0;
    return [...this.#breakers]
      .flatMap(([tenant, { isOpen }]) => (isOpen ? tenant : []))
      .sort((a, b) => countOf(b) - countOf(a));
  }

  /** Takes the latest declaration of the limits. */
  declare(dependency: Dependency): void {
    const before = this.dependency.limits;
    this.dependency = dependency;
    if (before === dependency.limits) return;
    if (JSON.stringify(before) === JSON.stringify(dependency.limits)) return;
    this.#placeAll();
    if (this.#calls.size > 0 && dependency.limits) this.client.reportSoon();
  }

  /** Returns what keeps a call from starting, apart from the limits. */
  obstacleOf({ tenant, input, probes, isOverdue }: Call): WaitReason | undefined {
    const isHeld = !probes && !isOverdue && this.#breakers.get(tenant)?.holds(input);
    return holdReasonOf(this.#parts.holds, this.dependency) ?? (isHeld ? 'failing' : undefined);
  }

  /** Returns whether a call of this tenant could start without being queued. */
  isClearFor(tenant: string): boolean {
    return !this.#hold && !this.#breakers.get(tenant)?.isOpen;
  }

  reasonOf(call: Call): WaitReason {
    return this.obstacleOf(call) ?? this.client.reasonOf(call) ?? 'checking';
  }

  add(call: Call, wasHeldAsFailing = false): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (wasHeldAsFailing && this.#breakerOf(call.tenant).restore(call.input, nowMs))
      this.#placeAll();
    this.review();
    call.isOverdue = call.overdueAtMs <= this.#parts.clock.wallMs();
    this.#calls.add(call);
    this.#place(call);
  }

  delete(call: Call): void {
    this.#calls.delete(call);
    this.client.delete(call);
  }

  fail(tenant: string, call: string, input: string): void {
    if (this.#breakerOf(tenant).fail(call, input, this.#parts.clock.monotonicMs()))
      this.#placeAll();
  }

  succeed(tenant: string): void {
    const wasOpen = this.#breakers.get(tenant)?.isOpen;
    this.#breakers.delete(tenant);
    if (wasOpen) this.#placeAll();
  }

  /** Follows a change of the holds. */
  review(): void {
    const hold = holdReasonOf(this.#parts.holds, this.dependency);
    if (hold === this.#hold) return;
    this.#hold = hold;
    this.#placeAll();
    this.#schedule();
  }

  #breakerOf(tenant: string): Breaker {
    return this.#breakers.getOrInsertComputed(
      tenant,
      () => new Breaker(this.#parts.clock.monotonicMs()),
    );
  }

  #place(call: Call): void {
    if (this.obstacleOf(call)) this.client.delete(call);
    else if (this.dependency.limits) this.client.add(call);
    else this.#grant(call, NO_GRANT);
  }

  #placeAll(): void {
    for (const call of this.#calls) {
      this.#place(call);
      if (this.#calls.has(call)) this.#parts.onChange(call);
    }
  }

  #grant(call: Call, grant: Grant): void {
    this.delete(call);
    this.#parts.onGrant(call, grant);
  }

  #schedule(): void {
    const { clock, timers, holds, stopping } = this.#parts;
    const { retryAtMs = Infinity } = holds.of(this.dependency) ?? {};
    const delayMs = Math.min(PROBE_MS, Math.max(1, Math.ceil(retryAtMs - clock.wallMs())));
    this.#timer?.cancel();
    if (!stopping.aborted) this.#timer = timers.after(delayMs, () => this.#tick());
  }

  #tick(): void {
    const { holds, onIdle } = this.#parts;
    if (this.#hold === 'checking') void holds.load(this.dependency.owner);
    this.review();
    if (this.isFailing) this.#releaseOverdue();
    if (this.#breakers.size > 0) this.#probe();
    if (this.#calls.size + this.#breakers.size > 0 || !this.client.isIdle) return this.#schedule();
    this.#timer?.cancel();
    onIdle();
  }

  #releaseOverdue(): void {
    const nowMs = this.#parts.clock.wallMs();
    for (const call of this.#calls) {
      if (call.isOverdue || nowMs < call.overdueAtMs) continue;
      call.isOverdue = true;
      this.#place(call);
      if (this.#calls.has(call)) this.#parts.onChange(call);
    }
  }

  #probe(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const byTenant = Map.groupBy(this.isFailing ? this.#calls : [], ({ tenant }) => tenant);
    for (const [tenant, breaker] of this.#breakers) {
      const calls = breaker.isOpen ? (byTenant.get(tenant) ?? []) : [];
      if (calls.length === 0 && breaker.isOutdated(nowMs)) this.#breakers.delete(tenant);
      if (calls.length === 0) continue;
      // A probe may itself wait for a limit, and further ones with its key would pile up behind it.
      const waiting = calls.filter(({ probes }) => probes === breaker);
      const probe = breaker.chooseProbe(
        calls.filter(
          (call) =>
            this.obstacleOf(call) === 'failing' &&
            waiting.every((earlier) => this.#mayOvertake(call, earlier)),
        ),
        nowMs,
      );
      if (!probe) continue;
      probe.probes = breaker;
      this.#place(probe);
    }
  }

  /** Returns whether an earlier call waits for a key of a limit that this call does not have. */
  #mayOvertake(call: Call, earlier: Call): boolean {
    const reason = this.client.reasonOf(earlier);
    if (reason === 'concurrency') return call.busyKey !== earlier.busyKey;
    return reason === 'rateLimit' && call.rateKey !== earlier.rateKey;
  }
}

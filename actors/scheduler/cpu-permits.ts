/**
 * Bounds what computes at once. A call cannot be preempted, so one that outlasts its permit is left to
 * the operating system, at a low priority. It then holds back only the calls of its own tenant, and
 * parallel calls of other programs.
 */
import { isSandboxed, type Situation, type Slot, type Tenant, type Workload } from './model.ts';

/** A short call spends most of its time between threads, so one permit would leave a core idle. */
const PERMITS_PER_CORE = 4;
const PERMIT_MS = 100;
/** Tenants that have used less CPU time than this are equal, so that newcomers cannot starve them. */
const NEGLIGIBLE_MS = 5;

interface Computing {
  short: number;
  long: number;
  /** How long the calls have computed so far. */
  elapsedMs: number;
}

const NOTHING: Readonly<Computing> = { short: 0, long: 0, elapsedMs: 0 };

export const isInLongCall = ({ computesSinceMs }: Slot, nowMs: number): boolean =>
  computesSinceMs !== undefined && nowMs - computesSinceMs >= PERMIT_MS;

/** The permits that are in use in one situation. */
export class CpuPermits {
  readonly total: Computing = { ...NOTHING };
  readonly #situation: Situation;
  readonly #tenants = new Map<Tenant, Computing>();
  readonly #programs = new Set<string>();

  constructor(situation: Situation) {
    this.#situation = situation;
    for (const slot of situation.slots) {
      const { workload, computesSinceMs } = slot;
      // The node cannot see whether an unsandboxed call computes or waits.
      if (computesSinceMs === undefined || !isSandboxed(workload)) continue;
      const own = this.#tenants.get(workload.tenant) ?? { ...NOTHING };
      const length = isInLongCall(slot, situation.nowMs) ? 'long' : 'short';
      this.total[length]++;
      own[length]++;
      own.elapsedMs += situation.nowMs - computesSinceMs;
      this.#tenants.set(workload.tenant, own);
      this.#programs.add(workload.program);
    }
  }

  /** Whether another host of the workload may compute now. */
  isFreeFor(workload: Workload): boolean {
    if (!isSandboxed(workload)) return true;
    const { capacity, isContended } = this.#situation;
    const permits = PERMITS_PER_CORE * capacity.cores;
    const own = this.#tenants.get(workload.tenant) ?? NOTHING;
    if (this.total.short >= permits) return false;
    if (isContended && (own.short >= permits / 2 || this.#isOutweighed(workload.tenant)))
      return false;
    // A tenant's other programs get past one that is stuck in all the hosts that it may use.
    if (!this.#programs.has(workload.program)) return own.long < 2 * permits;
    return this.total.long < permits && !(isContended && own.long >= capacity.cores);
  }

  /** Returns the tenant's recent CPU time, divided by its weight. The tenant with the least is served first. */
  usageOf(tenant: Tenant): number {
    const { elapsedMs } = this.#tenants.get(tenant) ?? NOTHING;
    const usedMs = tenant.cpuMs.at(this.#situation.nowMs) + elapsedMs;
    return Math.max(NEGLIGIBLE_MS, usedMs / this.#weightOf(tenant));
  }

  /**
   * Whether heavier tenants that are below their share keep every core busy. The operating system divides the CPU
   * equally among hosts, so a weight takes effect only if the lighter tenant then waits, although a permit is free.
   */
  #isOutweighed(tenant: Tenant): boolean {
    const weight = this.#weightOf(tenant);
    let computing = 0;
    for (const [other, { short, long }] of this.#tenants)
      if (this.#weightOf(other) > weight && this.usageOf(other) < this.usageOf(tenant))
        computing += short + long;
    return computing >= this.#situation.capacity.cores;
  }

  #weightOf({ name }: Tenant): number {
    return this.#situation.weightOf?.(name) ?? 1;
  }
}

/** Puts the runs that a node accepts in the order that flow control follows. */
import type { Clock, TenantId } from '../../contracts/index.ts';
import type { RelatedDefinition } from '../engine/run/run-args.ts';
import { FLOW_LABEL } from '../workflow/definition.ts';

export class AcceptanceClock {
  readonly #clock: Clock;
  /** The times of each tenant's runs that are being prepared and recorded, in ascending order. */
  readonly #unrecorded = new Map<TenantId, Set<number>>();
  #latestUs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `record` with the time of acceptance. It must settle once the run is recorded or refused. */
  async accept<T>(tenant: TenantId, record: (acceptedAtMs: number) => Promise<T>): Promise<T> {
    const atMs = this.#nextMs();
    const times = (this.#unrecorded.get(tenant) ?? new Set<number>()).add(atMs);
    this.#unrecorded.set(tenant, times);
    try {
      return await record(atMs);
    } finally {
      times.delete(atMs);
      if (times.size === 0) this.#unrecorded.delete(tenant);
    }
  }

  /** Returns the time of a tenant's earliest run that no search can find yet, or Infinity. */
  earliestUnrecordedMs(tenant: TenantId): number {
    return this.#unrecorded.get(tenant)?.values().next().value ?? Infinity;
  }

  /** Returns the wall-clock time, but at least a microsecond more than the last one. */
  #nextMs(): number {
    this.#latestUs = Math.max(this.#latestUs + 1, Math.floor(this.#clock.wallMs() * 1_000));
    return this.#latestUs / 1_000;
  }
}

/** Adds the time of acceptance to a run that uses flow control. */
export const acceptedAt = <Run extends RelatedDefinition>(run: Run, acceptedAtMs: number): Run =>
  run.plan.labels?.[FLOW_LABEL] ? { ...run, acceptedAtMs } : run;

/** Decides whether a node has more active tenants than it can keep sandbox hosts for. This module is pure. */
import type { HostsStatus } from '../skill/pool-state.ts';

/** The rest of the budget is needed for what the calls in flight may allocate. */
const FULL_SHARE = 3 / 4;
/** The hosts of all tenants must fit this share, so that the pressure does not return at once. */
const RELIEVED_SHARE = 1 / 2;
/** A tenant counts as active for as long as an idle host stays resident. */
export const ACTIVE_MS = 600_000;

type Sample = Pick<HostsStatus, 'evictions' | 'memoryBytes' | 'budgetBytes' | 'resident'>;

export class MemoryPressure {
  #evictions = Infinity;
  #hostBytes = 0;
  #sampledMs = 0;
  #lastSignMs: number | undefined;

  get isOn(): boolean {
    return this.#lastSignMs !== undefined;
  }

  /**
   * Forwarding frees memory, so free memory does not show that it is no longer needed. The pressure
   * therefore lasts until this node could keep a host for each of its active `tenants`.
   */
  record(hosts: Sample, tenants: number, nowMs: number): void {
    const { evictions, memoryBytes, budgetBytes, resident } = hosts;
    if (resident > 0) this.#hostBytes = memoryBytes / resident;
    // An idle node takes no samples, so an eviction may be as old as the previous one.
    if (evictions > this.#evictions) this.#lastSignMs = this.#sampledMs;
    if (memoryBytes >= FULL_SHARE * budgetBytes) this.#lastSignMs = nowMs;
    const wouldFit = tenants * this.#hostBytes <= RELIEVED_SHARE * budgetBytes;
    this.#evictions = evictions;
    this.#sampledMs = nowMs;
    if (wouldFit && nowMs - (this.#lastSignMs ?? nowMs) >= ACTIVE_MS) this.#lastSignMs = undefined;
  }
}

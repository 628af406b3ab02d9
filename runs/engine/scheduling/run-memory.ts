/**
 * Bounds the memory of active runs. When it is short, runs wait in the queue, where they take none. No
 * run fails because of what others hold.
 */
import { getHeapStatistics } from 'node:v8';
import { type Json, LIMITS, type TenantId } from '../../../contracts/index.ts';
import { TenantTotals } from './tenant-totals.ts';

/** The shares of the thread's heap for the values of all runs, and for the outputs of one plan. */
const VALUES_RATIO = 1 / 4;
const PLAN_RATIO = 1 / 8;
/** The heap that each active run needs to be there. It uses less than half of that, besides its values. */
const HEAP_BYTES_PER_RUN = 128 * 1024;
/** A tenant may have this many active runs for each that it leaves free. New runs leave room for those that wake. */
const RUNS_PER_FREE = { start: 3, wake: 4 } as const;
/** A tenant can use this share of the memory for values even if others have taken all of it. */
const GUARANTEED_RATIO = 1 / 1_000;

export class RunMemory {
  readonly runs: TenantTotals = new TenantTotals();
  /** The memory that inputs, outputs and signals take. */
  readonly bytes: TenantTotals = new TenantTotals();
  readonly planBytesMax: number;
  readonly #bytesMax: number;
  readonly #runsMax: number;

  constructor(heapBytes: number = getHeapStatistics().heap_size_limit) {
    this.planBytesMax = Math.floor(heapBytes * PLAN_RATIO);
    this.#bytesMax = Math.floor(heapBytes * VALUES_RATIO);
    this.#runsMax = Math.min(LIMITS.activeRuns, Math.ceil(heapBytes / HEAP_BYTES_PER_RUN));
  }

  /** Returns whether another run of the tenant may become active. */
  hasRoom(tenant: TenantId, priority: keyof typeof RUNS_PER_FREE): boolean {
    const freeRuns = this.#runsMax - this.runs.all;
    const freeBytes = Math.max(this.#bytesMax - this.bytes.all, this.#bytesMax * GUARANTEED_RATIO);
    return (
      this.runs.of(tenant) < freeRuns * RUNS_PER_FREE[priority] && this.bytes.of(tenant) < freeBytes
    );
  }

  /** Returns whether a run that holds `bytes` must make room. A small run, or one that holds most, would gain nothing. */
  isCrowdedOut(bytes: number): boolean {
    const { all } = this.bytes;
    return all > this.#bytesMax && bytes >= this.#bytesMax / this.runs.all && bytes < all * (3 / 4);
  }
}

/** Estimates the heap size of a value in V8, which can be twenty times the size of its JSON. */
export function heapBytesOf(value: Json): number {
  let bytes = 0;
  const rest: Json[] = [value];
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    if (typeof next === 'string') bytes += 24 + 2 * next.length;
    else if (typeof next !== 'object' || next === null) bytes += 16;
    else {
      const parts = Object.values(next);
      bytes += 56 + 24 * parts.length;
      for (const part of parts) rest.push(part);
    }
  }
  return bytes;
}

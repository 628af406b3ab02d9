/** Decides when a workload that has a host gets another. */
import type { ThreadName } from '../../contracts/index.ts';
import type { CpuPermits } from './cpu-permits.ts';
import {
  firstCallOf,
  isSandboxed,
  isServing,
  type Queue,
  type Situation,
  type Slot,
} from './model.ts';

/** The approximate startup time of a sandbox host. */
const START_MS = 100;
/** The most hosts of one workload on a thread, unless the operator has set a cap or there are more cores. */
export const PARALLEL_HOSTS_PER_THREAD = 4;
const RECENT_MS = 1_000;
/** The first call on a thread also loads the policy engine, so it is not yet known to be slow. */
const FIRST_CALL_MS = 500;

/**
 * Returns those of `threads` on which another host would help the queue. A node with idle cores and a
 * single tenant spreads concurrent calls over its threads at once. Otherwise a call must have waited
 * for a ready host as long as another takes to start.
 */
export function threadsToScaleOn(
  queue: Queue,
  threads: readonly ThreadName[],
  situation: Situation,
  permits: CpuPermits,
): readonly ThreadName[] {
  const { workload } = queue;
  const { nowMs, capacity, isContended } = situation;
  if (workload.isLane || !permits.isFreeFor(workload)) return [];
  const own = [...workload.slots].filter(
    (slot) => isServing(slot) && threads.includes(slot.thread),
  );
  // A shared host that is crowded becomes the workload's own first.
  if (own.length === 0 || own.some(({ calls, sharing }) => calls.size === 0 || sharing)) return [];
  const without = threads.filter((thread) => !own.some((slot) => slot.thread === thread));
  const hasIdleCore = permits.total.short + permits.total.long < capacity.cores;
  if (without.length > 0 && hasIdleCore && !isContended) return without;

  const hostsMax = Math.max(capacity.cores, PARALLEL_HOSTS_PER_THREAD * threads.length);
  if (capacity.slotsPerThread === Infinity && own.length >= hostsMax) return [];
  const readySinceMs = Math.min(...own.map(({ sinceMs }) => sinceMs));
  const waitedMs = nowMs - Math.max(firstCallOf(queue).sinceMs, readySinceMs);
  if (waitedMs < START_MS || (isSandboxed(workload) && usesEveryCore(own, situation))) return [];
  return without.length > 0 && capacity.slotsPerThread === Infinity ? without : threads;
}

/**
 * Whether a host for each core keeps finishing calls that only compute. Another would then add no
 * throughput, and would cost memory and a JIT warm-up. A host that is stuck in a long call does not
 * count, so short calls still get past it.
 */
function usesEveryCore(slots: readonly Slot[], { nowMs, capacity }: Situation): boolean {
  const usedWithin = (ms: number): readonly Slot[] =>
    slots.filter(({ usedAtMs }) => usedAtMs > nowMs - ms);
  const computing = usedWithin(RECENT_MS).filter(({ wasCpuBound }) => wasCpuBound).length;
  const fresh = usedWithin(computing > 0 ? RECENT_MS : FIRST_CALL_MS).filter(
    ({ assigned, calls }) => assigned === calls.size,
  );
  return computing + fresh.length >= capacity.cores;
}

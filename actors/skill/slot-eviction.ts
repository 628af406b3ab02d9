/**
 * Chooses the slots that stop so that other skills can start. Starting a host costs as much as a
 * hundred short calls. When more skills are in use than there are slots, they therefore take turns
 * in time slices, and not call by call.
 */

import type { ThreadName } from '../../contracts/index.ts';
import type { ActorContext } from '../../kernel/index.ts';
import { inFlightIn, type PoolState, type Slot } from './pool-state.ts';

/** A slot that was used within this time is likely to be needed again. */
const IN_USE_MS = 2_000;
/** How long a skill may keep its only slot while others wait. It is several times a host's start. */
const SLICE_MS = 2_000;
/** The slice of a host that is rebuilding its state, which an eviction would discard unused. */
const REBUILD_SLICE_MS = 30_000;
/**
 * A slot that is idle for this long gives up the rest of its slice. It is about the cost of a start,
 * and covers the gap between a call and the next one that depends on it.
 */
const PAUSE_MS = 250;

/** The first queued call of a skill that has no slot and found no capacity for one. */
export interface SlotRequest {
  readonly threads: readonly ThreadName[];
  /** The call has waited too long to rely on a slot that still has calls to finish. */
  readonly isOverdue: boolean;
}

/** Frees at most one slot for each request. A slot that is already retiring counts as freed. */
export function evictFor(
  state: PoolState,
  requests: readonly SlotRequest[],
  ctx: ActorContext,
): void {
  if (requests.length === 0) return;
  const nowMs = ctx.clock.monotonicMs();
  const wanted = new Set(state.waiting.map(({ key }) => key));
  const retiring = [...state.slots].filter(({ isRetiring }) => isRetiring).sort(byInFlight);
  for (const { threads, isOverdue } of requests) {
    const at = retiring.findIndex(({ ref }) => threads.includes(ref.thread));
    const [awaited] = at < 0 ? [] : retiring.splice(at, 1);
    if (awaited && inFlightIn(awaited) === 0) continue;
    const staying = stayingOn(state, threads);
    const isSpare = (slot: Slot) => staying.some((one) => one !== slot && one.key === slot.key);
    const spare = staying.filter(isSpare);
    const evictable = staying.filter((slot) => isSpare(slot) || !isInSlice(slot, nowMs));
    const [idle] = evictable.filter((slot) => isIdle(slot) && !wanted.has(slot.key)).sort(byUse);
    // A spare slot goes before another skill's only one, unless that is out of use.
    const takesIdle = isOverdue || (!awaited && spare.length === 0);
    if (idle && (takesIdle || isUnused(idle, nowMs))) retire(idle, ctx);
    else if (!awaited) {
      // A busy slot is drained, because a skill that is called continuously never becomes idle.
      const [emptiest] = (spare.length > 0 ? spare : evictable).sort(byInFlight);
      if (emptiest) retire(emptiest, ctx);
    }
  }
}

/** Frees capacity for a skill that already has a slot. It gets only a slot that is out of use. */
export function evictUnused(
  state: PoolState,
  threads: readonly ThreadName[],
  ctx: ActorContext,
): void {
  const [unused] = stayingOn(state, threads)
    .filter((slot) => isIdle(slot) && isUnused(slot, ctx.clock.monotonicMs()))
    .filter((slot) => !state.waiting.some(({ key }) => key === slot.key))
    .sort(byUse);
  if (unused) retire(unused, ctx);
}

function isInSlice(slot: Slot, nowMs: number): boolean {
  const isActive = inFlightIn(slot) > 0 || nowMs - slot.usedAtMs < PAUSE_MS;
  return isActive && nowMs - slot.readyAtMs < (slot.isRebuilding ? REBUILD_SLICE_MS : SLICE_MS);
}

const stayingOn = ({ slots }: PoolState, threads: readonly ThreadName[]): Slot[] =>
  [...slots].filter(
    ({ isOpening, isRetiring, ref }) => !isOpening && !isRetiring && threads.includes(ref.thread),
  );

const isIdle = (slot: Slot): boolean => !slot.isBusy && inFlightIn(slot) === 0;
const isUnused = ({ usedAtMs }: Slot, nowMs: number): boolean => nowMs - usedAtMs >= IN_USE_MS;
const byUse = (a: Slot, b: Slot): number => a.usedAtMs - b.usedAtMs;
const byInFlight = (a: Slot, b: Slot): number => inFlightIn(a) - inFlightIn(b);

/** A slot with calls in flight stops after the last of them. */
function retire(slot: Slot, ctx: ActorContext): void {
  slot.isBusy = slot.isRetiring = true;
  if (inFlightIn(slot) === 0) ctx.stop(slot.ref);
}

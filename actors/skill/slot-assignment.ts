/** Assigns queued calls to slots, and opens slots as demand changes. */

import { describeExit, type ExitReason, LIMITS, type ThreadName } from '../../contracts/index.ts';
import { moduleBeside } from '../../host/index.ts';
import type { ActorContext } from '../../kernel/index.ts';
import { BATCH_CALLS, CALL_DEADLINE_PASSED } from '../../sandbox/index.ts';
import { failedWith, type Invocation } from '../execution.ts';
import {
  GRACE_MS,
  inFlightIn,
  keyOf,
  MOVES_MAX,
  type PoolState,
  type QueuedCall,
  type Slot,
  subjectOf,
  unavailable,
} from './pool-state.ts';
import { QuickCalls } from './quick-calls.ts';
import { evictFor, evictUnused, type SlotRequest } from './slot-eviction.ts';

/** The skill actor's module, which each worker thread loads for itself. */
export const SKILL_ACTOR = { url: moduleBeside(import.meta.url, 'skill-actor') };
/** The approximate startup time of a sandbox host. */
const START_MS = 100;
/**
 * How long a skill without a slot waits for another skill's slot before it gets an overflow slot.
 */
const STARVATION_MS = 1_000;
/** The first call on a thread also loads the policy engine, so it is not yet known to be slow. */
const FIRST_CALL_MS = 500;
const RECHECK_MS = 250;

interface Placement {
  /** The threads on which the call may run. */
  readonly threads: readonly ThreadName[];
  /** The skills that have queued calls and no slot, each with its request once it has made one. */
  readonly unplaced: Map<string, SlotRequest | undefined>;
  readonly ctx: ActorContext;
}

/**
 * Starts every queued call that can start. The tenant with the fewest busy slots goes first, then
 * arrival order, so a tenant that floods the queue waits behind the others. A call that finds no
 * slot does not block later calls.
 */
export function assign(state: PoolState, ctx: ActorContext): void {
  if (state.waiting.length === 0) return;
  rejectExpired(state, ctx.clock.monotonicMs());
  const busy = new Map<string, number>();
  for (const { tenant, isBusy } of state.slots)
    if (isBusy) busy.set(tenant, (busy.get(tenant) ?? 0) + 1);
  const busySlotsOf = ({ invocation }: QueuedCall): number => busy.get(invocation.tenant) ?? 0;
  const started = new Set<QueuedCall>();
  /**
   * Skills that cannot get a slot in this pass. Skipping them matters when thousands of calls are
   * queued for one skill.
   */
  const blocked = new Set<string>();
  /** Skills with a call that found no slot. It would never find one if later calls kept their slots busy. */
  const overtaken = new Set<string>();
  const unplaced: Placement['unplaced'] = new Map();
  for (const { key } of state.waiting) unplaced.set(key, undefined);
  for (const { key } of state.slots) unplaced.delete(key);
  for (const each of state.waiting.toSorted((a, b) => busySlotsOf(a) - busySlotsOf(b))) {
    const { invocation, key, start } = each;
    if (blocked.has(key) && !invocation.avoidThreads) continue;
    const threads = threadsFor(invocation, ctx);
    const isFit = (one: Slot): boolean => one.key === key && threads.includes(one.ref.thread);
    const mayOffer = each.isBatchable && !overtaken.has(key);
    const takesOffer = (one: Slot): boolean => mayOffer && takesBatches(one);
    const free = [...state.slots].filter(
      (one) => isFit(one) && (takesOffer(one) || (!one.isBusy && !isFull(one))),
    );
    const [slot] = free.sort((a, b) => inFlightIn(a) - inFlightIn(b));
    const isOpened =
      (!slot || inFlightIn(slot) > 0) && openAnother(state, each, { threads, unplaced, ctx });
    if (!slot) {
      askForCapacity(state, isFit, ctx);
      overtaken.add(key);
      if (!isOpened && !invocation.avoidThreads) blocked.add(key);
      continue;
    }
    const isOffered = takesOffer(slot);
    slot.isBusy = true;
    // The first call of a lane only discovers that the new host lacks its state.
    slot.isRebuilding =
      invocation.lane !== undefined && (slot.assigned === 0 || invocation.rebuildsLane === true);
    slot.assigned++;
    started.add(each);
    start(slot, isOffered);
  }
  if (started.size > 0) state.waiting = state.waiting.filter((each) => !started.has(each));
  const requests = [...unplaced.values()].filter((request) => request !== undefined);
  evictFor(state, requests, ctx);
}

/**
 * After repeated start failures, the oldest queued call fails. The next call starts counting from
 * zero.
 */
export function countFailedStart(state: PoolState, { key }: Slot, why: ExitReason): void {
  const first = state.waiting.find((each) => each.key === key);
  if (!first || ++first.failedStarts <= MOVES_MAX) return;
  state.waiting = state.waiting.filter((each) => each !== first);
  first.refuse(
    unavailable(first.invocation, `the skill actor failed to start: ${describeExit(why)}`),
  );
}

/**
 * Gives a new time slice to a draining slot in which a call waits for an actor, once a turn has waited
 * long for that slot. The call may be waiting for that very turn, and the slot would then never drain.
 */
export function keepForAsks(state: PoolState, slot: Slot, { clock }: ActorContext): void {
  if (!slot.isRetiring || inFlightIn(slot) === 0) return;
  const nowMs = clock.monotonicMs();
  const isStarved = ({ key, invocation, sinceMs }: QueuedCall): boolean =>
    key === slot.key && invocation.entry?.kind === 'actor' && nowMs - sinceMs >= STARVATION_MS;
  if (!state.waiting.some(isStarved)) return;
  slot.isRetiring = false;
  slot.readyAtMs = nowMs;
}

/** A slot holds one batch that is executing and one that is forming. */
const takesBatches = (slot: Slot): boolean =>
  slot.quickCalls.allowBatches && !slot.isRetiring && inFlightIn(slot) < 2 * BATCH_CALLS;

const isFull = (slot: Slot): boolean => inFlightIn(slot) >= LIMITS.callsOfOneHost;

/** Rejects the queued calls whose deadline has passed. */
function rejectExpired(state: PoolState, nowMs: number): void {
  const late = state.waiting.filter(({ untilMs }) => untilMs <= nowMs);
  if (late.length === 0) return;
  state.waiting = state.waiting.filter((each) => !late.includes(each));
  for (const { refuse, invocation } of late) refuse(failedWith(CALL_DEADLINE_PASSED, invocation));
}

/**
 * Returns the threads that the call does not avoid, or all threads if it avoids every one, as
 * verification does on a single-threaded node.
 */
function threadsFor({ avoidThreads = [] }: Invocation, { system }: ActorContext) {
  const workers = system.remote.threads.filter((name) => name !== system.thread);
  const all = workers.length > 0 ? workers : [system.thread];
  const others = all.filter((thread) => !avoidThreads.includes(thread));
  return others.length > 0 ? others : all;
}

/**
 * Opens another slot if there is capacity, and returns whether it did. A thread that has no slot
 * for the skill gets one immediately. Further slots open one at a time, and only for a call that
 * has waited as long as a host takes to start, while the skill does not already use every core.
 * A call that has a slot to wait for gets no other while a skill has none.
 */
function openAnother(
  state: PoolState,
  { invocation, key, sinceMs }: QueuedCall,
  { threads, unplaced, ctx }: Placement,
): boolean {
  const own = [...state.slots].filter((slot) => slot.key === key);
  if (invocation.lane !== undefined && own.length > 0) return false;
  const without = threads.filter((thread) => !own.some(({ ref }) => ref.thread === thread));
  if (unplaced.size > 0 && without.length < threads.length) {
    checkAgain(state, START_MS, ctx);
    return false;
  }
  const waitedMs = ctx.clock.monotonicMs() - sinceMs;
  const isDue =
    waitedMs >= START_MS &&
    !own.some(({ isOpening }) => isOpening) &&
    !usesEveryCore(own, invocation, state, ctx);
  const hasNone = own.length === 0;
  const isOverdue = waitedMs >= STARVATION_MS;
  const thread =
    leastLoadedThread(state, isDue ? threads : without) ??
    (hasNone && isOverdue ? overflowThread(state, threads) : undefined);
  if (thread !== undefined) {
    openSlot(state, invocation, { thread, ctx });
    unplaced.delete(key);
  } else if (hasNone) {
    unplaced.set(key, unplaced.get(key) ?? { threads, isOverdue });
    // No message announces that another skill's time slice has ended.
    checkAgain(state, START_MS, ctx);
  } else {
    if (isDue) evictUnused(state, threads, ctx);
    // A skill that has a slot looks again in case another skill's slot has fallen out of use.
    checkAgain(state, waitedMs < START_MS ? START_MS - waitedMs : RECHECK_MS, ctx);
  }
  return thread !== undefined;
}

function checkAgain(state: PoolState, inMs: number, ctx: ActorContext): void {
  if (state.isCheckScheduled) return;
  state.isCheckScheduled = true;
  ctx.after('look', inMs, 'look');
}

/**
 * Whether a slot for each core keeps finishing calls that only compute. Another host would then add
 * no throughput, and would cost memory and a JIT warm-up. A slot that is stuck in a long call does not
 * count, so short calls still get past it.
 */
function usesEveryCore(
  slots: readonly Slot[],
  { skill }: Invocation,
  { cores = Number.POSITIVE_INFINITY }: PoolState,
  { clock }: ActorContext,
): boolean {
  const usedWithin = (ms: number): readonly Slot[] =>
    slots.filter(({ usedAtMs }) => usedAtMs > clock.monotonicMs() - ms);
  const computing = usedWithin(STARVATION_MS).filter(({ wasCpuBound }) => wasCpuBound).length;
  const firstCallMs = skill.manifest.sandbox === false ? 0 : FIRST_CALL_MS;
  const fresh = usedWithin(computing > 0 ? STARVATION_MS : firstCallMs).filter(
    ({ finished }) => finished === 0,
  );
  return computing + fresh.length >= cores;
}

/**
 * Asks busy slots to report when they could start another call. If their calls block on I/O, that
 * is long before they are idle.
 */
function askForCapacity(
  { slots }: PoolState,
  isFit: (slot: Slot) => boolean,
  ctx: ActorContext,
): void {
  for (const slot of slots) {
    const { isAskedForCapacity: isAsked, isOpening, assigned: given, ref } = slot;
    if (isAsked || isOpening || isFull(slot) || !isFit(slot)) continue;
    slot.isAskedForCapacity = true;
    const answer = ctx.detached().ask(ref, 'room', undefined, { timeoutMs: GRACE_MS });
    ctx.pipeToSelf(answer, 'slotFree', (room) => ({
      slot,
      given: room.kind === 'answered' ? given : Number.NaN,
      isAsking: room.kind === 'answered' && room.value,
    }));
  }
}

function openSlot(
  state: PoolState,
  invocation: Invocation,
  { thread, ctx }: { readonly thread: ThreadName; readonly ctx: ActorContext },
): void {
  const { skill, tenant } = invocation;
  const { kv, warmHosts, effects, lines, secretsFile, sandbox, policy } = state;
  const args = {
    skill,
    tenant,
    kv,
    warmHosts,
    ...(effects ? { effects } : {}),
    ...(lines ? { lines } : {}),
    ...(secretsFile === undefined ? {} : { secretsFile }),
    ...(sandbox ? { sandbox } : {}),
    ...(policy ? { policy } : {}),
  };
  const ref = ctx.spawnOn(SKILL_ACTOR, args, { thread }) as Slot['ref'];
  const slot: Slot = {
    ref,
    key: keyOf(invocation),
    ...subjectOf(invocation),
    isBusy: true,
    isOpening: true,
    isAskedForCapacity: false,
    isRetiring: false,
    assigned: 0,
    finished: 0,
    readyAtMs: Number.POSITIVE_INFINITY,
    isRebuilding: false,
    usedAtMs: ctx.clock.monotonicMs(),
    wasCpuBound: false,
    calls: new Set(),
    quickCalls: new QuickCalls(),
  };
  state.slots.add(slot);
  const opened = ctx.detached().ask(ref, 'open', undefined, { timeoutMs: GRACE_MS });
  ctx.pipeToSelf(opened, 'slotFree', () => ({ slot, given: 0, isAsking: false }));
}

/**
 * Allows one slot over the limit, so that a skill that computes forever in every slot cannot starve
 * other skills.
 */
const overflowThread = (
  state: PoolState,
  threads: readonly ThreadName[],
): ThreadName | undefined =>
  [...state.slots].every(({ isOpening }) => !isOpening)
    ? leastLoadedThread(state, threads, state.slotsPerThread + 1)
    : undefined;

/** Returns the thread with the fewest slots, if it is below the limit. */
function leastLoadedThread(
  state: PoolState,
  threads: readonly ThreadName[],
  slotsMax = state.slotsPerThread,
): ThreadName | undefined {
  const load = (thread: string) =>
    [...state.slots].filter((slot) => slot.ref.thread === thread).length;
  return threads.toSorted((a, b) => load(a) - load(b)).find((thread) => load(thread) < slotsMax);
}

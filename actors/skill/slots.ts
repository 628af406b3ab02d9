/** Carries out the scheduler's decisions on the pool's skill actors, and records what they report. */
import { describeExit, type ExitReason, type ThreadName } from '../../contracts/index.ts';
import { moduleBeside } from '../../host/index.ts';
import type { ActorContext, RefOf } from '../../kernel/index.ts';
import { CALL_DEADLINE_PASSED, HOST_IDLE_MS } from '../../sandbox/index.ts';
import { ATTEMPT_MS, type Execution } from '../execution.ts';
import { BatchHistory } from '../scheduler/batch-history.ts';
import { decide } from '../scheduler/decide.ts';
import {
  type Decision,
  firstCallOf,
  isSandboxed,
  type QueuedCall,
  type Slot,
  type Workload,
} from '../scheduler/model.ts';
import { enterHost, offerHost, stopSharing } from '../scheduler/shared-hosts.ts';
import { warmUpFor } from '../workflow/warm-up.ts';
import { GRACE_MS, MOVES_MAX, type PoolState, refuseAll, unavailable } from './pool-state.ts';
import type { skillActor } from './skill-actor.ts';

/** The skill actor's module, which each worker thread loads for itself. */
export const SKILL_ACTOR = { url: moduleBeside(import.meta.url, 'skill-actor') };
/** The memory of a host that has not been measured yet. */
const NEW_HOST_BYTES = 24 * 1024 * 1024;
/** A host notices within two periods that it is idle, and may then wait for a CPU. */
const LEAN_AFTER_MS = 2.5 * HOST_IDLE_MS;
/** What a call costs the node, whatever it computes. */
const CALL_COST_MS = 0.5;

/** The answer of a skill actor to a request of the pool. */
export type SlotReport = { readonly slot: Slot } & (
  | { readonly kind: 'started' }
  /** None of the first `assigned` calls computes. */
  | { readonly kind: 'waiting'; readonly assigned: number }
  | { readonly kind: 'released'; readonly isReleased: boolean }
  | { readonly kind: 'wanted' }
  | { readonly kind: 'measured'; readonly bytes: number | undefined }
);

/** Does everything that the scheduler can decide now. */
export function schedule(state: PoolState, ctx: ActorContext): void {
  const { slots, queued, wanted, weightOf } = state;
  const isWaiting = (): boolean => queued.size + wanted.size > 0;
  if (!isWaiting()) return;
  const capacity = state.capacity();
  const { system } = ctx;
  const workers = system.remote.threads.filter((name) => name !== system.thread);
  const threads = workers.length > 0 ? workers : [system.thread];
  const nowMs = ctx.clock.monotonicMs();
  while (isWaiting()) {
    const isContended = queued.isContended(nowMs);
    const { queues } = queued;
    const decision = decide({ nowMs, capacity, threads, slots, queues, isContended, weightOf });
    if (!decision) return awaitChange(state, ctx);
    if (decision.kind === 'run') run(state, decision, nowMs);
    else if (decision.kind === 'start') startHost(state, decision, ctx);
    else if (decision.kind === 'keep-apart') stopSharing(decision.slot, nowMs);
    else evict(state, decision.slot, ctx);
  }
}

/** Asks computing slots to report when their calls block on I/O, which is long before those end. */
function awaitChange(state: PoolState, ctx: ActorContext): void {
  for (const slot of state.slots) {
    const { computesSinceMs, isProbed, workload, assigned } = slot;
    if (computesSinceMs === undefined || isProbed || workload.isLane) continue;
    slot.isProbed = true;
    const answer = ctx.system.ask(refOf(state, slot), 'room', undefined, { timeoutMs: GRACE_MS });
    ctx.pipeToSelf(answer, 'reported', ({ kind }): SlotReport => {
      return { kind: 'waiting', slot, assigned: kind === 'answered' ? assigned : Number.NaN };
    });
  }
  if (!state.isCheckScheduled) ctx.system.tell(ctx.self, 'later', 'look');
  state.isCheckScheduled = true;
}

function run(
  state: PoolState,
  { queue, slot, isOffered, mayHold }: Extract<Decision, { kind: 'run' }>,
  nowMs: number,
): void {
  const call = state.queued.shift(queue, nowMs);
  if (call.untilMs <= nowMs) return refuseAll([call], CALL_DEADLINE_PASSED);
  const { workload } = queue;
  enterHost(slot, workload, call, nowMs);
  workload.servedAtMs = nowMs;
  workload.uses.add(1, nowMs);
  workload.tenant.cpuMs.add(CALL_COST_MS, nowMs);
  state.totals.calls++;
  state.totals.queuedMs += nowMs - call.sinceMs;
  // The first call of a lane only discovers that the new host lacks its state.
  slot.isRebuilding =
    workload.isLane && (slot.assigned === 0 || call.invocation.rebuildsLane === true);
  slot.computesSinceMs ??= nowMs;
  slot.mayHold = mayHold;
  slot.assigned++;
  slot.calls.add(call);
  call.start(slot, isOffered);
}

function startHost(
  state: PoolState,
  { workload, thread, slot: released }: Extract<Decision, { kind: 'start' }>,
  ctx: ActorContext,
): void {
  const slot = released ?? addSlot(state, workload, thread, ctx);
  state.wanted.delete(slot);
  setHost(slot, 'starting', ctx);
  slot.bytes = NEW_HOST_BYTES;
  workload.tenant.starts.add(1, slot.sinceMs);
  state.totals.starts++;
  const opened = ctx.system.ask(refOf(state, slot), 'open', undefined, { timeoutMs: GRACE_MS });
  ctx.pipeToSelf(opened, 'reported', (): SlotReport => ({ kind: 'started', slot }));
}

function addSlot(
  state: PoolState,
  workload: Workload,
  thread: ThreadName,
  ctx: ActorContext,
): Slot {
  const { kv, warmHosts, effects, lines, secretsFile, limitedHosts, sandbox, policy } = state;
  const warmUp = workload.isCompact && warmUpFor(workload.skill);
  const args = {
    skill: workload.skill,
    tenant: workload.tenant.name,
    isCompact: workload.isCompact,
    kv,
    warmHosts,
    ...(warmUp ? { warmUp } : {}),
    ...(effects ? { effects } : {}),
    ...(lines ? { lines } : {}),
    ...(secretsFile === undefined ? {} : { secretsFile }),
    ...(limitedHosts && { limitedHosts }),
    ...(sandbox ? { sandbox } : {}),
    ...(policy ? { policy } : {}),
  };
  const nowMs = ctx.clock.monotonicMs();
  const slot: Slot = {
    workload,
    thread,
    host: 'starting',
    sinceMs: nowMs,
    computesSinceMs: undefined,
    calls: new Set(),
    assigned: 0,
    isProbed: false,
    mayHold: false,
    isPinned: false,
    isRebuilding: false,
    bytes: 0,
    usedAtMs: nowMs,
    wasCpuBound: false,
    batching: new BatchHistory(),
  };
  offerHost(slot, nowMs);
  const isShared = slot.sharing !== undefined;
  state.refs.set(slot, ctx.spawnOn(SKILL_ACTOR, { ...args, isShared }, { thread }));
  state.slots.add(slot);
  workload.slots.add(slot);
  return slot;
}

function evict(state: PoolState, slot: Slot, ctx: ActorContext): void {
  state.totals.evictions++;
  retire(state, slot, ctx);
}

/** Ends a slot's host as soon as none of its calls computes. */
export function retire(state: PoolState, slot: Slot, ctx: ActorContext): void {
  if (slot.calls.size === 0) {
    removeSlot(state, slot);
    return ctx.stop(refOf(state, slot));
  }
  if (slot.host !== 'ready') return;
  setHost(slot, 'draining', ctx);
  const answer = ctx.system.ask(refOf(state, slot), 'release', undefined, {
    timeoutMs: ATTEMPT_MS,
  });
  ctx.pipeToSelf(answer, 'reported', (result): SlotReport => {
    return {
      kind: 'released',
      slot,
      isReleased: result.kind === 'answered' && result.value === true,
    };
  });
}

/** Measures an idle host once more after it has freed its garbage, which makes room for others. */
export function measureIfIdle(state: PoolState, slot: Slot, ctx: ActorContext): void {
  const idleMs = ctx.clock.monotonicMs() - slot.usedAtMs;
  if (slot.isLean || slot.host !== 'ready' || slot.calls.size > 0 || idleMs < LEAN_AFTER_MS) return;
  slot.isLean = true;
  const answer = ctx.system.ask(refOf(state, slot), 'memory', undefined, { timeoutMs: GRACE_MS });
  ctx.pipeToSelf(answer, 'reported', (result): SlotReport => {
    return { kind: 'measured', slot, bytes: result.kind === 'answered' ? result.value : undefined };
  });
}

export function removeSlot(state: PoolState, slot: Slot): void {
  state.slots.delete(slot);
  state.wanted.delete(slot);
  slot.workload.slots.delete(slot);
  slot.workload.sharedSlots?.delete(slot);
}

export function recordReport(state: PoolState, report: SlotReport, ctx: ActorContext): void {
  const { slot } = report;
  if (!state.slots.has(slot)) return;
  switch (report.kind) {
    case 'started':
      setHost(slot, 'ready', ctx);
      slot.usedAtMs = slot.sinceMs;
      if (slot.calls.size > 0) slot.computesSinceMs = slot.sinceMs;
      return;
    case 'waiting':
      slot.isProbed = false;
      // The report is stale if the slot has been given a call since.
      if (slot.assigned !== report.assigned) return;
      slot.computesSinceMs = undefined;
      if (slot.sharing) slot.sharing.waitsSinceMs = ctx.clock.monotonicMs();
      return;
    case 'measured':
      // The reading is stale if a call has ended since.
      if (slot.isLean) slot.bytes = report.bytes ?? slot.bytes;
      return;
    case 'released':
      return recordRelease(state, slot, report.isReleased, ctx);
    case 'wanted':
      if (slot.host !== 'released') return;
      setHost(slot, 'wanted', ctx);
      state.wanted.add(slot);
  }
}

/** A slot that must keep its host takes calls again, because its waiting call may depend on one. */
function recordRelease(state: PoolState, slot: Slot, isReleased: boolean, ctx: ActorContext): void {
  slot.computesSinceMs = undefined;
  slot.isPinned = !isReleased;
  setHost(slot, isReleased ? 'released' : 'ready', ctx);
  if (!isReleased) return;
  const needed = ctx.system.ask(refOf(state, slot), 'needsHost', undefined, {
    timeoutMs: ATTEMPT_MS,
  });
  ctx.pipeToSelf(needed, 'reported', (): SlotReport => ({ kind: 'wanted', slot }));
}

/** The end of a call in a slot. Without an execution, the slot did not answer. */
export interface CallEnd {
  readonly call: QueuedCall;
  readonly slot: Slot;
  readonly execution: Execution | undefined;
  /** The memory of the slot's hosts, which is 0 if they have exited. */
  readonly hostBytes: number | undefined;
  /** A turn has reached a limit in the slot's shared host. */
  readonly hasOutgrownHost?: boolean | undefined;
}

export function recordEnd(state: PoolState, end: CallEnd, ctx: ActorContext): void {
  const { call, slot, execution, hostBytes, hasOutgrownHost } = end;
  const nowMs = ctx.clock.monotonicMs();
  slot.calls.delete(call);
  slot.usedAtMs = nowMs;
  slot.isPinned = false;
  slot.bytes = hostBytes ?? slot.bytes;
  slot.isLean = false;
  slot.wasCpuBound = execution?.usage.hostCalls === 0 && isSandboxed(slot.workload);
  slot.batching.record(execution);
  slot.workload.tenant.cpuMs.add(execution?.usage.cpuMs ?? 0, nowMs);
  if (slot.computesSinceMs !== undefined)
    slot.computesSinceMs = slot.calls.size > 0 ? nowMs : undefined;
  const resident = slot.sharing?.residents.get(slot.workload.key);
  if (resident && execution) resident.isLoaded = true;
  // Code that has ended a shared host is likely to end the next one too.
  if (hostBytes === 0 || execution?.exit || hasOutgrownHost) stopSharing(slot, nowMs);
  // The scheduler replaces a host that has exited, so that the start is charged to the tenant.
  const hasLostHost = slot.host !== 'ready' || hostBytes === 0 || hasOutgrownHost === true;
  const isFinished = slot.calls.size === 0 && hasLostHost;
  if (isFinished && state.slots.has(slot)) retire(state, slot, ctx);
}

/** After repeated start failures, the oldest queued call fails. The next one counts from zero. */
export function countFailedStart(state: PoolState, { workload }: Slot, why: ExitReason): void {
  const [queue] = workload.queues.values();
  const first = queue && firstCallOf(queue);
  if (!first || ++first.failedStarts <= MOVES_MAX) return;
  state.queued.remove((call) => call === first, [queue]);
  first.refuse(
    unavailable(first.invocation, `the skill actor failed to start: ${describeExit(why)}`),
  );
}

export const refOf = ({ refs }: PoolState, slot: Slot): RefOf<typeof skillActor> =>
  refs.get(slot) as RefOf<typeof skillActor>;

function setHost(slot: Slot, host: Slot['host'], { clock }: ActorContext): void {
  slot.host = host;
  slot.sinceMs = clock.monotonicMs();
}

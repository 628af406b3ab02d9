/**
 * The pool of skill actors. It queues calls, and starts actors and routes calls to them as the scheduler
 * decides. A native crash of a sandbox host counts against its skill, and repeated crashes quarantine
 * it. A lost thread does not count.
 */

import {
  describeExit,
  describeSandboxExit,
  LIMITS,
  type SkeinError,
  type SkillPackage,
  skeinError,
} from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  defineActor,
  keptAcrossRestarts,
} from '../../kernel/index.ts';
import { CALL_DEADLINE_PASSED } from '../../sandbox/index.ts';
import { type Execution, failedExecution, failedWith, type Invocation } from '../execution.ts';
import { CallQueues, keyOf } from '../scheduler/call-queues.ts';
import { firstCallOf, hasHost, type QueuedCall, type Slot } from '../scheduler/model.ts';
import { chargedBytes, hasExpired } from '../scheduler/residency.ts';
import { DirectCalls } from './direct-calls.ts';
import {
  type HostsStatus,
  type PoolState,
  refuseAll,
  type SkillPoolArgs,
  subjectOf,
  unavailable,
} from './pool-state.ts';
import { isCausedBySkill, recordCrash } from './quarantine.ts';
import { queuedCall } from './queued-call.ts';
import {
  type CallEnd,
  countFailedStart,
  measureIfIdle,
  recordEnd,
  recordReport,
  refOf,
  removeSlot,
  retire,
  type SlotReport,
  schedule,
} from './slots.ts';

/** One tenant may fill only half of the queue, which leaves capacity for the others. */
const QUEUED_PER_TENANT_MAX = LIMITS.waitingCalls / 2;
/** A tenant may queue this many calls even if others have filled the queue. */
const QUEUED_PER_TENANT_MIN = 64;
/** Decisions depend on the time, so the pool takes another `look` while anything waits. */
const DELAYS_MS = { look: 50, sweep: 5_000 } as const;

/** Routes each call to a free skill actor. */
export const skillPoolActor = defineActor({
  kind: 'skill-pool',
  // The queue is bounded instead. A refused report of a slot would leak its CPU permit.
  mailbox: { capacity: Number.MAX_SAFE_INTEGER },
  initial: (
    args: SkillPoolArgs,
    ctx: ActorContext,
  ): PoolState & { readonly direct: DirectCalls } => ({
    ...args,
    // A restart of the pool must not release a skill from quarantine, or forget the calls that it can abort.
    ...keptAcrossRestarts(ctx, () => ({
      direct: new DirectCalls(),
      deaths: new Map(),
      quarantined: new Map(),
      totals: { starts: 0, evictions: 0, calls: 0, queuedMs: 0 },
    })),
    slots: new Set(),
    refs: new WeakMap(),
    queued: new CallQueues(args.sandbox),
    wanted: new Set(),
    isSweeping: false,
    isCheckScheduled: false,
  }),
  receive: {
    invoke: (state, invocation: Invocation, ctx) => {
      const refused = packagesOf(invocation)
        .map((each) => state.refusal?.(each))
        .find(Boolean);
      if (refused) return failedExecution(refused, invocation, '');
      const barred = whyBarred(state, invocation, ctx);
      if (barred) return failedWith(barred, invocation);
      if (invocation.isDirect) return ctx.replyLater(state.direct.execute(state, invocation, ctx));
      const own = state.queued.sizeOf(invocation.tenant);
      if (state.queued.size >= LIMITS.waitingCalls && own >= QUEUED_PER_TENANT_MIN)
        return unavailable(invocation, 'the queue of waiting calls is full');
      if (own >= QUEUED_PER_TENANT_MAX)
        return unavailable(invocation, `tenant ${invocation.tenant} has too many queued calls`);
      const { promise, resolve } = Promise.withResolvers<Execution>();
      state.queued.add(queuedCall(state, invocation, resolve, ctx));
      if (!state.isSweeping) ctx.system.tell(ctx.self, 'later', 'sweep');
      state.isSweeping = true;
      schedule(state, ctx);
      return ctx.replyLater(promise);
    },
    /** Puts a call back in the queue, ahead of those that arrived later. It is not offered again. */
    again: (state, call: QueuedCall, ctx) => {
      const barred = whyBarred(state, call.invocation, ctx);
      if (barred) return refuseAll([call], barred);
      call.isBatchable = false;
      state.queued.add(call);
      schedule(state, ctx);
    },
    callOver: (state, end: CallEnd, ctx) => {
      const { exit, result, isDeclined } = end.execution ?? {};
      if (result?.ok === false && result.error.code === 'SANDBOX_UNAVAILABLE' && !isDeclined)
        state.onSandboxUnavailable?.();
      const { workload } = end.slot;
      if (exit && isCausedBySkill(exit)) {
        ctx.log.warn('sandbox host crashed', {
          skill: workload.key,
          exit: describeSandboxExit(exit),
        });
        recordCrash(state, workload, ctx);
      }
      recordEnd(state, end, ctx);
      schedule(state, ctx);
    },
    reported: (state, report: SlotReport, ctx) => {
      recordReport(state, report, ctx);
      schedule(state, ctx);
    },
    /** Sets a timer outside the trace of the call that needed it, which would otherwise never end. */
    later: (_state, type: keyof typeof DELAYS_MS, ctx) => ctx.after(type, DELAYS_MS[type], type),
    look: (state, _none: void, ctx) => {
      state.isCheckScheduled = false;
      const nowMs = ctx.clock.monotonicMs();
      refuseAll(
        state.queued.remove(({ untilMs }) => untilMs <= nowMs),
        CALL_DEADLINE_PASSED,
      );
      schedule(state, ctx);
    },
    /** Stops the hosts that have been idle for long, and measures those that have become idle. */
    sweep: (state, _none: void, ctx) => {
      const nowMs = ctx.clock.monotonicMs();
      for (const slot of state.slots)
        if (hasExpired(slot, nowMs)) retire(state, slot, ctx);
        else measureIfIdle(state, slot, ctx);
      state.isSweeping = state.queued.prune(nowMs);
      if (state.isSweeping) ctx.after('sweep', DELAYS_MS.sweep, 'sweep');
    },
    /** Reports that a run of a client waits behind the queued call of a lane. */
    expediteLane: (state, lane: Pick<Invocation, 'skill' | 'tenant' | 'lane'>) => {
      for (const { calls } of state.queued.workload(keyOf(lane))?.queues.values() ?? [])
        for (const call of calls) call.isBackground = false;
    },
    /** Rejects the queued calls of a lane that has no runs left, and with `stopsHost` ends its host. */
    leaveLane: (
      state,
      lane: Pick<Invocation, 'skill' | 'tenant' | 'lane'> & { readonly stopsHost: boolean },
      ctx,
    ) => {
      const workload = state.queued.workload(keyOf(lane));
      if (!workload) return;
      refuseAll(
        state.queued.remove(() => true, workload.queues.values()),
        CALL_DEADLINE_PASSED,
      );
      if (lane.stopsHost) for (const slot of workload.slots) retire(state, slot, ctx);
    },
    /**
     * Applies the kill switch: rejects the queued calls and stops the actors that it covers.
     * Returns the number of actors stopped.
     */
    halt: (state, _none: void, ctx): number => {
      const { halted = () => undefined } = state;
      state.direct.halt(halted);
      for (const queue of state.queued.queues) {
        const error = halted(subjectOf(queue.workload.skill, queue.workload.tenant.name));
        if (error)
          refuseAll(
            state.queued.remove(() => true, [queue]),
            error,
          );
      }
      const ending = [...state.slots].filter(({ workload }) =>
        halted(subjectOf(workload.skill, workload.tenant.name)),
      );
      // The sandbox manager of each thread aborts the calls in flight, which then report the halt order.
      for (const slot of ending) retire(state, slot, ctx);
      return ending.length;
    },
    /**
     * Rejects the queued calls of a run that has ended, and those that a slot may yet send back, and aborts its
     * direct calls. `run/step` does the same for one step.
     */
    giveUp: (state, run: string) => {
      // The calls of a run are named `run/step/index`.
      const prefix = `${run}/`;
      state.direct.abort(prefix);
      const isOfRun = ({ invocation }: QueuedCall): boolean =>
        !invocation.isDelegated && invocation.task?.startsWith(prefix) === true;
      refuseAll(state.queued.remove(isOfRun), CALL_DEADLINE_PASSED);
      for (const { calls } of state.slots)
        for (const call of calls) if (isOfRun(call)) call.untilMs = Number.NEGATIVE_INFINITY;
    },
    counts: (state, _none: void, ctx) => ({
      slots: state.slots.size,
      busy: [...state.slots].filter(
        ({ host, computesSinceMs }) => host === 'starting' || computesSinceMs !== undefined,
      ).length,
      waiting: state.queued.size,
      hosts: hostsStatusOf(state, ctx.clock.monotonicMs()),
      quarantined: [...state.quarantined.values()].flatMap(({ endsAtMs, ...quarantine }) =>
        endsAtMs > ctx.clock.monotonicMs() ? [quarantine] : [],
      ),
    }),
  },
  signals: {
    stopped: (state) => state?.direct.abort(''),
    /** The skill actors stop with the pool, which ends their calls and frees their hosts. Queued calls have to be ended here. */
    restarting: (state, reason, ctx) => {
      const facts = { actor: ctx.self.address, reason: describeExit(reason) };
      refuseAll(
        state.queued.remove(() => true),
        skeinError('ACTOR_RESTARTED', facts),
      );
    },
    childFailed: (state, exit, ctx) => {
      const slot = slotOf(state, exit.child);
      ctx.system.logExit('skill actor failed', exit);
      if (slot) removeSlot(state, slot);
      if (slot?.host === 'starting') countFailedStart(state, slot, exit.reason);
      ctx.stop(exit.child);
      schedule(state, ctx);
    },
    childStopped: (state, exit, ctx) => {
      const slot = slotOf(state, exit.child);
      if (slot) removeSlot(state, slot);
      schedule(state, ctx);
    },
  },
});

const packagesOf = ({ skill, packages = [skill] }: Invocation): readonly SkillPackage[] => packages;

const slotOf = (state: PoolState, { incarnation }: ActorRef): Slot | undefined =>
  state.slots.values().find((slot) => refOf(state, slot).incarnation === incarnation);

function hostsStatusOf({ slots, totals, capacity, queued }: PoolState, nowMs: number): HostsStatus {
  const resident = [...slots].filter(hasHost);
  const waitsMs = [...queued.queues].map((queue) => nowMs - firstCallOf(queue).sinceMs);
  return {
    ...totals,
    resident: resident.length,
    memoryBytes: resident.reduce((sum, { bytes }) => sum + bytes, 0),
    reservedBytes: resident.reduce((sum, slot) => sum + chargedBytes(slot), 0),
    budgetBytes: capacity().memoryBytes,
    queuedCalls: queued.size,
    longestQueuedMs: Math.max(0, ...waitsMs),
  };
}

/** Returns the error of a call that has no tenant, or that a halt order or a quarantine covers. */
function whyBarred(
  state: PoolState,
  invocation: Invocation,
  { clock }: ActorContext,
): SkeinError | undefined {
  // Hosts, secrets and stored data are found by the tenant, so no call may go without one.
  if (typeof invocation.tenant !== 'string' || invocation.tenant === '')
    return skeinError('ARGUMENT_INVALID', {
      argument: 'tenant',
      found: 'none',
      expected: 'the tenant of the call',
    });
  const halted = packagesOf(invocation)
    .map((each) => state.halted?.(subjectOf(each, invocation.tenant)))
    .find(Boolean);
  if (halted) return halted;
  const key = keyOf(invocation);
  const quarantined = state.quarantined.get(key);
  if (quarantined && quarantined.endsAtMs > clock.monotonicMs())
    return skeinError('SKILL_QUARANTINED', quarantined);
  state.quarantined.delete(key);
  return undefined;
}

/**
 * The pool of skill actors. It starts a few for each skill and tenant on the worker threads, on
 * demand. It routes a call to an actor that is idle or whose calls are blocked on I/O, or ahead to one
 * whose calls are short, keeps replicas on different threads, and queues the rest. A native crash of a sandbox host counts
 * against its skill, and repeated crashes quarantine it. A lost thread does not count.
 */

import {
  describeExit,
  describeSandboxExit,
  LIMITS,
  type SkeinError,
  skeinError,
} from '../../contracts/index.ts';
import {
  type ActorContext,
  defineActor,
  keptAcrossRestarts,
  type RefOf,
  recordPause,
} from '../../kernel/index.ts';
import { isBatchable } from '../../sandbox/index.ts';
import type { linesActor } from '../effects/effects-actor.ts';
import {
  type Execution,
  executionOf,
  failedExecution,
  failedWith,
  type Invocation,
} from '../execution.ts';
import {
  GRACE_MS,
  inFlightIn,
  keyOf,
  MOVES_MAX,
  type PoolState,
  type QueuedCall,
  type SkillPoolArgs,
  type Slot,
  subjectOf,
  unavailable,
} from './pool-state.ts';
import { isCausedBySkill, recordCrash } from './quarantine.ts';
import { assign, countFailedStart, keepForAsks } from './slot-assignment.ts';

/** The wait reason that a trace shows for a call that is queued for a slot. */
export const SLOT_WAIT = 'for a free slot';
/** One tenant may fill only half of the queue, which leaves capacity for the others. */
const QUEUED_PER_TENANT_MAX = LIMITS.waitingCalls / 2;

interface CallOver {
  readonly call: QueuedCall;
  readonly slot: Slot;
  /** Undefined if the slot did not answer. */
  readonly execution: Execution | undefined;
}

interface SlotFree {
  readonly slot: Slot;
  /** The number of calls that the slot had been assigned when it was asked. */
  readonly given: number;
  /** One of its calls waits for an actor. */
  readonly isAsking: boolean;
}

/** Routes each call to a free skill actor. */
export const skillPoolActor = defineActor({
  kind: 'skill-pool',
  mailbox: { capacity: LIMITS.waitingCalls },
  initial: (args: SkillPoolArgs, ctx: ActorContext): PoolState => ({
    ...args,
    // A restart of the pool must not release a skill from quarantine.
    ...keptAcrossRestarts(ctx, () => ({ deaths: new Map(), quarantined: new Map() })),
    slots: new Set(),
    waiting: [],
    isCheckScheduled: false,
  }),
  receive: {
    invoke: (state, invocation: Invocation, ctx) => {
      const refused = state.refusal?.(invocation.skill);
      if (refused) return failedExecution(refused, invocation, '');
      const key = keyOf(invocation);
      const barred = whyBarred(state, { invocation, key }, ctx);
      if (barred) return failedWith(barred, invocation);
      if (state.waiting.length >= LIMITS.waitingCalls)
        return unavailable(invocation, 'the queue of waiting calls is full');
      const { tenant: own } = invocation;
      if (
        state.waiting.filter((each) => each.invocation.tenant === own).length >=
        QUEUED_PER_TENANT_MAX
      )
        return unavailable(invocation, `tenant ${own} has too many queued calls`);
      const { ask, tell } = ctx.detached();
      const { promise, resolve } = Promise.withResolvers<Execution>();
      const { timeLeftMs = Number.POSITIVE_INFINITY } = invocation;
      const untilMs = ctx.clock.monotonicMs() + timeLeftMs;
      let moves = MOVES_MAX;
      const { system, trace } = ctx;
      const waitsSinceMs = ctx.clock.wallMs();
      const start = (slot: Slot, isOffered: boolean): void => {
        const { skill, tenant, avoidThreads, place, lane, rebuildsLane, ...asked } = invocation;
        const policyGeneration = state.policyGeneration?.() ?? 0;
        recordPause(trace, SLOT_WAIT, waitsSinceMs, ctx.clock.wallMs());
        const timeLeftMs = untilMs - ctx.clock.monotonicMs();
        const request = {
          ...asked,
          policyGeneration,
          ...(isOffered && { isOffered }),
          ...(timeLeftMs === Number.POSITIVE_INFINITY ? {} : { timeLeftMs }),
        };
        const { cpuMs, wallMs } = request.resources;
        const timeoutMs = cpuMs + wallMs + GRACE_MS;
        slot.calls.add(waiting);
        const answer = ask(slot.ref, 'invoke', request, { timeoutMs });
        void answer.then(async (result) => {
          // A call that certainly had no effect is sent again: it was declined, or its actor was ending.
          const isAgain =
            result.kind === 'answered'
              ? result.value.isDeclined
              : result.kind === 'not-delivered' && --moves >= 0;
          if (isAgain && tell(ctx.self, 'again', waiting).kind === 'accepted') return;
          const execution = executionOf(result, invocation, slot.ref.thread);
          // A reply bypasses mailboxes, so the run could otherwise end before its lines are forwarded.
          if (state.lines && execution.usage.logBytes > 0)
            await system.ask(state.lines as RefOf<typeof linesActor>, 'flush', undefined);
          resolve(execution);
        });
        ctx.pipeToSelf(answer, 'callOver', (result): CallOver => {
          const execution = result.kind === 'answered' ? result.value : undefined;
          return { call: waiting, slot, execution };
        });
      };
      const sinceMs = ctx.clock.monotonicMs();
      const call = {
        invocation,
        key,
        sinceMs,
        untilMs,
        failedStarts: 0,
        isBatchable: isBatchable(invocation),
      };
      const waiting: QueuedCall = { ...call, start, refuse: resolve };
      state.waiting.push(waiting);
      assign(state, ctx);
      return ctx.replyLater(promise);
    },
    /** Puts a call back in the queue, ahead of those that arrived later. It is not offered again. */
    again: (state, call: QueuedCall, ctx) => {
      const barred = whyBarred(state, call, ctx);
      if (barred) return call.refuse(failedWith(barred, call.invocation));
      call.isBatchable = false;
      const later = state.waiting.findIndex(({ sinceMs }) => sinceMs > call.sinceMs);
      state.waiting.splice(later < 0 ? state.waiting.length : later, 0, call);
      assign(state, ctx);
    },
    callOver: (state, { call, slot, execution }: CallOver, ctx) => {
      const { exit, usage } = execution ?? {};
      slot.calls.delete(call);
      if (exit && isCausedBySkill(exit)) {
        ctx.log.warn('sandbox host crashed', { skill: slot.key, exit: describeSandboxExit(exit) });
        recordCrash(state, slot, ctx);
      }
      slot.usedAtMs = ctx.clock.monotonicMs();
      slot.wasCpuBound = usage?.hostCalls === 0 && call.invocation.skill.manifest.sandbox !== false;
      slot.quickCalls.record(execution);
      if (++slot.finished === slot.assigned) {
        slot.isBusy = slot.isRetiring;
        if (slot.isRetiring) ctx.stop(slot.ref);
      }
      assign(state, ctx);
    },
    /**
     * The slot's host has started, or its calls are blocked on I/O. The report is stale if the slot
     * has been assigned a call since.
     */
    slotFree: (state, { slot, given, isAsking }: SlotFree, ctx) => {
      if (isAsking) keepForAsks(state, slot, ctx);
      if (slot.isOpening) slot.readyAtMs = ctx.clock.monotonicMs();
      slot.isOpening = false;
      slot.isAskedForCapacity = false;
      if (slot.assigned === given) slot.isBusy = slot.isRetiring;
      assign(state, ctx);
    },
    look: (state, _none: void, ctx) => {
      state.isCheckScheduled = false;
      assign(state, ctx);
    },
    /**
     * Applies the kill switch: rejects the queued calls and stops the actors that it covers.
     * Returns the number of actors stopped.
     */
    halt: (state, _none: void, ctx): number => {
      const { halted = () => undefined } = state;
      state.waiting = state.waiting.filter(({ invocation, refuse }) => {
        const error = halted(subjectOf(invocation));
        if (error) refuse(failedWith(error, invocation));
        return !error;
      });
      const ending = [...state.slots].filter((slot) => halted(slot) !== undefined);
      for (const slot of ending) {
        slot.isBusy = slot.isRetiring = true;
        // The sandbox manager of each thread aborts the slot's calls, which then report the halt
        // order.
        if (inFlightIn(slot) === 0) ctx.stop(slot.ref);
      }
      return ending.length;
    },
    /** Rejects the queued calls of a run that has ended, and those that a slot may yet send back. */
    giveUp: (state, run: string, ctx) => {
      const started = [...state.slots].flatMap(({ calls }) => [...calls]);
      for (const call of [...state.waiting, ...started])
        if (runOf(call.invocation) === run) call.untilMs = Number.NEGATIVE_INFINITY;
      assign(state, ctx);
    },
    counts: (state, _none: void, ctx) => ({
      slots: state.slots.size,
      busy: [...state.slots].filter((slot) => slot.isBusy).length,
      waiting: state.waiting.length,
      quarantined: [...state.quarantined.values()].flatMap(({ endsAtMs, ...quarantine }) =>
        endsAtMs > ctx.clock.monotonicMs() ? [quarantine] : [],
      ),
    }),
  },
  signals: {
    /** The skill actors stop with the pool, which ends their calls and frees their hosts. Queued calls have to be ended here. */
    restarting: (state, reason, ctx) => {
      const facts = { actor: ctx.self.address, reason: describeExit(reason) };
      const error = skeinError('ACTOR_RESTARTED', facts);
      for (const { invocation, refuse } of state.waiting.splice(0))
        refuse(failedWith(error, invocation));
    },
    childFailed: (state, exit, ctx) => {
      const slot = [...state.slots].find(({ ref }) => ref.incarnation === exit.child.incarnation);
      ctx.system.logExit('skill actor failed', exit);
      if (slot) state.slots.delete(slot);
      if (slot?.isOpening) countFailedStart(state, slot, exit.reason);
      ctx.stop(exit.child);
      assign(state, ctx);
    },
    childStopped: (state, exit, ctx) => {
      for (const slot of state.slots) {
        if (slot.ref.incarnation === exit.child.incarnation) state.slots.delete(slot);
      }
      assign(state, ctx);
    },
  },
});

/** Returns the error of a halt order or a quarantine that covers the call. */
function whyBarred(
  state: PoolState,
  { invocation, key }: Pick<QueuedCall, 'invocation' | 'key'>,
  { clock }: ActorContext,
): SkeinError | undefined {
  const halted = state.halted?.(subjectOf(invocation));
  if (halted) return halted;
  const quarantined = state.quarantined.get(key);
  if (quarantined && quarantined.endsAtMs > clock.monotonicMs())
    return skeinError('SKILL_QUARANTINED', quarantined);
  state.quarantined.delete(key);
  return undefined;
}

/** The calls of a run are named `run/step/index`. */
const runOf = ({ task = '' }: Invocation): string => task.split('/', 1)[0] ?? '';

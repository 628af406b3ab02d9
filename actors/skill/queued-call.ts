/** Sends a queued call to the skill actor that the scheduler has chosen, and handles the answer. */

import { type ActorContext, type RefOf, recordPause } from '../../kernel/index.ts';
import { isBatchable } from '../../sandbox/index.ts';
import type { linesActor } from '../effects/effects-actor.ts';
import { type Execution, executionOf, type Invocation } from '../execution.ts';
import type { QueuedCall, Slot } from '../scheduler/model.ts';
import { compartmentsOf, isLoading } from '../scheduler/shared-hosts.ts';
import { turnAttributes } from './call-spans.ts';
import { GRACE_MS, MOVES_MAX, type PoolState } from './pool-state.ts';
import { type CallEnd, refOf } from './slots.ts';

/** The wait reason that a trace shows for a call that is queued for a slot. */
export const SLOT_WAIT = 'for a free slot';
/** A call stays queued this much longer than its caller waits, so that the caller reports its own timeout. */
const TIMEOUT_LAG_MS = 100;

/** Creates the queue entry for the current message. `resolve` gets the call's execution. */
export function queuedCall(
  state: PoolState,
  invocation: Invocation,
  resolve: (execution: Execution) => void,
  ctx: ActorContext,
): QueuedCall {
  const { system, trace, clock, deadlineMs = Infinity } = ctx;
  const { ask, tell } = ctx.detached();
  const {
    skill,
    tenant,
    avoidThreads,
    place,
    lane,
    packages,
    onStart,
    isCompact,
    rebuildsLane,
    isBackground = false,
    startByMs = Infinity,
    ...asked
  } = invocation;
  const [sinceMs, sinceWallMs] = [clock.monotonicMs(), clock.wallMs()];
  const endsAtMs = sinceMs + (invocation.timeLeftMs ?? Infinity);
  let moves = MOVES_MAX;
  const start = (slot: Slot, isOffered: boolean): void => {
    onStart?.();
    recordPause(trace, SLOT_WAIT, sinceWallMs, clock.wallMs(), turnAttributes(asked, trace));
    const compartments = compartmentsOf(slot);
    const request = {
      ...asked,
      ...(compartments && { compartments }),
      ...(isLoading(slot) && { skill: slot.workload.skill }),
      policyGeneration: state.policyGeneration?.() ?? 0,
      ...(asked.entry?.kind === 'actor' && !slot.mayHold && { yieldsHost: true }),
      ...(isOffered && { isOffered }),
      ...(endsAtMs < Infinity && { timeLeftMs: endsAtMs - clock.monotonicMs() }),
    };
    const { cpuMs, wallMs } = request.resources;
    const timeoutMs = cpuMs + wallMs + GRACE_MS;
    const answer = ask(refOf(state, slot), 'invoke', request, { timeoutMs });
    ctx.pipeToSelf(answer, 'callOver', (result): CallEnd => {
      const { execution, hostBytes, hasOutgrownHost } =
        result.kind === 'answered' ? result.value : {};
      return { call, slot, execution, hostBytes, hasOutgrownHost };
    });
    void answer.then(async (result) => {
      // A call that certainly had no effect is sent again: it was declined, or its actor was ending.
      const isAgain =
        result.kind === 'answered'
          ? result.value.execution.isDeclined
          : result.kind === 'not-delivered' && --moves >= 0;
      if (isAgain && tell(ctx.self, 'again', call).kind === 'accepted') return;
      const execution =
        result.kind === 'answered'
          ? result.value.execution
          : executionOf(result, invocation, slot.thread);
      // A reply bypasses mailboxes, so the run could otherwise end before its lines are forwarded.
      if (state.lines && execution.usage.logBytes > 0)
        await system.ask(state.lines as RefOf<typeof linesActor>, 'flush', undefined);
      resolve(execution);
    });
  };
  const call: QueuedCall = {
    invocation,
    sinceMs,
    untilMs: Math.min(endsAtMs, Math.min(deadlineMs, startByMs) + TIMEOUT_LAG_MS),
    failedStarts: 0,
    isBatchable: isBatchable(invocation),
    isBackground,
    start,
    refuse: resolve,
  };
  return call;
}

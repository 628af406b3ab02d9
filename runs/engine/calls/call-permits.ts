/** Gets the permits that a run's calls of tools need before they may start. */
import type { Json, WaitReason } from '../../../contracts/index.ts';
import { delayedStartOf, rateOfStart } from '../../flow/delayed-starts.ts';
import { holdMsOf } from '../../limits/breaker.ts';
import type { CallLimiter, Permit, PermitRecord } from '../../limits/call-limiter.ts';
import { callIdOf, type Dependency, type LimitedCall } from '../../limits/dependency.ts';
import type { RunContext } from '../run/run-context.ts';
import type { RunEnd } from '../run/state-machine.ts';
import type { LiveCall } from './live-step.ts';

/** A call of a tool, with the tool as it is declared now. */
export interface PermitRequest {
  readonly call: LiveCall;
  readonly dependency: Dependency;
  /** Returns whether the call still waits for a replica's slot, for which it keeps its permit. */
  readonly keepsPermit?: () => boolean;
  /** The limit that the node's embedded tools share, if it has one. */
  readonly slots?: Dependency | undefined;
}

/** The permit that a run needs after a delay of its first calls of a tool, and those of the calls that wait for it. */
interface DelayedStart {
  readonly request: LimitedCall;
  readonly waiting: Map<LiveCall, () => void>;
}

export class CallPermits {
  readonly #run: RunContext;
  readonly #limiter: CallLimiter;
  /** By tool. Null once the run has called it. */
  readonly #starts = new Map<string, DelayedStart | null>();

  constructor(run: RunContext, limiter: CallLimiter) {
    this.#run = run;
    this.#limiter = limiter;
  }

  /** Returns why a call must wait, and queues it. If there is no reason, `take` returns its permit. */
  check(request: PermitRequest, onChange: () => void): WaitReason | undefined {
    const slot = this.#slotOf(request);
    if (!slot) return this.#checkTool(request, onChange);
    // A call takes no slot while its tool's own limits delay it, so that other tools can use that.
    const keepsPermit = keeper(this.#limiter, slot.id, undefined);
    const reason = this.#checkTool({ ...request, keepsPermit }, onChange);
    if (reason) this.#limiter.withdraw(slot.id);
    return reason ?? this.#limiter.check(slot, onChange);
  }

  #checkTool(request: PermitRequest, onChange: () => void): WaitReason | undefined {
    const start = this.#delayedStartOf(request);
    if (start) {
      start.waiting.set(request.call, onChange);
      const notifyAll = (): void => {
        for (const notify of start.waiting.values()) notify();
      };
      const reason = this.#limiter.check(start.request, notifyAll);
      if (reason) {
        this.#limiter.withdraw(this.#idOf(request.call));
        return reason === 'checking' ? reason : 'workflowRateLimit';
      }
    }
    return this.#limiter.check(this.#limitedCall(request), onChange);
  }

  take(request: PermitRequest): Permit {
    const { wanted: tool } = request.call;
    const own = this.#limiter.take(this.#limitedCall(request));
    const slot = this.#slotOf(request);
    const permit = slot ? both(own, this.#limiter.take(slot)) : own;
    const start = this.#starts.get(tool);
    this.#starts.set(tool, null);
    return start ? both(permit, this.#limiter.take(start.request)) : permit;
  }

  /** Takes back a call that has not reached its replica, so that it still counts as the first of its tool. */
  reopen({ wanted: tool }: LiveCall): void {
    if (this.#starts.get(tool) === null) this.#starts.delete(tool);
  }

  /** Counts a call that an earlier incarnation has sent. */
  occupy(call: LiveCall, record: PermitRecord): Permit {
    const dependency = { owner: record.owner, name: call.wanted, isRemote: true };
    return this.#limiter.occupy(this.#limitedCall({ call, dependency }), record);
  }

  withdraw(call: LiveCall): void {
    const start = this.#starts.get(call.wanted);
    this.#limiter.withdraw(this.#idOf(call));
    this.#limiter.withdraw(this.#slotIdOf(call));
    if (!start?.waiting.delete(call) || start.waiting.size > 0) return;
    this.#limiter.withdraw(start.request.id);
    this.#starts.delete(call.wanted);
  }

  /** Ends this incarnation. */
  release(end: RunEnd['kind']): void {
    const { runId } = this.#run.args;
    if (end === 'suspended') this.#limiter.suspend(runId);
    else this.#limiter.withdrawRun(runId);
  }

  #idOf({ step, call }: LiveCall): string {
    return callIdOf(this.#run.args.runId, step.id, call);
  }

  #slotIdOf(call: LiveCall): string {
    return `${this.#idOf(call)}/slot`;
  }

  #slotOf({ call, slots: dependency }: PermitRequest): LimitedCall | undefined {
    if (!dependency) return undefined;
    const { runId, tenant } = this.#run.args;
    const runStartMs = this.#run.record.startedAtMs;
    return {
      dependency,
      id: this.#slotIdOf(call),
      runId,
      runStartMs,
      tenant,
      attempt: call.attempt,
      input: null,
    };
  }

  #limitedCall({ call, dependency, keepsPermit }: PermitRequest): LimitedCall {
    const { runId, tenant } = this.#run.args;
    const { state, isHeldAsFailing, failingSinceMs, startWallMs } =
      this.#run.recordOf(call.step.id, call.call) ?? {};
    return {
      dependency,
      id: this.#idOf(call),
      runId,
      runStartMs: this.#run.record.startedAtMs,
      tenant,
      attempt: call.attempt,
      isNeverRetried: (call.step.retry?.attempts ?? 1) === 1,
      input: call.input as Json,
      wasHeldAsFailing: state === 'waiting' && isHeldAsFailing === true,
      overdueAtMs: (failingSinceMs ?? startWallMs ?? call.startWallMs) + holdMsOf(call.step),
      ...(keepsPermit && { keepsPermit }),
    };
  }

  #recordedReason({ step, call }: LiveCall): WaitReason | undefined {
    const { state, waitsFor } = this.#run.recordOf(step.id, call) ?? {};
    if (state !== 'waiting' || waitsFor?.kind !== 'tool') return undefined;
    return waitsFor.reason ?? 'noReplica';
  }

  #delayedStartOf({ call, keepsPermit }: PermitRequest): DelayedStart | undefined {
    const { record } = this.#run;
    const { wanted: tool, step } = call;
    if (this.#starts.has(tool)) return this.#starts.get(tool) ?? undefined;
    const gate = rateOfStart(record, step.id, tool);
    if (!gate) return undefined;
    const request = delayedStartOf(record, tool, gate);
    const wasDelayed = (this.#recordedReason(call) ?? 'checking') !== 'checking';
    // A call that was not delayed must not overtake those that were.
    if (!wasDelayed && !this.#limiter.isInUse(request.dependency)) return undefined;
    const start = {
      request: { ...request, keepsPermit: keeper(this.#limiter, this.#idOf(call), keepsPermit) },
      waiting: new Map(),
    };
    this.#starts.set(tool, start);
    return start;
  }
}

/** The result outlives a suspended run, so it must not refer to it. */
const keeper =
  (limiter: CallLimiter, id: string, awaitsSlot: (() => boolean) | undefined) => (): boolean =>
    limiter.reasonOf(id) !== undefined || awaitsSlot?.() === true;

const both = (own: Permit, other: Permit): Permit => ({
  record: own.record,
  awaitsStart: true,
  report: own.report,
  start: () => {
    own.start();
    other.start();
  },
  release: (afterMs) => {
    own.release(afterMs);
    other.release();
  },
});

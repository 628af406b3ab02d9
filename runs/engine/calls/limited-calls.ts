/** Holds back a run's calls of embedded tools, and its calls that a host's limits have stopped, until it is their turn. */
import { hostWaitIn } from '../../../contracts/index.ts';
import type { CallLimiter } from '../../limits/call-limiter.ts';
import { type Dependency, toolSlotsOf } from '../../limits/dependency.ts';
import type { RunContext } from '../run/run-context.ts';
import { placeOf } from './attempt.ts';
import type { CallPermits } from './call-permits.ts';
import type { CallWaits } from './call-waits.ts';
import type { LiveCall } from './live-step.ts';
import { isInDoubtAfterCancel } from './workflow-call-options.ts';

export class LimitedCalls {
  readonly #run: RunContext;
  readonly #waits: CallWaits;
  readonly #permits: CallPermits;
  readonly #limiter: CallLimiter;
  readonly #slots: Dependency | undefined;

  constructor(run: RunContext, waits: CallWaits, permits: CallPermits) {
    this.#run = run;
    this.#waits = waits;
    this.#permits = permits;
    const { limiter, toolConcurrency } = run.args.workflows;
    this.#limiter = limiter;
    this.#slots = toolConcurrency ? toolSlotsOf(run.system.node, toolConcurrency) : undefined;
  }

  /** Passes an attempt of an embedded tool to `execute` once it has its permit. */
  admit(call: LiveCall, dependency: Dependency, execute: (call: LiveCall) => void): void {
    const run = this.#run;
    const again = (): void => this.admit(call, dependency, execute);
    const { state, error, lost } = run.recordOf(call.step.id, call.call) ?? {};
    const request = { call, dependency, slots: this.#slots };
    const reason = this.#permits.check(request, this.#waits.notifier(call, again));
    const hasWaited = state === 'waiting';
    const isUnwanted = !isInDoubtAfterCancel(call, { error, lost }, call.skill.manifest.effects);
    const cancellation = (reason || hasWaited) && isUnwanted && call.live.cancellation;
    if (reason || cancellation || (hasWaited && run.isDraining)) {
      this.#waits.forTool(call, reason ?? 'checking', null, again);
      if (!cancellation) return;
      this.#waits.end(call);
      this.#permits.withdraw(call);
      return run.calls.complete(call.live, call.call, { ok: false, error: cancellation });
    }
    this.#waits.end(call);
    if (hasWaited) run.emit({ type: 'attempt.recovered', ...placeOf(call) });
    execute({ ...call, permit: this.#permits.take(request) });
  }

  /**
   * Calls `resume` when a call that a host's limits have delayed may repeat its request, which then finds its
   * permit reserved. Returns false if something else has delayed the call.
   */
  awaitHost(call: LiveCall, isNew: boolean, resume: () => void): boolean {
    const run = this.#run;
    const { isDelayed, error } = run.recordOf(call.step.id, call.call) ?? {};
    const wait = isDelayed ? hostWaitIn(error) : undefined;
    if (!wait) return false;
    const again = (): void => void this.awaitHost(call, isNew, resume);
    const { cancellation } = call.live;
    const stopped = cancellation ?? run.whyStopped();
    const { runId, tenant } = run.args;
    const request = {
      dependency: this.#limiter.hostDependency(wait.host),
      id: wait.call,
      runId,
      runStartMs: run.record.startedAtMs,
      tenant,
      attempt: call.attempt,
      input: wait.request,
      wasHeldAsFailing: !isNew && wait.reason === 'failing',
    };
    const reason = !stopped && this.#limiter.check(request, this.#waits.notifier(call, again));
    if (reason) {
      this.#waits.add(call, reason, again, isNew);
      return true;
    }
    this.#waits.end(call);
    if (stopped) {
      this.#limiter.withdraw(wait.call);
      run.calls.complete(call.live, call.call, { ok: false, error: stopped });
    } else resume();
    return true;
  }
}

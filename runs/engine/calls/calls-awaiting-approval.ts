/** The calls of a run that wait for human approval, and resume from their recorded effects once they have it. */
import { type Execution, failedWith } from '../../../actors/index.ts';
import { isOutage, type Result, type SkeinError } from '../../../contracts/index.ts';
import type { ActorContext } from '../../../kernel/index.ts';
import type { RunContext } from '../run/run-context.ts';
import { decisionOn } from './approval-waits.ts';
import { invocationOf } from './attempt.ts';
import { endIfCancelled } from './call-endings.ts';
import { loadHeld, storeHeld } from './held-calls.ts';
import type { LiveCall } from './live-step.ts';

/** The polling interval for a call that awaits approval while the run is otherwise active. */
const APPROVAL_POLL_MS = 500;

/** What follows the decision of the approvers. */
export interface AfterApproval {
  readonly schedule: (call: LiveCall) => void;
  readonly onRefused: (call: LiveCall, execution: Execution) => void;
}

export class CallsAwaitingApproval {
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  readonly #next: AfterApproval;

  constructor(run: RunContext, ctx: ActorContext, next: AfterApproval) {
    this.#run = run;
    this.#ctx = ctx;
    this.#next = next;
  }

  /** Makes a call wait for approval. The skill does not keep running in the meantime. */
  start(call: LiveCall, execution: Execution, error: SkeinError): void {
    const { approval, action, risk, expiresAtMs } = (error as SkeinError<'APPROVAL_REQUIRED'>)
      .details;
    const place = { step: call.step.id, call: call.call };
    const held = { approval, action, risk, expiresAtMs, usage: execution.usage };
    this.#run.emit({
      type: 'step.waiting',
      ...place,
      ...held,
      ...storeHeld(call, execution, this.#run.log),
    });
    this.check(call);
  }

  check(call: LiveCall): void {
    if (endIfCancelled(this.#run.calls, call)) return;
    call.live.interruptWait = () => endIfCancelled(this.#run.calls, call);
    const approval = this.#approvalOf(call);
    const decision = decisionOn(approval, this.#run.args.approvals, this.#run.system);
    this.#run.after(decision, (decided) => this.#decided(call, decided));
  }

  #approvalOf({ step, call }: LiveCall): string {
    const { waitsFor } = this.#run.recordOf(step.id, call) ?? {};
    return waitsFor?.kind === 'approval' ? waitsFor.approval : '';
  }

  #decided(call: LiveCall, decision: Result<'go' | 'wait'>): void {
    const { step, call: index, live } = call;
    const stopped = live.cancellation ?? this.#run.whyStopped();
    if (stopped) return this.#run.calls.complete(live, index, { ok: false, error: stopped });
    if (!decision.ok && isOutage(decision.error)) return this.#run.interrupt(decision.error);
    if (!decision.ok)
      return this.#next.onRefused(call, failedWith(decision.error, invocationOf(call)));
    if (decision.value === 'wait')
      return this.#ctx.after(`look ${step.id}/${index}`, APPROVAL_POLL_MS, 'due', () =>
        this.check(call),
      );
    live.interruptWait = undefined;
    this.#run.after(loadHeld(this.#run, this.#run.recordOf(step.id, index)), (held) => {
      if (!held.ok) return this.#run.interrupt(held.error);
      const error = live.cancellation ?? this.#run.whyStopped();
      if (error) return this.#run.calls.complete(live, index, { ok: false, error });
      const approval = this.#approvalOf(call);
      this.#run.emit({ type: 'step.resumed', step: step.id, call: index, approval });
      this.#next.schedule({ ...call, resumes: held.value });
    });
  }
}

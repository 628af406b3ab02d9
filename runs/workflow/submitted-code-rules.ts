/**
 * The rules for a run of submitted code, which is not trusted to end or to handle a doubtful effect. The
 * run ends without consulting the code when it is cancelled, when a call exceeds a limit or may have taken
 * effect, and when it cannot finish.
 */
import { skeinError } from '../../contracts/index.ts';
import { atCall } from '../code/code-error.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { RunFailure } from '../history/events.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';
import type { CommandSteps } from './command-steps.ts';

/** Code that caught one of these failures might well repeat an effect, or loop in vain. */
const UNCATCHABLE: readonly string[] = [
  'EFFECT_UNKNOWN',
  'SKILL_INPUT_TOO_LARGE',
  'BUDGET_EXCEEDED',
];

export class SealedRun {
  readonly #run: RunContext;
  readonly #steps: CommandSteps;
  readonly #history: WorkflowRecord;
  #stop: RunFailure | undefined;
  /** The number of inputs that are known not to stop the run. */
  #checked: number;

  constructor(run: RunContext, steps: CommandSteps) {
    this.#run = run;
    this.#steps = steps;
    this.#history = run.record.workflow as WorkflowRecord;
    this.#checked = this.#history.activated;
  }

  /** Whether the code gets no further input. */
  get isStopped(): boolean {
    const { inputs, commands } = this.#history;
    for (; !this.#stop && this.#checked < inputs.length; this.#checked++) {
      const { cause } = inputs[this.#checked] ?? {};
      if (cause?.type === 'run.cancelling') this.#stop = { error: cause.error };
      if (cause?.type === 'step.failed' && UNCATCHABLE.includes(cause.error.code)) {
        const { step, error } = cause;
        this.#stop = { step, error: atCall(error, { at: commands.get(step)?.at }) };
      }
    }
    return this.#stop !== undefined;
  }

  /** After a failure, calls that are executing finish, so that a retry does not make them again. */
  cancelIfStopped(): void {
    if (this.isStopped) this.#steps.cancelAll({ aborts: this.#stop?.step === undefined });
  }

  /** Returns why the run ends now, if it does. The code must have handled its inputs, or be stopped. */
  failure(): RunFailure | undefined {
    const { budget, nowMs, args } = this.#run;
    const { hasOpenCalls, nextTimerMs } = this.#steps;
    if (hasOpenCalls) return undefined;
    if (this.isStopped) return this.#stop;
    // The code receives no signals, so only a timer can continue it.
    if (nextTimerMs === undefined)
      return { error: skeinError('SKILL_NEVER_SETTLED', { skill: args.plan.plan }) };
    return nextTimerMs - nowMs > budget.leftMs ? { error: budget.outOfTime() } : undefined;
  }
}

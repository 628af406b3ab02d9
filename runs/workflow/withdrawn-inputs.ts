/**
 * Decides which failures a retry takes back, by replaying the code without them. If it issues the same
 * commands without a failure, the call merely takes longer.
 */
import {
  type Failure,
  failure,
  type Result,
  success,
  type WorkflowStatus,
} from '../../contracts/index.ts';
import type { LoadedRun } from '../history/load-run.ts';
import {
  isSetback,
  rewind,
  settledLength,
  type WorkflowRecord,
} from '../history/workflow-record.ts';

/** Gives all inputs of a run to its code. */
export type Replay = (run: LoadedRun) => Promise<Result<WorkflowStatus>>;

/** These bound the search in a long history with many handled failures. */
const REPLAYS_MAX = 512;
const REPLAYED_INPUTS_MAX = 100_000;

/** Returns a copy of a run with the inputs that its code gets after a retry. */
export function rewound(run: LoadedRun, withdrawn: readonly number[]): LoadedRun {
  const { record } = run.past;
  if (!record.workflow) return run;
  const workflow = { ...record.workflow };
  rewind(workflow, { withdrawn });
  return { ...run, past: { ...run.past, record: { ...record, workflow } } };
}

const hasStopped = ({ ending, cancelling }: WorkflowStatus): boolean =>
  ending !== undefined || cancelling.length > 0;

/** One search. Inputs are named by their positions. */
export class WithdrawnInputs {
  readonly #run: LoadedRun;
  readonly #history: WorkflowRecord;
  readonly #replay: Replay;
  readonly #setbacks: readonly number[];
  /** The failure that ended the run, or -1. */
  readonly #fatal: number;
  #replaysLeft: number;
  #unavailable: Failure | undefined;

  constructor(run: LoadedRun, history: WorkflowRecord, replay: Replay) {
    const { outcome } = run.past.record;
    const { inputs } = history;
    const failedStep = outcome?.ok === false ? outcome.step : undefined;
    this.#run = run;
    this.#history = history;
    this.#replay = replay;
    this.#setbacks = inputs.flatMap(({ cause }, at) => (isSetback(cause) ? at : []));
    this.#fatal = inputs.findIndex(({ cause }) => 'step' in cause && cause.step === failedStep);
    this.#replaysLeft = Math.min(REPLAYS_MAX, 4 + REPLAYED_INPUTS_MAX / inputs.length);
  }

  /**
   * Returns the inputs to take back, which exclude the failures of `finalSteps`. Fails if the sandbox is
   * unavailable, and with RUN_CONFLICT if the code has acted on the failure that ended the run, or would
   * fail again at once and does not change.
   */
  async find(
    finalSteps: ReadonlySet<string>,
    hasNewCode: boolean,
  ): Promise<Result<readonly number[]>> {
    const independent = await this.#independent(
      this.#setbacks.filter((at) => !finalSteps.has(this.#stepAt(at))),
    );
    const wanted = independent && (await this.#withoutAborted(independent));
    const withdrawn = wanted && (await this.#withoutAbandoned(wanted));
    const isFutile = !withdrawn || (!hasNewCode && (await this.#failsAgain(withdrawn)));
    if (this.#unavailable) return this.#unavailable;
    if (!isFutile) return success(withdrawn);
    const { runId } = this.#run.definition;
    return failure('RUN_CONFLICT', { runId, state: 'past its failure', wish: 'retry' });
  }

  /** Returns the candidates on which no command depends, or undefined if one depends on the fatal failure. */
  async #independent(candidates: readonly number[]): Promise<readonly number[] | undefined> {
    const settled = settledLength(this.#history);
    // The failures after the fatal one would end the run in its place.
    const from = this.#fatal < 0 ? settled : Math.min(settled, this.#fatal);
    let found = candidates.filter((at) => at >= from);
    if (from < settled && !(await this.#statusWithout(found))) return undefined;
    const groups = [candidates.filter((at) => at < from)];
    // Half of the replays are left for the next stage.
    const reserved = this.#replaysLeft / 2;
    while (this.#replaysLeft > reserved) {
      const group = groups.pop() ?? [];
      if (group.length === 0) break;
      if (await this.#statusWithout([...group, ...found])) found = [...group, ...found];
      else if (group.length > 1)
        groups.push(group.slice(0, group.length >> 1), group.slice(group.length >> 1));
    }
    return found;
  }

  /** A call that the code would abort again stays cancelled. */
  async #withoutAborted(candidates: readonly number[]): Promise<readonly number[]> {
    if (candidates.every((at) => at === this.#fatal)) return candidates;
    const aborted = new Set((await this.#statusWithout(candidates))?.aborted);
    return candidates.filter((at) => !aborted.has(this.#seqAt(at)));
  }

  /**
   * Code that has reacted to a failure, a timer or a signal may have given up its earlier calls, and
   * compensated for them. Such a call is repeated only if the code still depends on its result.
   */
  async #withoutAbandoned(candidates: readonly number[]): Promise<readonly number[]> {
    const { inputs, commands } = this.#history;
    const taken = new Set(candidates);
    const { commands: issuedBefore = 0 } =
      inputs
        .slice(0, settledLength(this.#history))
        .findLast(({ cause }, at) =>
          cause.type === 'step.succeeded'
            ? commands.get(cause.step)?.via === 'timer'
            : cause.type !== 'workflow.received' && !taken.has(at),
        ) ?? {};
    const inDoubt = candidates.filter((at) => {
      const { cause } = inputs[at] ?? {};
      // A cancelled call has not failed, and was still under way when the run ended.
      const hasFailed = cause?.type === 'step.failed' && cause.error.code !== 'RUN_CANCELLED';
      return hasFailed && at !== this.#fatal && this.#seqAt(at) <= issuedBefore;
    });
    const retried = inDoubt.length > 0 && (await this.#statusWithout(candidates));
    const continues = retried && !hasStopped(retried);
    for (const at of inDoubt)
      if (!continues || !(await this.#matters(at, candidates))) taken.delete(at);
    return [...taken];
  }

  /** Returns whether a failure alone stops the code, or the code waits for that call before it stops. */
  async #matters(at: number, candidates: readonly number[]): Promise<boolean> {
    if (this.#replaysLeft <= 0) return false;
    const alone = await this.#statusWithout(candidates.filter((other) => other !== at));
    if (alone && hasStopped(alone)) return true;
    const missing = await this.#statusWithout([at]);
    return missing !== undefined && !hasStopped(missing);
  }

  async #failsAgain(withdrawn: readonly number[]): Promise<boolean> {
    if (withdrawn.length === this.#setbacks.length) return false;
    const { ending, cancelling = [] } = (await this.#statusWithout(withdrawn)) ?? {};
    if (ending) return ending.kind !== 'value' && ending.kind !== 'continued';
    return cancelling.includes(this.#seqAt(this.#fatal));
  }

  /** Returns undefined if the code does not follow the history without these inputs. */
  async #statusWithout(withdrawn: readonly number[]): Promise<WorkflowStatus | undefined> {
    this.#replaysLeft--;
    const status = this.#unavailable ?? (await this.#replay(rewound(this.#run, withdrawn)));
    if (!status.ok && status.error.retryable) this.#unavailable = status;
    // Code that exceeds a limit makes every replay slow.
    if (!status.ok && status.error.code !== 'WORKFLOW_DIVERGED') this.#replaysLeft = 0;
    return status.ok ? status.value : undefined;
  }

  #stepAt(at: number): string {
    const { cause } = this.#history.inputs[at] ?? {};
    return cause && 'step' in cause ? cause.step : '';
  }

  #seqAt(at: number): number {
    return this.#history.commands.get(this.#stepAt(at))?.seq ?? 0;
  }
}

/**
 * Finds the failures that a retry can take back although the code has issued commands since, as other
 * branches do. If the code issues the same commands without a failure, the call merely takes longer.
 */
import { type Failure, failure, type Result, success } from '../../contracts/index.ts';
import type { LoadedRun } from '../history/load-run.ts';
import { isSetback, rewind, settledLength } from '../history/workflow-record.ts';

/** These bound the search in a long history with many handled failures. The latest failures come first. */
const REPLAYS_MAX = 256;
const REPLAYED_INPUTS_MAX = 100_000;

/** Returns a copy of a run with the inputs that its code gets after a retry. */
export function rewound(run: LoadedRun, withdrawn: readonly number[]): LoadedRun {
  const { record } = run.past;
  if (!record.workflow) return run;
  const workflow = { ...record.workflow };
  rewind(workflow, { withdrawn });
  return { ...run, past: { ...run.past, record: { ...record, workflow } } };
}

/**
 * Returns the positions of those inputs. Fails with RUN_CONFLICT if the code has acted on the failure
 * that ended the run, or if the sandbox is unavailable.
 */
export async function inputsToWithdraw(
  run: LoadedRun,
  replayProblem: (run: LoadedRun) => Promise<Failure | undefined>,
): Promise<Result<readonly number[]>> {
  const { record } = run.past;
  const { workflow: history, outcome } = record;
  if (!history) return success([]);
  const settled = history.inputs.slice(0, settledLength(history));
  const setbacks = settled.flatMap(({ cause }, at) => (isSetback(cause) ? at : []));
  const failedStep = outcome?.ok === false ? outcome.step : undefined;
  const fatalAt = settled.findIndex(({ cause }) => 'step' in cause && cause.step === failedStep);
  // The failures after the fatal one would end the run in its place.
  const required = fatalAt < 0 ? [] : setbacks.filter((at) => at >= fatalAt);
  const optional = setbacks.slice(0, setbacks.length - required.length);
  const groups = [optional, required].filter(({ length }) => length > 0);
  const replays = Math.min(REPLAYS_MAX, 2 + REPLAYED_INPUTS_MAX / settled.length);
  let withdrawn: readonly number[] = [];
  for (let count = 0; count < replays && groups.length > 0; count++) {
    const group = groups.pop() ?? [];
    const tried = [...group, ...withdrawn];
    const problem = await replayProblem(rewound(run, tried));
    if (!problem) withdrawn = tried;
    else if (problem.error.retryable) return problem;
    else if (group === required)
      return failure('RUN_CONFLICT', {
        runId: record.started.runId,
        state: 'past its failure',
        wish: 'retry',
      });
    else if (group.length > 1)
      groups.push(group.slice(0, group.length >> 1), group.slice(group.length >> 1));
  }
  return success(withdrawn);
}

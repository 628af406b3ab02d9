/** The errors of runs, their steps and their replay. */
import { type Limit, missing, row, runError, skillError } from './error-row.ts';

const RUN_STATE_PHRASES: Readonly<Record<string, string>> = {
  succeeded: 'has succeeded',
  failed: 'has failed',
  begun: 'has already started',
  continued: 'is continuing as a new run',
  'a plan': 'executes a plan, not workflow code',
  'past its failure':
    'made further calls after the one that failed, or a child that it needs did; fork it instead',
  'without its child':
    'needs the result of a child that has been erased or has expired; fork it, or retry it with new code that catches that error',
  'taken back': 'was rolled back',
};

/** Returns the words that follow "the run" for the `state` of a RUN_CONFLICT. */
export const describeRunState = (state: string): string =>
  RUN_STATE_PHRASES[state] ?? `is ${state}`;

/** Replay compares the details of TAPE_DIVERGED, so their fixed values are reworded only here. */
function describeDivergence(found: string, expected: string): string {
  const recording =
    expected === 'the end of the run' || expected === 'no further call'
      ? 'the recording has no further calls or results'
      : `the recording has ${expected}`;
  if (found === 'the end of the run') return `the replay finished, but ${recording}`;
  if (found === 'a wait for an answer')
    return `the replay is waiting for the result of a host call, but ${recording}`;
  return `the replay called ${found}, but ${recording}`;
}

export const RUN_ERRORS = {
  RUN_NOT_FOUND: missing<{ runId: string }>(
    (d) => `run ${d.runId} was not found`,
    'List the runs with `skein runs` and give the full ID. Each data directory has its own runs, so check --data.',
  ),
  SCHEDULE_NOT_FOUND: missing<{ schedule: string }>(
    (d) => `schedule ${d.schedule} was not found`,
    '`skein schedules` lists the configured schedules. To list or control those that a tenant has set, add `--tenant NAME`.',
  ),
  RUN_INTERRUPTED: row(
    'run',
    503,
    1,
    'final',
  )<{ runId: string; reason: string }>(
    (d) => `${d.runId} has not finished: ${d.reason}`,
    'The run is not lost. A suspended run resumes when its wait ends, and an interrupted one on another node or when its node restarts. `skein runs show ID` shows its state.',
  ),
  SIGNAL_MISSED: runError<{ step: string; signal: string }>(
    (d) => `step ${d.step}: timed out waiting for the signal ${d.signal}`,
    'Start waiting again with `skein runs retry ID`, then send the signal with `skein runs signal ID NAME`.',
  ),
  TURNS_EXCEEDED: runError<{ step: string; turns: number }>(
    (d) =>
      `step ${d.step}: the skill still requests tool calls after the limit of ${d.turns} turns`,
    'Raise the step’s `turns` in the plan, or give it a smaller task. `skein runs show ID --step STEP` lists its tool calls.',
  ),
  RUN_CONFLICT: row(
    'run',
    409,
    1,
    'final',
  )<{ runId: string; state: string; wish: string }>(
    (d) =>
      `cannot ${d.wish} ${d.runId}: the run ${describeRunState(d.state)}${d.wish === 'fork' ? ', and only a finished run can be forked' : d.state === 'paused' ? '; `skein runs resume` resumes it' : ''}`,
    'The run’s current state does not allow this operation. `skein runs show ID` shows the state. A finished run that cannot be retried, such as a compensated one, can be started again as a new run with `skein fork ID`.',
  ),
  TRACE_NOT_FOUND: missing<{ correlationId: string }>(
    (d) => `no trace was found for ${d.correlationId}`,
    'List the traces with `skein traces`. A trace is deleted when the retention period of its run ends, or when the run or its tenant is erased, and a busy node keeps those of only some actor turns.',
  ),

  CONDITION_FAILED: runError<{ step: string; when: string; reason: string }>(
    (d) => `step ${d.step}: the condition ${d.when} could not be evaluated: ${d.reason}`,
    'Correct the step’s `when` in the plan. Use has(steps.fetch.price) to test for a field that may be missing.',
  ),
  UNDO_FAILED: runError<{ step: string; reason: string; why: string }>(
    (d) =>
      `the compensation for step ${d.step} failed: ${d.reason}; the run was being rolled back because of: ${d.why}`,
    'The effects of this step, and possibly of earlier steps, are still in place. Fix the cause, then continue the rollback with `skein runs retry ID`.',
  ),
  EFFECT_REPEATED: runError<{ steps: readonly string[]; from: string; first?: string }>(
    (d) =>
      `restarting from step ${d.from} would repeat steps that may have had side effects: ${d.steps.join(', ')}${d.first === undefined ? '' : `. The run made calls after its failure; if they undid the steps that the fork reuses, fork from ${d.first} instead`}`,
    'To repeat them anyway, pass `--yes` (`mayRepeat` in the HTTP API). To repeat fewer steps, set `from` to a later step.',
  ),
  TAPE_DIVERGED: skillError<{ skill: string; at: number; found: string; expected: string }>(
    (d) =>
      `the replay of ${d.skill} diverged from the recording at host call ${d.at}: ${describeDivergence(d.found, d.expected)}`,
    'A replay must make the same host calls (calls through ctx) as the recorded execution. Check whether the skill’s code has changed since the run; if not, the skill is not deterministic.',
  ),
  TAPE_MISSING: skillError<{ skill: string; reason: string }>(
    (d) => `a call of ${d.skill} cannot be replayed: ${d.reason}`,
    'docs/guides/replay.md describes what the event history stores for replay.',
  ),

  STEP_SKIPPED: runError<{ step: string; because: string }>(
    (d) => `step ${d.step} was not run because ${d.because}`,
    'Check the outcome of the step that this step depends on.',
  ),
  REFERENCE_UNRESOLVED: runError<{ step: string; reference: string; reason: string }>(
    (d) => `step ${d.step}: the reference ${d.reference} has no value: ${d.reason}`,
    'Compare the reference with the actual output of the step that it refers to.',
  ),
  BUDGET_EXCEEDED: runError<Limit & { budget: string; of?: string; left?: number; next?: number }>(
    ({ budget, limit, unit, used, left = 0, next = 0, of = 'the run' }) =>
      left > 0
        ? `${of} has ${Math.floor(left)} left of its budget of ${limit} ${unit}${unit === budget ? '' : ` ${budget}`}, and its next call may need ${Math.ceil(next)}`
        : `${of} has exhausted its budget of ${limit} ${unit}${unit === budget ? '' : ` ${budget}`}${used === undefined ? '' : ` (used ${used})`}`,
    'Raise `budget` in the plan or in the workflow’s options, or do less work. `skein runs retry ID` resumes the run with a fresh budget of the same size.',
  ),
  RUN_EXPIRED: runError<{ startBy: string }>(
    (d) => `the run did not start by its deadline, ${d.startBy}, so none of it was executed`,
    'It was queued behind other runs or by flow control. `skein runs retry ID` executes it regardless of the deadline.',
  ),
  RUN_CANCELLED: runError<{ reason: string }>(
    (d) => `the run was cancelled: ${d.reason}`,
    'Start a new run if the work is still needed.',
  ),
} as const;

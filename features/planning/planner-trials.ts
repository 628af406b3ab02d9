/** Has two versions of a planner skill plan the same goals, runs their plans, and judges the results. */
import { hashOf } from '../../actors/index.ts';
import {
  type AgentProfile,
  addUsage,
  diagnosisOf,
  failure,
  type Json,
  NO_USAGE,
  preview,
  type Result,
  type RunId,
  type SkeinError,
  thrownStatusOf,
  valueIn,
} from '../../contracts/index.ts';
import { choiceOf } from './choose-planner.ts';
import type { GoalHost } from './goal-host.ts';
import { withoutLogs } from './goal-run.ts';
import { prepareGoal } from './goals.ts';
import type { Trial } from './planner-comparison.ts';

export { comparePlanners } from './planner-comparison.ts';

/** A goal with the result that it must have. */
export interface GoalExample {
  /** Locates the example for the user, as in `line 7`. */
  readonly place: string;
  readonly goal: string;
  readonly input?: Json;
  readonly output?: Json;
  /** The goal must fail. A string must occur in the error's message. */
  readonly error?: true | string;
}

export interface JudgedTrial extends Trial {
  /** What the version got instead, if it missed the goal. */
  readonly miss?: string;
  readonly runs: readonly RunId[];
}

export interface PlannerContest {
  readonly host: GoalHost;
  readonly profile: AgentProfile;
  /** The version in use and the candidate, as `NAME@VERSION`. */
  readonly versions: readonly [string, string];
  readonly examples: readonly GoalExample[];
  readonly note: (line: string) => void;
}

/** Planners are not shown these runs as experience, so the second version knows no more than the first. */
const LABELS = { experiment: 'evolution' };

/** An outage says nothing about the version that met it. But a plan is to blame for a service that it chose to call. */
function isOutage(error: SkeinError, isOfPlanning: boolean): boolean {
  const { triage } = diagnosisOf(error.code, error.message, thrownStatusOf(error));
  return (
    triage === 'infrastructure' ||
    triage === 'capacity' ||
    (isOfPlanning && triage === 'dependency')
  );
}

/** @throws EVALUATION_FAILED after an outage, or the error of a node that cannot be asked, as a `SkeinException` */
export async function tryPlanners(
  contest: PlannerContest,
): Promise<readonly (readonly [JudgedTrial, JudgedTrial])[]> {
  const { versions, examples, note } = contest;
  const pairs: (readonly [JudgedTrial, JudgedTrial])[] = [];
  for (const [at, example] of examples.entries()) {
    if (at % 10 === 0) note(`Trying goal ${at + 1} of ${examples.length}`);
    // The versions take turns at going first, so that a warm cache favours neither.
    const isSwapped = at % 2 === 1;
    const first = await trialOf(contest, versions[isSwapped ? 1 : 0], example);
    const second = await trialOf(contest, versions[isSwapped ? 0 : 1], example);
    pairs.push(isSwapped ? [second, first] : [first, second]);
  }
  return pairs;
}

async function trialOf(
  { host, profile }: PlannerContest,
  skill: string,
  example: GoalExample,
): Promise<JudgedTrial> {
  const { goal, input, place } = example;
  const prepared = await prepareGoal(host, {
    goal,
    ...(input !== undefined && { input }),
    profile: { ...profile, planner: { ...choiceOf(profile), name: 'skill', skill } },
    labels: LABELS,
  });
  const { planning } = prepared;
  // Without a run, the planner has not been asked, so the profile or the node is at fault.
  if (planning.runs.length === 0) valueIn(prepared);
  const run = prepared.ok
    ? withoutLogs(valueIn(await host.execute(prepared.value.request)), prepared.value.proposal)
    : undefined;
  const result: Result<unknown> = run ?? prepared;
  if (!result.ok && isOutage(result.error, !run)) {
    const reason = `${place} has no verdict: ${result.error.code}: ${result.error.message}`;
    valueIn(failure('EVALUATION_FAILED', { skill, reason }));
  }
  const isAchieved = result.ok
    ? example.output !== undefined && hashOf(example.output) === hashOf(result.value ?? null)
    : example.error === true ||
      (example.error !== undefined && result.error.message.includes(example.error));
  const got = result.ok ? preview(result.value) : `${result.error.code}: ${result.error.message}`;
  const { cost = 0, tokens } = addUsage(planning.usage, run?.usage ?? NO_USAGE);
  return {
    isAchieved,
    ...(!isAchieved && { miss: `${place}: ${got}` }),
    cost,
    tokens,
    attempts: planning.attempts + (run?.attempts ?? 0),
    runs: [...planning.runs, ...(run ? [run.runId] : [])],
  };
}

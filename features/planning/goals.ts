/** Planning: turns a goal into a plan or code with the planner that an agent profile selects. */
import {
  type AgentProfile,
  DEFAULT_TENANT,
  failure,
  type GoalOptions,
  NO_USAGE,
  nearest,
  type PlannedGoal,
  type PlanningReport,
  type Proposal,
  type Result,
  type SkillManifest,
  success,
  within,
} from '../../contracts/index.ts';
import { CODE_RUNNER } from '../../runs/code/index.ts';
import { askPlanner } from './ask-planner.ts';
import { choiceOf } from './choose-planner.ts';
import type { GoalHost, GoalRun } from './goal-host.ts';
import { readGoal, type ValidGoal } from './goal-options.ts';
import { runOf, underProfile } from './goal-run.ts';
import { exhausted, PlanningRuns } from './planning-runs.ts';
import type { Purpose } from './validate-proposal.ts';

export { grantsOf, readAgentProfile } from './agent-profile.ts';
export { isPlannerResult } from './ask-planner.ts';
export { choiceOf } from './choose-planner.ts';
export { withoutLogs } from './goal-run.ts';
export { modelPlanner } from './model-planner.ts';
export { validateProposal } from './validate-proposal.ts';

type Reported<T> = Result<T> & { readonly planning: PlanningReport };

interface Proposed {
  readonly proposal: Proposal;
  readonly goal: ValidGoal;
  readonly skills: readonly SkillManifest[];
  readonly runs: PlanningRuns;
}

/** Ends a planner that hangs, if the profile has no `wallMs`. It leaves a slow model time for repairs. */
const PLANNING_MS = 3_600_000;
const ABORTED = failure('RUN_CANCELLED', { reason: 'planning was aborted' });
const NOTHING_SPENT: PlanningReport = { runs: [], attempts: 0, usage: NO_USAGE, elapsedMs: 0 };

/** Plans a goal for a later run, which has the whole budget. */
export async function planGoal(
  host: GoalHost,
  options: GoalOptions,
  purpose: Exclude<Purpose, 'run'> = 'keep',
): Promise<PlannedGoal> {
  const proposed = await propose(host, options, purpose);
  if (!proposed.ok) return proposed;
  return { ...success(shown(proposed.value)), planning: proposed.planning };
}

/** Plans a goal, and returns the request that runs it with the rest of the budget. */
export async function prepareGoal(
  host: GoalHost,
  options: GoalOptions,
): Promise<Reported<{ readonly proposal: Proposal; readonly request: GoalRun }>> {
  const proposed = await propose(host, options, 'run');
  if (!proposed.ok) return proposed;
  const { planning } = proposed;
  const { proposal, goal, skills, runs } = proposed.value;
  const budget = runs.left();
  const request = budget.ok ? await runOf(proposal, goal, skills, budget.value) : budget;
  if (!request.ok) return { ...request, planning };
  return { ...success({ proposal: shown(proposed.value), request: request.value }), planning };
}

const shown = ({ proposal, goal }: Proposed): Proposal =>
  proposal.kind === 'plan'
    ? { ...proposal, plan: underProfile(proposal.plan, goal, goal.profile.budget) }
    : proposal;

async function propose(
  host: GoalHost,
  options: GoalOptions,
  purpose: Purpose,
): Promise<Reported<Proposed>> {
  const read = readGoal(options);
  if (!read.ok) return { ...read, planning: NOTHING_SPENT };
  const goal = read.value;
  const all = await host.skills();
  if (!all.ok) return { ...all, planning: NOTHING_SPENT };
  const unknown = unknownSkill(goal.profile, all.value);
  if (unknown) return { ...unknown, planning: NOTHING_SPENT };
  const callable = (await host.callable?.(goal.tenant ?? DEFAULT_TENANT)) ?? success(undefined);
  if (!callable.ok) return { ...callable, planning: NOTHING_SPENT };
  if (goal.signal?.aborted) return { ...ABORTED, planning: NOTHING_SPENT };
  const versions = callable.value && new Set(callable.value);
  const skills = all.value.filter(
    (skill) =>
      isOffered(skill, goal.profile) && (versions?.has(`${skill.name}@${skill.version}`) ?? true),
  );
  const runs = new PlanningRuns(host, goal);
  const asked = new Promise<Result<Proposal>>((resolve, reject) => {
    goal.signal?.addEventListener('abort', () => resolve(ABORTED), { signal: runs.ended });
    askPlanner({ host, runs, goal, skills, purpose }).then(resolve, reject);
  });
  const { wallMs = PLANNING_MS } = goal.profile.budget ?? {};
  const answer = await within(host.timers, wallMs, asked);
  const proposal = answer === 'late' ? exhausted('wallMs', wallMs) : answer;
  await runs.close();
  const result = proposal.ok ? success({ proposal: proposal.value, goal, skills, runs }) : proposal;
  return { ...result, planning: runs.report() };
}

/** Returns ARGUMENT_INVALID for a misspelt name, which would silently keep a skill from the planner. */
function unknownSkill(profile: AgentProfile, all: readonly SkillManifest[]) {
  const known = [CODE_RUNNER, ...all.map(({ name }) => name)];
  const found = profile.skills?.find((name) => !known.includes(name));
  if (found === undefined) return undefined;
  const expected = nearest(found, known) ?? 'the name of a registered skill';
  return failure('ARGUMENT_INVALID', { argument: 'profile.skills', found, expected });
}

/** A planner is offered neither itself, nor an actor that has no function. */
function isOffered({ name, input }: SkillManifest, profile: AgentProfile): boolean {
  const [planner] = choiceOf(profile).skill?.split('@') ?? [];
  return input !== false && name !== planner && (profile.skills?.includes(name) ?? true);
}

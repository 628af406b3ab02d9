/** Finds the planner that an agent profile names. */
import type { AgentProfile, Checked, Planner, Proposal, Result } from '../../contracts/index.ts';
import { rulePlanner } from '../../runs/index.ts';
import { modelPlanner } from './model-planner.ts';
import type { PlanningRuns } from './planning-runs.ts';

export type PlannerChoice = Exclude<AgentProfile['planner'], string | undefined>;

/** The names of the built-in planners. */
export const BUILT_IN_PLANNERS: readonly string[] = ['rules', 'model', 'skill'];

/** Returns the profile's planner in its long form. */
export const choiceOf = ({ planner = 'rules' }: AgentProfile): PlannerChoice =>
  typeof planner === 'string' ? { name: planner } : planner;

/** Refuses an unknown planner, a missing option, and an option that would have no effect. */
export function checkChoice(
  profile: AgentProfile,
  ownNames: readonly string[],
): Checked<AgentProfile> {
  const { name, model, maxTokens, skill, writes } = choiceOf(profile);
  const refuse = (found: string, expected: string): Checked<never> => ({
    ok: false,
    mismatch: { pointer: '/planner', found, expected },
  });
  const known = [...BUILT_IN_PLANNERS, ...ownNames];
  if (!known.includes(name)) return refuse(`the planner ${name}`, `one of ${known.join(', ')}`);
  if (name === 'model' && model === undefined)
    return refuse('no model', '{ name: model, model: NAME }');
  if (name === 'skill' && skill === undefined)
    return refuse('no skill', '{ name: skill, skill: NAME }');
  if (name !== 'skill' && skill !== undefined)
    return refuse(`a skill for the planner ${name}`, 'a skill only for the planner skill');
  if (name === 'rules' && (model !== undefined || writes === 'code'))
    return refuse('a model or code for the planner rules', 'the planner model for those');
  if (maxTokens !== undefined && model === undefined)
    return refuse('maxTokens without a model', 'a model as well');
  return { ok: true, value: profile };
}

/** The profile must have passed `checkChoice`. */
export function plannerOf(
  profile: AgentProfile,
  own: Readonly<Record<string, Planner>>,
  runs: PlanningRuns,
): Planner {
  const { name, skill } = choiceOf(profile);
  if (skill !== undefined) return skillPlanner(skill, profile, runs);
  const all: Readonly<Record<string, Planner>> = {
    ...own,
    rules: rulePlanner,
    model: modelPlanner,
  };
  return all[name] as Planner;
}

/** The skill gets the request as its input and returns a proposal. Its only grant is the planner's model. */
function skillPlanner(skill: string, profile: AgentProfile, runs: PlanningRuns): Planner {
  const { name, resources = {} } = profile;
  const grants = modelGrantOf(choiceOf(profile));
  return {
    plan: (input) =>
      runs.call({ skill, input, grants, limits: { name, resources } }) as Promise<Result<Proposal>>,
  };
}

/** The default size of a reply, which is enough for a plan of dozens of steps. */
const REPLY_TOKENS = 4_000;

/** Returns the grants with which a planner calls its model. */
export const modelGrantOf = ({ model, maxTokens = REPLY_TOKENS }: PlannerChoice) =>
  model === undefined ? {} : { llm: { models: [model], maxTokens } };

/** A rule-based planner that turns a goal in plain words into a plan. */
import {
  failure,
  type Goal,
  knownOptions,
  type Plan,
  type Planner,
  type Result,
  type SkillManifest,
  success,
  unknownOption,
} from '../../contracts/index.ts';
import { type Candidate, candidatesOf } from './rules/candidates.ts';
import { chooseSkill } from './rules/choose-skill.ts';
import { beforeNegation, type Clause, clausesOf, splitAt, textOf } from './rules/clauses.ts';
import { type Instruction, planSteps } from './rules/plan-steps.ts';

const CLAUSES_MAX = 20;
/** Matching takes time for every word and every skill. */
const GOAL_CHARACTERS_MAX = 100_000;
const PLAN_NAME_LENGTH = 200;

/**
 * Builds a sequential plan for a goal from the given skills, without using a language model. The
 * goal is split into clauses at "then", ";" and line ends. Each clause becomes one step, which
 * calls the skill whose manifest best matches its words. The step's input comes from the URLs,
 * capitalized names, quoted texts and numbers in the clause, from the previous step, and from the
 * plan's input. The function is pure: the same arguments always give the same plan.
 * Fails with ARGUMENT_INVALID if the goal has no clause, more than 20, or more than 100,000
 * characters, or if words after a negation would select a skill. Fails with SKILL_NOT_FOUND if no
 * skill matches a clause.
 * @example
 * const goal = 'fetch the page, then count the words';
 * const plan = planFor({ goal, input: { url } }, manifests);
 * if (plan.ok) await node.execute({ target: { kind: 'plan', plan: plan.value } });
 */
export function planFor(given: Goal, skills: readonly SkillManifest[]): Result<Plan> {
  const unknown = unknownOption('planFor', knownOptions<Goal>({ goal: true, input: true }), given);
  if (unknown) return unknown;
  const made = planByRules(given, skills, undefined);
  return made.ok ? success(made.value.plan) : made;
}

/** The planner `rules`, which plans like `planFor`, and warns of words that its plan does not cover. */
export const rulePlanner: Planner = {
  ignoresHistory: true,
  plan: async (request) => {
    const made = planByRules(request, request.skills, request.memory?.agent);
    if (!made.ok) return made;
    const { plan, unused } = made.value;
    const words = [...new Set(unused)].join(', ');
    const warning = `no skill in this plan matches ${words}. Check whether a step is missing.`;
    return success({ kind: 'plan', plan, warnings: unused.length > 0 ? [warning] : [] });
  },
};

function planByRules(
  { goal, input: given }: Goal,
  skills: readonly SkillManifest[],
  agent: string | undefined,
): Result<{ readonly plan: Plan; readonly unused: readonly string[] }> {
  if (goal.length > GOAL_CHARACTERS_MAX)
    return invalidGoal(`${goal.length} characters`, `at most ${GOAL_CHARACTERS_MAX}`);
  const candidates = candidatesOf(skills);
  const clauses = clausesOf(goal).flatMap((clause) => partsOf(clause, candidates));
  if (clauses.length === 0 || clauses.length > CLAUSES_MAX)
    return invalidGoal(
      `${clauses.length} instructions`,
      `1 to ${CLAUSES_MAX}, separated by "then", semicolons or line breaks`,
    );
  const instructions: Instruction[] = [];
  for (const clause of clauses) {
    const candidate = chooseSkill(clause, candidates);
    if (!candidate) return failure('SKILL_NOT_FOUND', { skill: textOf(clause) });
    if (chooseSkill(beforeNegation(clause), candidates) !== candidate)
      return invalidGoal(
        `a negation before the words that match ${candidate.skill.name}`,
        'only what to do, because the rule planner cannot apply a negation',
      );
    instructions.push({ clause, candidate });
  }
  const { steps, input, unused } = planSteps(instructions, given, agent);
  const name = goal.slice(0, PLAN_NAME_LENGTH).toWellFormed();
  return success({ plan: { plan: name, input, steps }, unused });
}

const invalidGoal = (found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument: 'goal', found, expected });

/** Splits a clause such as "fetch it and count the words" if each part matches a different skill. */
function partsOf(clause: Clause, candidates: readonly Candidate[]): readonly Clause[] {
  const parts = splitAt(clause, ['and']).filter((part) => part.length > 0);
  const chosen = parts.map((part) => chooseSkill(part, candidates)?.skill.name);
  return chosen.includes(undefined) || new Set(chosen).size < parts.length ? [clause] : parts;
}

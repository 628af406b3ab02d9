/** A rule-based planner that turns a goal in plain words into a plan. */
import {
  failure,
  type Json,
  knownOptions,
  type Plan,
  type Result,
  type SkillManifest,
  success,
  unknownOption,
} from '../../contracts/index.ts';

/** The input of `planFor`: a goal in plain words, and optionally the input of the first step. */
export interface Goal {
  readonly goal: string;
  readonly input?: Json;
}

const CLAUSES_MAX = 20;
const GOAL_CHARACTERS_MAX = 2_000;
/** A word in a skill's name counts more than one in its description. */
const NAME_WEIGHT = 3;
const FILLER = new Set([
  'a',
  'an',
  'and',
  'the',
  'of',
  'to',
  'in',
  'it',
  'its',
  'with',
  'from',
  'for',
  'by',
  'on',
  'is',
  'as',
]);

/**
 * Builds a sequential plan for a goal from the given skills, without using a language model. The
 * goal is split into clauses at "then", ";" and line ends. Each clause becomes one step, which
 * calls the skill whose name and description share the most words with it, and receives the output
 * of the previous step. The function is pure: the same arguments always give the same plan.
 * Fails with ARGUMENT_INVALID if the goal has no clause or more than 20, and with SKILL_NOT_FOUND
 * if no skill matches a clause.
 * @example
 * const goal = 'fetch the page, then count the words';
 * const plan = planFor({ goal, input: { url } }, manifests);
 * if (plan.ok) await node.execute({ target: { kind: 'plan', plan: plan.value } });
 */
export function planFor(given: Goal, skills: readonly SkillManifest[]): Result<Plan> {
  const unknown = unknownOption('planFor', knownOptions<Goal>({ goal: true, input: true }), given);
  if (unknown) return unknown;
  const { goal, input } = given;
  const clauses = goal
    .slice(0, GOAL_CHARACTERS_MAX)
    .split(/\bthen\b|[;\n]/i)
    .map((clause) => clause.trim())
    .filter((clause) => clause !== '')
    .flatMap((clause) => partsOf(clause, skills));
  if (clauses.length === 0 || clauses.length > CLAUSES_MAX) {
    const found = `${clauses.length} instructions`;
    return failure('ARGUMENT_INVALID', {
      argument: 'goal',
      found,
      expected: `1 to ${CLAUSES_MAX}, separated by "then", semicolons or line breaks`,
    });
  }
  const steps: Plan['steps'] = [];
  for (const [index, clause] of clauses.entries()) {
    const skill = bestFor(clause, skills);
    if (!skill) return failure('SKILL_NOT_FOUND', { skill: clause });
    const before = steps.at(-1);
    steps.push({
      id: `step${index + 1}`,
      skill: `${skill.name}@${skill.version}`,
      input: before ? `\${steps.${before.id}}` : '${input}',
    });
  }
  return success({ plan: goal.slice(0, 200), input, steps });
}

/**
 * Splits a clause such as "fetch it and count the words" if each part matches a different skill.
 */
function partsOf(clause: string, skills: readonly SkillManifest[]): readonly string[] {
  const parts = clause.split(/\s+and\s+/i);
  const chosen = parts.map((part) => bestFor(part, skills)?.name);
  return chosen.includes(undefined) || new Set(chosen).size < parts.length ? [clause] : parts;
}

/**
 * Returns the words of the goal that no skill in the plan mentions. The plan may not cover what
 * they ask for.
 */
export function unplannedWords(
  goal: string,
  { steps }: Plan,
  skills: readonly SkillManifest[],
): readonly string[] {
  const chosen = new Set(steps.map(({ skill }) => skill));
  const mentioned = skills
    .filter(({ name, version }) => chosen.has(`${name}@${version}`))
    .flatMap(({ name, description }) => [...wordsOf(name), ...wordsOf(description)]);
  return [...wordsOf(goal.slice(0, GOAL_CHARACTERS_MAX))].filter(
    (word) => word !== 'then' && !mentioned.some((each) => isNear(each, word)),
  );
}

/** Matches a word with its plural, such as `count` and `counts`. */
const isNear = (one: string, other: string): boolean =>
  one === other || `${one}s` === other || one === `${other}s`;

/**
 * Returns the skill with the highest score above 0. Ties go to the first by name, then to the
 * newest in the list.
 */
function bestFor(clause: string, skills: readonly SkillManifest[]): SkillManifest | undefined {
  const wanted = wordsOf(clause);
  const scored = skills
    .map((skill) => ({ skill, score: scoreOf(skill, wanted) }))
    .filter(({ score }) => score > 0);
  scored.sort((a, b) => b.score - a.score || (a.skill.name < b.skill.name ? -1 : 1));
  return scored[0]?.skill;
}

function scoreOf({ name, description }: SkillManifest, wanted: ReadonlySet<string>): number {
  const inName = [...wordsOf(name)].filter((word) => wanted.has(word)).length;
  const inDescription = [...wordsOf(description)].filter((word) => wanted.has(word)).length;
  return NAME_WEIGHT * inName + inDescription;
}

const wordsOf = (text: string): ReadonlySet<string> =>
  new Set((text.toLowerCase().match(/[a-z0-9]+/g) ?? []).filter((word) => !FILLER.has(word)));

/** The evidence of `skein skills promote --goals`: how the plans of two versions of a planner fare. */
import { hash } from 'node:crypto';
import Type from 'typebox';
import { hashOf } from '../../actors/index.ts';
import {
  type AgentProfile,
  checker,
  closed,
  DEFAULT_TENANT,
  failure,
  type Json,
  printable,
  type SkillManifest,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { loadEvolution, loadPlannerTrials, loadPlanning } from '../../features/index.ts';
import { type Evaluation, PROMOTION_RECEIPTS_MAX } from '../../skills/index.ts';
import { goalHostOf } from '../runs/goal-host.ts';
import { profileOf } from '../runs/goal-options.ts';
import { confirm } from '../shared/confirm.ts';
import type { NodeClients } from '../shared/each-node.ts';
import { type GlobalOptions, printNote } from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { hostOf, note } from './evolution-host.ts';
import type { Version } from './lineage.ts';

export interface PlannerOptions extends GlobalOptions {
  /** The file of the goals and their expected results. */
  readonly goals: string;
  /** The file of the agent profile under which they are planned and run. */
  readonly profile?: string;
  readonly yes?: boolean;
}

type Trials = Awaited<ReturnType<typeof loadPlannerTrials>>;
type Contest = Parameters<Trials['tryPlanners']>[0];

/** Each goal takes four runs or more, one after the other. */
const GOALS_MAX = 1_000;
const MISSES_SHOWN = 3;
/** A plan that calls these would keep the command waiting. */
const WAITING_SKILLS: readonly string[] = ['signal', 'sleep'];

const checkGoal = checker(
  Type.Object(
    {
      goal: Type.String({ pattern: '\\S', takes: 'a goal in plain words' }),
      input: Type.Optional(Type.Unsafe<Json>({})),
    },
    closed,
  ),
);

/** @throws a `SkeinException` if the goals or the profile are invalid, or a trial has no verdict */
export async function compareAsPlanners(
  versions: readonly [inUse: Version, candidate: Version],
  nodes: NodeClients,
  options: PlannerOptions,
) {
  const { tryPlanners, comparePlanners } = await loadPlannerTrials();
  const [inUse, candidate] = versions.map(({ name, version }) => `${name}@${version}`) as [
    string,
    string,
  ];
  const examples = await goalsIn(options.goals);
  const profile = await profileFor(versions[0].name, options);
  const [{ ask }] = nodes;
  const runner = await hostOf(nodes, options.data);
  const local = goalHostOf(options);
  const skills = valueIn(await local.skills());
  const allowed = await ask<readonly string[]>('/v1/queries', {
    kind: 'skills',
    tenant: DEFAULT_TENANT,
  });
  const offered = (await repeatable(skills, profile, candidate)).filter((each) =>
    allowed.includes(each),
  );
  const host: Contest['host'] = {
    ...local,
    skills: async () => success(skills),
    callable: async () => success(offered),
    query: async (query) => success(await ask('/v1/queries', query)),
    execute: async (request) => success(await runner.run(request)),
  };
  const pairs = await tryPlanners({ host, profile, versions: [inUse, candidate], examples, note });
  const comparison = comparePlanners(pairs);
  const receipts: Record<string, string> = {};
  for (const run of pairs
    .flat()
    .flatMap(({ runs }) => runs)
    .slice(0, PROMOTION_RECEIPTS_MAX))
    receipts[run] = hash('sha256', Buffer.from((await runner.receipt(run)).payload, 'base64'));
  const stated = examples.map(({ place: _, ...example }) => hashOf(example)).sort();
  const evaluation: Evaluation = {
    evaluator: hashOf({ examples: stated, profile }),
    examples: examples.length,
    correct: comparison.candidate.achieved,
    correctBefore: comparison.inUse.achieved,
    replicas: 1,
  };
  if (!options.json) {
    for (const [side, version] of [inUse, candidate].entries())
      for (const miss of pairs.flatMap((pair) => pair[side]?.miss ?? []).slice(0, MISSES_SHOWN))
        printNote(printable(`${version} missed ${miss}`));
    showScores(comparison, versions);
  }
  const advice = 'Add goals on which the versions differ, or override with --force REASON.';
  return {
    comparison,
    receipts,
    evaluation,
    ...(comparison.verdict === 'not enough evidence' && { advice }),
  };
}

function showScores(
  { goals, inUse, candidate }: ReturnType<Trials['comparePlanners']>,
  versions: readonly Version[],
): void {
  const both = [inUse, candidate];
  const spending = (['cost', 'tokens', 'attempts'] as const).map((measure) => [
    measure,
    ...both.map((score) => String(Number(score[measure].toFixed(6)))),
  ]);
  const achieved = ['achieved', ...both.map((score) => `${score.achieved}/${goals}`)];
  printTable([['', ...versions.map(({ version }) => version)], achieved, ...spending], {
    right: [1, 2],
  });
}

/** The file has the form of a skill's examples, whose `input` is a goal or `{ goal, input }`. */
async function goalsIn(file: string): Promise<Contest['examples']> {
  const examples = valueIn(await (await loadEvolution()).readExamples(file, false, 'goals'));
  if (examples.length > GOALS_MAX)
    valueIn(
      failure('CONFIG_INVALID', {
        file,
        found: `${examples.length} goals`,
        expected: `at most ${GOALS_MAX}`,
      }),
    );
  return examples.map(({ input, ...example }) => {
    const checked = checkGoal(typeof input === 'string' ? { goal: input } : input);
    if (checked.ok) return { ...example, ...checked.value };
    const found = `an input that is no goal in ${example.place}`;
    return valueIn(
      failure('CONFIG_INVALID', { file, found, expected: 'a text, or { goal, input }' }),
    );
  });
}

async function profileFor(name: string, options: PlannerOptions): Promise<AgentProfile> {
  const profile = valueIn(await profileOf(options));
  if (!profile) return { name: 'default' };
  const { name: planner, skill = planner, model } = (await loadPlanning()).choiceOf(profile);
  if (profile.planner !== undefined && (planner !== 'skill' || skill.split('@')[0] !== name)) {
    const problem = { found: `the planner ${skill}`, expected: `{ name: skill, skill: ${name} }` };
    valueIn(failure('ARGUMENT_INVALID', { argument: '--profile', ...problem }));
  }
  const consent = {
    isAgreed: options.yes === true || model === undefined,
    lines: [`The plans that the model ${model} writes run with the grants of the profile.`],
    question: 'Run them? [y/N] ',
    what: `running what the model ${model} writes`,
  };
  valueIn(await confirm(consent));
  return profile;
}

/** Returns the skills whose calls change nothing, as `NAME@VERSION`. A profile may list no other. */
async function repeatable(
  skills: readonly SkillManifest[],
  profile: AgentProfile,
  planner: string,
): Promise<readonly string[]> {
  const { whyNotScorable } = await loadEvolution();
  return skills.flatMap((manifest) => {
    const { name, version } = manifest;
    const why = WAITING_SKILLS.includes(name) ? 'it waits' : whyNotScorable(manifest);
    if (why === undefined) return `${name}@${version}`;
    if (!profile.skills?.includes(name)) return [];
    const reason = `the profile lists ${name}, but ${why}; use a profile without it`;
    return valueIn(failure('EVALUATION_FAILED', { skill: planner, reason }));
  });
}

/** Checks what a planner has returned. A planner is not trusted, whoever wrote it. */
import Type from 'typebox';
import {
  checker,
  closed,
  type Failure,
  failure,
  type Json,
  type Plan,
  type PlanningRequest,
  type Proposal,
  plainCopy,
  type Result,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import {
  checkCode,
  describeSkill,
  isCallableSkill,
  type TypeCheckMode,
} from '../../runs/code/index.ts';
import {
  analysePlan,
  checkPlan,
  mergeInput,
  missingInputProblem,
  readsFiles,
  skillsOf,
} from '../../runs/index.ts';

/**
 * What the caller does with a proposal. `run` runs it with the goal's input, so nobody can add what is
 * missing. `keep` may run it later. `draft` gives it to a person to edit, without grants, so it may
 * also name files, placements and labels.
 */
export type Purpose = 'run' | 'keep' | 'draft';

export interface ProposalTerms extends Pick<PlanningRequest, 'skills' | 'input' | 'writes'> {
  readonly tenant: string;
  readonly purpose: Purpose;
}

const warnings = Type.Optional(Type.Array(Type.String(), { maxItems: 20 }));
const checkShape = checker(
  Type.Union([
    Type.Object({ kind: Type.Literal('plan'), plan: Type.Unknown(), warnings }, closed),
    Type.Object({ kind: Type.Literal('code'), source: Type.String(), warnings }, closed),
  ]),
);

const SHAPES = 'a proposal: { kind: "plan", plan } or { kind: "code", source }';
const GRANTS_DROPPED = 'the grants that the planner wrote were dropped. Only a profile can grant.';
const FILES = '${input.files}';
const NAMES_LISTED_MAX = 40;

/**
 * Returns a copy of the proposal without grants. Fails with PLAN_INVALID, CODE_INVALID, or an error
 * that a step is certain to have, such as INPUT_INVALID.
 */
export async function validateProposal(
  given: unknown,
  terms: ProposalTerms,
): Promise<Result<Proposal>> {
  const copied = plainCopy(given);
  const shaped = copied.ok ? checkShape(copied.value) : copied;
  if (!shaped.ok && Object(given).kind === undefined) return invalid('/kind', 'nothing', SHAPES);
  if (!shaped.ok) return failure('PLAN_INVALID', shaped.mismatch);
  const proposal = shaped.value;
  const { writes = proposal.kind } = terms;
  if (proposal.kind !== writes)
    return invalid('/kind', proposal.kind, `${writes}, which the profile requires`);
  if (proposal.kind === 'code') {
    const compiled = await compileProposal(proposal.source, terms, 'if-available');
    return compiled.ok ? success(proposal) : compiled;
  }
  const read = checkPlan(proposal.plan);
  if (!read.ok) return read;
  const { grants, ...plan } = read.value;
  const overreach = terms.purpose === 'draft' ? undefined : overreachOf(plan, terms.input);
  const problem = overreach ?? stepProblemOf(plan, terms);
  const all = [...(proposal.warnings ?? []), ...(grants ? [GRANTS_DROPPED] : [])];
  return problem ?? success({ kind: 'plan', plan, ...(all.length > 0 && { warnings: all }) });
}

/** Returns the code as JavaScript, and the skills that it may call. Fails with CODE_INVALID. */
export async function compileProposal(
  source: string,
  { skills, tenant }: Pick<ProposalTerms, 'skills' | 'tenant'>,
  typeCheck: TypeCheckMode,
): Promise<Result<{ readonly source: string; readonly tools: readonly string[] }>> {
  const tools = skills.filter(isCallableSkill).map(describeSkill);
  const submitted = { source, tenant, typeCheck, toolCount: tools.length };
  const checked = await checkCode({ ...submitted, describeTools: () => tools });
  if (!checked.ok) return checked;
  return success({ source: checked.value.source, tools: tools.map(({ name }) => name) });
}

const invalid = (pointer: string, found: string, expected: string): Failure =>
  failure('PLAN_INVALID', { pointer, found, expected });

/** These parts of a plan need no grant, but would let a planner reach further than its caller has allowed. */
function overreachOf(plan: Plan, input: Json | undefined): Failure | undefined {
  const refuse = (pointer: string, name: string) =>
    invalid(pointer, name, `no ${name} in a plan that a planner writes`);
  if (plan.place) return refuse('/place', 'place');
  if (plan.labels) return refuse('/labels', 'labels');
  if (plan.guards) return refuse('/guards', 'guards');
  // Each resume of a paused run renews its budget.
  if (plan.budget?.whenSpent === 'pause') return refuse('/budget/whenSpent', 'whenSpent');
  const choosesFiles = Object(plan.input).files !== undefined && Object(input).files === undefined;
  for (const [at, step] of plan.steps.entries()) {
    if (step.place) return refuse(`/steps/${at}/place`, 'place');
    if (readsFiles(step) && (step.forEach?.items !== FILES || choosesFiles)) {
      const expected = `${FILES} without a default, because only the caller can name files`;
      return invalid(`/steps/${at}/forEach/items`, 'files that the plan names', expected);
    }
  }
  return undefined;
}

function choiceAmong(skills: readonly SkillManifest[]): string {
  const isListed = skills.length > 0 && skills.length <= NAMES_LISTED_MAX;
  const names = skills.map(({ name }) => name).join(', ');
  return `one of ${isListed ? names : `the ${skills.length} offered skills`}`;
}

/** A name that is not offered could be a path, another version, or a skill that the profile excludes. */
function stepProblemOf(plan: Plan, { skills, input, purpose }: ProposalTerms): Failure | undefined {
  const offered = new Map<string, { readonly manifest: SkillManifest }>();
  for (const manifest of skills)
    for (const name of [manifest.name, `${manifest.name}@${manifest.version}`])
      offered.set(name, { manifest });
  for (const [at, step] of plan.steps.entries()) {
    const called = [...skillsOf(step), ...(step.undo ? [step.undo.skill] : [])];
    const unknown = called.find((skill) => !offered.has(skill));
    if (unknown === undefined) continue;
    const pointer = unknown === step.skill ? `/steps/${at}/skill` : `/steps/${at}`;
    return invalid(pointer, unknown, choiceAmong(skills));
  }
  if (purpose !== 'run') return analysePlan(plan, undefined, offered);
  const missing = missingInputProblem(plan, input);
  if (missing) return failure('INPUT_INVALID', { of: `plan ${plan.plan}`, ...missing });
  return analysePlan(plan, mergeInput(plan.input, input), offered);
}

/** The definitions of runs that execute workflow code, and the labels that relate such runs. */
import { posix } from 'node:path';
import {
  type ActiveGuard,
  type Budget,
  CODE_LABEL,
  causedBy,
  DEPLOYMENT_LABEL,
  failure,
  type Json,
  joinGuards,
  LIMITS,
  type Plan,
  type Result,
  type RunId,
  type SkillPackage,
  success,
  type TraceContext,
} from '../../contracts/index.ts';
import type { RelatedDefinition, RunDefinition } from '../engine/start/run-definition.ts';

/** The run that started a child workflow, and the number of its ancestors. */
export const PARENT_LABEL = 'skein/parent';
const DEPTH_LABEL = 'skein/depth';
/** Marks a child that its parent does not await. */
export const DETACHED_LABEL = 'skein/detached';
/** The first run of a workflow that has continued as new. */
export const FIRST_LABEL = 'skein/first';
/** Marks the runs of a package that uses flow control. */
export const FLOW_LABEL = 'skein/flow';
/** The business key of a run. */
export const BUSINESS_KEY_LABEL = 'skein/business-key';
/** The ID of that key, a dot, and the number of the run among those of the key. */
export const GENERATION_LABEL = 'skein/generation';
/** The run to which a failed run has passed its unread signals. That run may expire first. */
export const SUCCESSOR_LABEL = 'skein/successor';
export const GENERATION_DIGITS = 10;
/** The run or actor that started a run with `ctx.runs.start`. */
export const STARTED_BY_LABEL = 'skein/started-by';
/** The run of which a run is a fork. */
export const FORK_LABEL = 'skein/fork-of';

/** Only the engine sets these labels, because signals and results follow them. */
export const ENGINE_LABELS: readonly string[] = [
  PARENT_LABEL,
  DEPTH_LABEL,
  DETACHED_LABEL,
  FIRST_LABEL,
  FLOW_LABEL,
  BUSINESS_KEY_LABEL,
  GENERATION_LABEL,
  STARTED_BY_LABEL,
  FORK_LABEL,
  CODE_LABEL,
  DEPLOYMENT_LABEL,
];

/** Returns the plan that stands for a workflow. Its only step names the package. */
export function workflowPlan(
  name: string,
  wanted: string,
  { budget, labels: given, flow }: Pick<Plan, 'budget' | 'labels'> & { readonly flow?: true },
): Plan {
  const labels = { ...given, ...(flow && { [FLOW_LABEL]: 'true' }) };
  return {
    plan: name,
    steps: [{ id: 'workflow', skill: wanted, input: '${input}' }],
    ...(budget && { budget }),
    ...(Object.keys(labels).length > 0 && { labels }),
  };
}

/** Returns the name or path under which a run's `skills` has its own code. */
export const codeKeyOf = ({ plan }: Pick<RunDefinition, 'plan'>): string =>
  plan.steps[0]?.skill ?? '';

/** Returns the package with a run's own code. */
export const codeOf = (definition: Pick<RunDefinition, 'plan' | 'skills'>): SkillPackage =>
  definition.skills.get(codeKeyOf(definition)) as SkillPackage;

/** Returns what a package's manifest says about one of its workflows alone. */
export const memberOf = ({ manifest }: SkillPackage, name: string) =>
  manifest.workflow?.members?.find((member) => member.name === name);

/** Returns the key in a run's `skills` of the skill or workflow that a command names. */
export const skillKeyOf = (definition: Pick<RunDefinition, 'plan'>, target: string): string =>
  target.includes('/') ? usedPath(codeKeyOf(definition), target) : target;

/** Returns the key in a run's `skills` of a path that the workflow file `user` calls. */
export function usedPath(user: string, path: string): string {
  const joined = posix.join(posix.dirname(user), path);
  return joined.startsWith('/') || joined.startsWith('../') ? joined : `./${joined}`;
}

/** Returns the guards of a run: those of its parent, and its own. A path is given as its key in the run's `skills`. */
export function guardsOf(
  run: Pick<RunDefinition, 'plan' | 'skills' | 'terms' | 'workflow'>,
): readonly ActiveGuard[] {
  if (run.workflow === undefined) return joinGuards(run.terms.guards, run.plan.guards);
  const code = codeOf(run);
  const own = joinGuards(code.manifest.guards, memberOf(code, run.workflow)?.guards);
  const located = own.map((guard) => ({ ...guard, name: skillKeyOf(run, guard.name) }));
  return joinGuards(run.terms.guards, located);
}

export interface Child {
  readonly runId: RunId;
  readonly name: string;
  readonly wanted: string;
  readonly skill: SkillPackage;
  readonly input: Json;
  readonly isDetached?: boolean | undefined;
  /** What the child inherits. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The parent's step that starts it, unless tracing is off. */
  readonly step?: TraceContext | undefined;
}

/**
 * Returns the definition of a child. It has its parent's grants, limits and guards, and a budget no larger
 * than its parent's. Fails with WORKFLOW_LIMIT_EXCEEDED.
 */
export function childDefinition(
  {
    runId: parent,
    plan,
    skills,
    terms,
    tenant,
    folder,
    workDir,
    callerTrace,
    awaitedBy = [],
    workflow,
  }: RunDefinition,
  { runId, name, wanted, skill, input, isDetached, step, labels: ofParent }: Child,
): Result<RelatedDefinition> {
  const depth = Number(plan.labels?.[DEPTH_LABEL] ?? 0) + 1;
  if (depth > LIMITS.workflowDepth) {
    const limit = { limit: LIMITS.workflowDepth, unit: 'levels of child workflows' };
    return failure('WORKFLOW_LIMIT_EXCEEDED', { workflow: plan.plan, ...limit });
  }
  const labels = {
    ...ofParent,
    [PARENT_LABEL]: parent,
    [DEPTH_LABEL]: String(depth),
    ...(isDetached && { [DETACHED_LABEL]: 'true' }),
  };
  const own = tighter(memberOf(skill, name)?.budget, skill.manifest.workflow?.budget);
  const budget = tighter(own, plan.budget);
  const paths = [...skills].filter(([key]) => key.includes('/'));
  const { origin: _, ...inherited } = terms;
  const guards = guardsOf({ plan, skills, terms, workflow });
  const holders = plan.labels?.[FLOW_LABEL] ? [{ runId: parent, workflow: plan.plan }] : [];
  return success({
    runId,
    tenant,
    folder,
    workDir,
    input,
    workflow: name,
    terms: guards.length > 0 ? { ...inherited, guards } : inherited,
    callerTrace: step ? causedBy(step, callerTrace) : callerTrace,
    awaitedBy: isDetached ? [] : [...awaitedBy, ...holders],
    plan: workflowPlan(name, wanted, { ...skill.manifest.workflow, budget, labels }),
    skills: new Map([
      ...(skill.manifest.workflow?.uses || guards.length > 0 ? paths : []),
      [wanted, skill],
    ]),
  });
}

/** Returns the lower of each limit. */
export function tighter(
  own: Budget | undefined,
  inherited: Budget | undefined,
): Budget | undefined {
  if (!own || !inherited) return own ?? inherited;
  const limits = Object.entries({ ...inherited, ...own }).map(([name, value]) => {
    const most = inherited[name as keyof Budget];
    return [name, typeof most === 'number' ? Math.min(most, value as number) : value];
  });
  return Object.fromEntries(limits);
}

/** Returns a definition that executes other code, which may have begun to use flow control. */
export function withCode(
  run: RelatedDefinition,
  skills: RunDefinition['skills'],
): RelatedDefinition {
  const { flow } = codeOf({ ...run, skills }).manifest.workflow ?? {};
  const labels = { ...run.plan.labels, ...(flow && { [FLOW_LABEL]: 'true' }) };
  return { ...run, skills, plan: { ...run.plan, labels } };
}

/** Returns the definition with which a workflow continues. It resolves the names of skills afresh. */
export function continuationOf(
  before: RunDefinition,
  runId: RunId,
  input: Json,
): RelatedDefinition {
  const { plan, skills, terms, tenant, folder, workDir, workflow, callerTrace, awaitedBy } = before;
  const { 'skein/request': _, ...kept } = plan.labels ?? {};
  const labels = { [FIRST_LABEL]: before.runId, ...kept };
  const own = [...skills].filter(([key]) => key.includes('/') || key === codeKeyOf(before));
  const same = { terms, tenant, folder, workDir, workflow, callerTrace, awaitedBy };
  return { ...same, runId, input, plan: { ...plan, labels }, skills: new Map(own) };
}

/** Returns whether a name is that of a workflow in the same version of a deployment as `code`. */
export const isDeployedWith = (code: SkillPackage, name: string): boolean =>
  code.deployment?.workflows.includes(name) === true;

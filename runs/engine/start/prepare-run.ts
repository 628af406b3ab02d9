/**
 * Turns a request into a run definition: the validated plan, its resolved skills, and their grants
 * and limits.
 */
import { dirname, isAbsolute, resolve } from 'node:path';
import { type Origin, refusalByWorkers } from '../../../actors/index.ts';
import {
  type CallerContext,
  type CapabilityGrants,
  DEFAULT_TENANT,
  EVENT_ID_LABEL,
  failure,
  isOutage,
  type Json,
  joinGuards,
  type Log,
  type Plan,
  parseDeployment,
  type ResourceLimits,
  type Result,
  type RunId,
  type SkeinError,
  type SkillPackage,
  success,
  type TenantId,
  type TraceHeaders,
} from '../../../contracts/index.ts';
import { grantsFrom, isHeldHere } from '../../../contracts/schemas.ts';
import { loadSkillPackage, type SkillRegistry } from '../../../skills/index.ts';
import { CODE_RUNNER, type CodeTarget, prepareCode } from '../../code/code-run.ts';
import {
  checkPlan,
  mergeInput,
  missingInputProblem,
  readPlan,
  unreadInputWarning,
} from '../../plan/plan-file.ts';
import { standInFor, unknownPeer, withPeers } from '../../plan/remote-steps.ts';
import { analysePlan } from '../../plan/static-analysis.ts';
import { withSubPlans } from '../../plan/sub-plans.ts';
import { oversizedInput } from '../../workflow/call-results.ts';
import {
  codeKeyOf,
  codeOf,
  ENGINE_LABELS,
  usedPath,
  workflowPlan,
} from '../../workflow/definition.ts';
import { withRoomForEvent } from '../../workflow/event-resources.ts';
import type { RemoteSteps } from '../calls/remote-protocol.ts';
import { ambiguousTool, skillsOf } from '../plans/plan-agent-loop.ts';
import { readsFiles } from '../plans/step-items.ts';
import { undoName } from '../run/compensation.ts';
import type { RunDefinition } from '../run/run-args.ts';
import { type DeploymentLookup, findByName, type NameScope } from './deployment-lookup.ts';
import { inThisRelease } from './release-paths.ts';

/**
 * A request to start a run: the workflow or skill to execute, its input, and its limits. The
 * request is copied and validated first. An invalid request yields a failed outcome with
 * ARGUMENT_INVALID, and no run starts.
 * @example
 * const outcome = await node.execute({
 *   target: { kind: 'workflow', workflow: 'order' },
 *   input: { total: 12 },
 * });
 */
export interface ExecuteRequest {
  /**
   * What to execute: a workflow, given by its name or the path of its file; a plan, as YAML or JSON
   * text or as a value; or a single skill, given as `name`, `name@range` or a folder path.
   */
  readonly target: /** `deployment` is the `NAME@VERSION` that has the workflow. Default: the current version. */
    | { readonly kind: 'workflow'; readonly workflow: string; readonly deployment?: string }
    | { readonly kind: 'plan-text'; readonly text: string; readonly file?: string }
    /**
     * Relative skill paths are resolved against `folder`, or against the directory of `file`.
     * Default: the working directory.
     */
    | { readonly kind: 'plan'; readonly plan: unknown; readonly folder?: string }
    /** It also accepts a workflow. */
    | { readonly kind: 'skill'; readonly skill: string; readonly deployment?: string }
    | CodeTarget;
  /** The run's input, which is merged over the default input of the plan. */
  readonly input?: Json;
  /**
   * A caller-chosen run ID (`run-` and 16 hexadecimal digits), with which the caller can find the run if the response is lost. An ID
   * that is already in use fails with RUN_CONFLICT. Default: a new ID.
   */
  readonly runId?: RunId;
  /**
   * Starts at most one run for this key and tenant, for as long as the run is retained. A repeat
   * receives the events and the outcome of that run. A different request with the same key fails
   * with IDEMPOTENCY_KEY_REUSED. The key is 1 to 255 printable ASCII characters without spaces, and
   * cannot be combined with `runId`.
   */
  readonly idempotencyKey?: string;
  /**
   * A business key of up to 200 characters. While the workflow has an unfinished run with this key, the
   * caller follows that run and no other starts. An `idempotencyKey` then belongs to this key.
   */
  readonly key?: string;
  /** A signal for the run that has `key`. It is recorded before the caller receives the first event. */
  readonly signal?: { readonly name: string; readonly value?: Json };
  /** The person or program that sends `signal`, for the run's event history. */
  readonly by?: string;
  /**
   * A time in milliseconds since the epoch. A run that is still queued then fails with RUN_EXPIRED, without
   * having executed anything. It cannot be combined with `key`.
   */
  readonly startByMs?: number;
  /** The tenant that owns the run. Default: the default tenant. */
  readonly tenant?: TenantId;
  /** The capabilities granted to a single skill, or to a workflow and its skills. A plan declares its own grants. */
  readonly grants?: CapabilityGrants;
  /** Labels to search for the run by, in addition to those of its plan. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The caller's own resource limits. They can only tighten those of the node. */
  readonly profile?: ResourceLimits;
  /** Set if the run is executed on behalf of a peer cluster. */
  readonly origin?: Origin;
  /** The W3C Trace Context that the run's exported spans and outbound requests join. */
  readonly callerTrace?: TraceHeaders;
  /** Texts about the caller, which tools receive as `callerContext`. The run's code can neither read nor change them. */
  readonly context?: CallerContext;
}

/** The dependencies of `prepare`. */
export interface PrepareParts {
  readonly registry: SkillRegistry;
  readonly deployments?: DeploymentLookup | undefined;
  /** Its log receives warnings about the request. */
  readonly system?: { readonly log: Log };
  /** The operator's resource limits for every run. */
  readonly policy: ResourceLimits | undefined;
  /**
   * Returns whether a policy file exists. If so, it decides what a run without grants may do.
   * Default: such a run is granted nothing.
   */
  readonly hasPolicyFile?: () => boolean;
  /** Looks on other nodes for a skill that the registry lacks. Fails with SKILL_NOT_FOUND. */
  readonly findElsewhere?: ((wanted: string) => Promise<Result<SkillPackage>>) | undefined;
  /** Returns the federation feature, if it is loaded. Without it there are no peer clusters. */
  readonly peers?: (() => Pick<RemoteSteps, 'all' | 'find'> | undefined) | undefined;
}

export type Prepared = Pick<
  RunDefinition,
  'plan' | 'input' | 'skills' | 'terms' | 'folder' | 'workDir' | 'workflow'
>;

/**
 * Validates a request and resolves its plan and skills. Fails with PLAN_INVALID, INPUT_INVALID,
 * REFERENCE_UNRESOLVED, DELEGATION_FAILED, SKILL_INPUT_TOO_LARGE, or an error of `findSkills`.
 */
export async function prepare(
  request: ExecuteRequest,
  parts: PrepareParts,
  runId?: RunId,
): Promise<Result<Prepared>> {
  const { policy, hasPolicyFile } = parts;
  const { target, profile, grants, origin, tenant = DEFAULT_TENANT } = request;
  const read = validPlanOf(request);
  if (!read.ok) return read;
  const unread = unreadInputWarning(read.value, request.input);
  if (unread !== undefined) parts.system?.log.warn(unread);
  const folder = baseOf(target);
  const flat = await withSubPlans(read.value, folder);
  if (!flat.ok) return flat;
  const peers = parts.peers?.()?.all() ?? success([]);
  const whole = peers.ok ? withPeers(flat.value, peers.value, tenant) : peers;
  if (!whole.ok) return whole;
  const labels = { ...whole.value.labels, ...request.labels };
  const reserved = ENGINE_LABELS.find((name) => Object.hasOwn(labels, name));
  if (reserved !== undefined) {
    const expected = 'another name, because Skein sets this label itself';
    return failure('ARGUMENT_INVALID', { argument: 'labels', found: reserved, expected });
  }
  const ceilings = [policy, profile].filter((ceiling) => ceiling !== undefined);
  if (target.kind === 'code')
    return prepareCode({ target, input: request.input, labels, ceilings }, parts);
  const plan = { ...whole.value, ...(Object.keys(labels).length > 0 ? { labels } : {}) };
  const named = target.kind === 'skill' ? target.deployment : undefined;
  const deployment = named === undefined ? undefined : parseDeployment(named);
  // All subscribers of an event, and all runs with one business key, get the same version of a ramp.
  const eventId = request.labels?.[EVENT_ID_LABEL];
  const isEvent = eventId !== undefined;
  const routing = { key: eventId ?? request.key ?? runId, isAccepted: isEvent, isRouted: isEvent };
  const isBareName = target.kind === 'skill' && grants === undefined;
  const skills = await findSkills(plan, folder, {
    ...parts,
    tenant,
    deployment,
    routing,
    isBareName,
  });
  if (!skills.ok) return skills;
  const input = mergeInput(plan.input, request.input);
  const problem = analysePlan(plan, input, skills.value);
  if (problem) return problem;
  const isLeftToPolicy =
    hasPolicyFile?.() === true && plan.grants === undefined && grants === undefined;
  const deployed = target.kind === 'skill' ? skills.value.get(target.skill)?.deployment : undefined;
  const given = isLeftToPolicy
    ? 'to-policy'
    : { ...grantsFrom(plan.grants), ...(grants ?? deployed?.grants) };
  const terms = { grants: given, ceilings, ...(origin ? { origin } : {}) } as const;
  const workDir = [...skills.value.keys()].some(isFolder) ? process.cwd() : undefined;
  const prepared = { plan, input, folder, workDir, skills: skills.value, terms };
  const manifest = target.kind === 'skill' ? codeOf(prepared)?.manifest : undefined;
  if (!manifest?.workflow) return success(prepared);
  const oversized = oversizedInput(input, withRoomForEvent(manifest, input, labels), terms);
  if (oversized) return oversized;
  const { name, workflow } = manifest;
  const own = workflowPlan(name, codeKeyOf(prepared), { ...workflow, labels });
  return success({ ...prepared, plan: own, workflow: name });
}

/**
 * Resolves the current version of each skill in a plan, keyed by the name that the plan uses. Fails
 * with DELEGATION_FAILED, SKILL_REFUSED, SKILL_NOT_FOUND or FORWARD_BARRED.
 */
export async function findSkills(
  plan: Plan,
  folder: string,
  parts: PrepareParts & NameScope,
  locate = (path: string): string => pathOf(folder, path),
): Promise<Result<ReadonlyMap<string, SkillPackage>>> {
  const { registry, findElsewhere, peers } = parts;
  const skills = new Map<string, SkillPackage>();
  const steps = plan.steps.flatMap(({ undo, ...step }) => [
    ...skillsOf(step).map((skill) => ({ ...step, skill })),
    ...(undo ? [{ id: undoName(step.id), skill: undo.skill }] : []),
  ]);
  steps.push(...joinGuards(plan.guards).map(({ name }) => ({ id: 'guards', skill: name })));
  for (const step of steps as Plan['steps']) {
    const standIn = standInFor(step.skill);
    if (standIn?.peer !== undefined) {
      const { peer } = standIn;
      const known = peers?.()?.find(peer) ?? unknownPeer(peer);
      if (!known.ok) return known;
      skills.set(step.skill, standIn);
      continue;
    }
    if (step.place && !findElsewhere) {
      const reason = `step ${step.id} sets \`place\`, but this node is not in a cluster; start it with \`skein up --nodes 1\``;
      return failure('DELEGATION_FAILED', { skill: step.skill, reason });
    }
    const held = isFolder(step.skill)
      ? await registry.read(locate(step.skill))
      : await findByName(step.skill, parts);
    const isMissing = !held.ok && held.error.code === 'SKILL_NOT_FOUND';
    // A skill of another node comes before an upload that would get the plan's grants.
    const mayBeElsewhere = held.ok
      ? held.value.deployment && plan.grants
      : isMissing || isOutage(held.error);
    const found =
      mayBeElsewhere && !isFolder(step.skill) ? await findElsewhere?.(step.skill) : held;
    const skill = found?.ok ? found : held;
    if (!skill.ok) return isMissing && steps.length > 1 ? notFoundBy(step.id, skill.error) : skill;
    const { manifest } = skill.value;
    if (manifest.actor && manifest.input === false) {
      const reason =
        'the skill exports an actor but no function; send it messages with `skein actors ask`';
      return failure('SKILL_REFUSED', { skill: manifest.name, reason });
    }
    const notOnWorkers = step.place?.worker && refusalByWorkers(skill.value);
    if (notOnWorkers) return notOnWorkers;
    if (step.verify && manifest.sandbox === false) {
      const reason = `step ${step.id} verifies the skill by re-execution, which requires the sandbox`;
      return failure('SKILL_REFUSED', { skill: manifest.name, reason });
    }
    if (step.verify?.confidence && !isHeldHere(skill.value)) {
      const reason = `step ${step.id} sets a confidence, which requires the skill to be installed on this node too`;
      return failure('SKILL_REFUSED', { skill: manifest.name, reason });
    }
    skills.set(step.skill, skill.value);
    // The paths that a workflow's file calls are resolved now, because its code must not read files later.
    for (const path of (isFolder(step.skill) && manifest.workflow?.uses) || []) {
      const used = usedPath(step.skill, path);
      if (!steps.some((each) => each.skill === used)) steps.push({ id: step.id, skill: used });
    }
  }
  for (const [at, step] of plan.steps.entries()) {
    const name = ambiguousTool(step, skills);
    const wrong = { found: `two tools named ${name}`, expected: 'a distinct `name` for each' };
    if (name !== undefined)
      return failure('PLAN_INVALID', { pointer: `/steps/${at}/tools`, ...wrong });
  }
  return success(skills);
}

const notFoundBy = (step: string, { details }: SkeinError): Result<never> =>
  failure('SKILL_NOT_FOUND', { ...(details as { readonly skill: string }), step });

/**
 * Reads the plan and checks that the required input is present. Fails with PLAN_INVALID or
 * INPUT_INVALID.
 */
function validPlanOf(request: ExecuteRequest): Result<Plan> {
  const read = planOf(request);
  if (!read.ok) return read;
  const plan = read.value;
  const wrong = missingInputProblem(plan, request.input);
  return wrong ? failure('INPUT_INVALID', { of: `plan ${plan.plan}`, ...wrong }) : read;
}

/** Returns the plan that a request names, without checking the input. Fails with PLAN_INVALID. */
export function planOf({ target }: Pick<ExecuteRequest, 'target'>): Result<Plan> {
  switch (target.kind) {
    case 'plan-text':
      return readPlan(target.text, target.file);
    case 'plan':
      return checkPlan(target.plan);
    case 'code':
      return success(workflowPlan(CODE_RUNNER, CODE_RUNNER, {}));
    case 'workflow':
      return planOf({ target: { kind: 'skill', skill: target.workflow } });
    case 'skill':
      return checkPlan({
        plan: target.skill.slice(0, 200),
        steps: [{ id: 'call', skill: target.skill.slice(0, 200), input: '${input}' }],
      });
  }
}

/** Returns the directory against which the plan's relative paths are resolved. */
function baseOf(target: ExecuteRequest['target']): string {
  if (target.kind === 'plan-text' && target.file !== undefined) return dirname(target.file);
  return (target.kind === 'plan' && target.folder) || process.cwd();
}

/**
 * Validates as much of a request as is possible without a node: the plan, and the skills that are
 * local folders.
 */
export async function checkTarget(request: ExecuteRequest): Promise<Result<unknown>> {
  const plan = validPlanOf(request);
  if (!plan.ok) return plan;
  const folder = baseOf(request.target);
  const whole = await withSubPlans(plan.value, folder);
  if (!whole.ok) return whole;
  const skills = new Map<string, SkillPackage>();
  for (const skill of whole.value.steps.flatMap(skillsOf)) {
    const loaded = isFolder(skill) && (await loadSkillPackage(pathOf(folder, skill)));
    if (loaded && !loaded.ok) return loaded;
    if (loaded) skills.set(skill, loaded.value);
  }
  const input = mergeInput(plan.value.input, request.input);
  return analysePlan(whole.value, input, skills) ?? plan;
}

/** A name with a slash or a leading dot is a path. Any other name is looked up in the registry. */
export const isFolder = (wanted: string): boolean => wanted.includes('/') || wanted.startsWith('.');

const pathOf = (base: string, folder: string): string =>
  isAbsolute(folder) ? folder : resolve(base, folder);

/** Returns whether a run names paths on the node that executes it: input files, or the folder of an unsandboxed skill. */
export const readsNodeFiles = ({ plan, skills }: RunDefinition): boolean =>
  plan.steps.some(readsFiles) ||
  [...skills].some(([wanted, { manifest }]) => manifest.sandbox === false && isFolder(wanted));

/**
 * Applies this node's rules to a run that another node may have prepared: its resource limits, and that an
 * unsandboxed skill runs only if this node has read the same content from its folder.
 */
export async function underOwnRules(
  definition: RunDefinition,
  { registry, policy }: PrepareParts,
): Promise<RunDefinition> {
  const { skills, folder, terms } = definition;
  for (const [wanted, { manifest }] of skills)
    if (manifest.sandbox === false && isFolder(wanted))
      for (const path of new Set([pathOf(folder, wanted), inThisRelease(wanted, definition)]))
        await registry.read(path);
  return policy
    ? { ...definition, terms: { ...terms, ceilings: [...terms.ceilings, policy] } }
    : definition;
}

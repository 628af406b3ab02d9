/** What a program asks for, and what it comes to: the plan that was checked, its skills, and what they may have. */
import { dirname, isAbsolute, resolve } from 'node:path';
import type { Origin } from '../../actors/index.ts';
import {
  type CapabilityGrants,
  type Ceiling,
  DEFAULT_TENANT,
  failure,
  type Json,
  type Log,
  type Plan,
  type Result,
  type RunId,
  type SkeinError,
  type SkillPackage,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { grantsFrom, isHeldHere } from '../../contracts/schemas.ts';
import { loadSkillPackage, type SkillRegistry } from '../../skills/index.ts';
import {
  checkPlan,
  mergeInput,
  missingInputFault,
  readPlan,
  unreadInputWarning,
} from '../plan/plan-file.ts';
import { standInFor, unknownPeer, withPeers } from '../plan/remote-steps.ts';
import { certainFault } from '../plan/static-analysis.ts';
import { withSubPlans } from '../plan/sub-plans.ts';
import { undoName } from './compensation.ts';
import type { RemoteSteps } from './remote-protocol.ts';
import type { RunDefinition } from './run-args.ts';
import { ambiguousTool, skillsOf } from './tool-calls.ts';

/** What is to be run, with which input and under which ceiling. */
export interface ExecuteRequest {
  /** A plan as text (YAML or JSON) or as a value, or one skill: `name`, `name@range` or a folder. */
  readonly target:
    | { readonly kind: 'plan-text'; readonly text: string; readonly file?: string }
    /** `folder`: where the folders of skills that it names begin. */
    | { readonly kind: 'plan'; readonly plan: unknown; readonly folder?: string }
    | { readonly kind: 'skill'; readonly skill: string };
  readonly input?: Json;
  /** Chosen by who asks, to find the run again whose beginning was not heard; no other has it. Default: a new one. */
  readonly runId?: RunId;
  readonly tenant?: TenantId;
  /** For a single skill; a plan brings its own. */
  readonly grants?: CapabilityGrants;
  /** What the run can be found by, beside the labels of its plan. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The caller's own ceiling, under that of the node. */
  readonly profile?: Ceiling;
  /** Of a run that is done for a peer. */
  readonly origin?: Origin;
}

/** What a request is prepared by. */
export interface PrepareParts {
  readonly registry: SkillRegistry;
  /** Its log gets warnings about the request. */
  readonly system?: { readonly log: Log };
  /** The operator's ceiling over every run. */
  readonly policy: Ceiling | undefined;
  /** The operator's policy decides about what a run without grants asks for. Default: it gets none. */
  readonly hasPolicyFile?: () => boolean;
  /** Looks on other nodes for a skill that the registry lacks. Failure: SKILL_NOT_FOUND. */
  readonly findElsewhere?: ((wanted: string) => Promise<Result<SkillPackage>>) | undefined;
  /** Other clusters. Default: there are none. */
  readonly peers?: (() => Pick<RemoteSteps, 'all' | 'find'> | undefined) | undefined;
}

export type Prepared = Pick<RunDefinition, 'plan' | 'input' | 'skills' | 'terms' | 'folder'>;

/** What a request comes to. Failures: PLAN_INVALID, INPUT_INVALID, REFERENCE_UNRESOLVED, DELEGATION_FAILED, and those of finding its skills. */
export async function prepare(
  request: ExecuteRequest,
  parts: PrepareParts,
): Promise<Result<Prepared>> {
  const { policy, hasPolicyFile } = parts;
  const { target, profile, grants, origin, tenant = DEFAULT_TENANT } = request;
  const read = soundPlanOf(request);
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
  const plan = { ...whole.value, ...(Object.keys(labels).length > 0 ? { labels } : {}) };
  const skills = await findSkills(plan, folder, parts);
  if (!skills.ok) return skills;
  const input = mergeInput(plan.input, request.input);
  const fault = certainFault(plan, input, skills.value);
  if (fault) return fault;
  const isLeftToPolicy =
    hasPolicyFile?.() === true && plan.grants === undefined && grants === undefined;
  const ceilings = [policy, profile].filter((ceiling) => ceiling !== undefined);
  const given = isLeftToPolicy ? 'to-policy' : { ...grantsFrom(plan.grants), ...grants };
  const terms = { grants: given, ceilings, ...(origin ? { origin } : {}) } as const;
  return success({ plan, input, folder, skills: skills.value, terms });
}

/** The skills of a plan as they are now, by the names that it has for them. Failures: DELEGATION_FAILED, SKILL_REFUSED, SKILL_NOT_FOUND. */
export async function findSkills(
  plan: Plan,
  folder: string,
  { registry, findElsewhere, peers }: PrepareParts,
): Promise<Result<ReadonlyMap<string, SkillPackage>>> {
  const skills = new Map<string, SkillPackage>();
  const steps = plan.steps.flatMap(({ undo, ...step }) => [
    ...skillsOf(step).map((skill) => ({ ...step, skill })),
    ...(undo ? [{ id: undoName(step.id), skill: undo.skill }] : []),
  ]);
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
      const reason = `step ${step.id} has a place, and this node is in no cluster`;
      return failure('DELEGATION_FAILED', { skill: step.skill, reason });
    }
    const held = await findSkill(step.skill, folder, registry);
    const isMissing = !held.ok && held.error.code === 'SKILL_NOT_FOUND';
    const found = isMissing ? await findElsewhere?.(step.skill) : held;
    const skill = found?.ok ? found : held;
    if (!skill.ok) return isMissing && steps.length > 1 ? notFoundBy(step.id, skill.error) : skill;
    const { manifest } = skill.value;
    if (manifest.actor && manifest.input === false) {
      const reason = 'it has an actor and no function: `skein actors ask` sends to it';
      return failure('SKILL_REFUSED', { skill: manifest.name, reason });
    }
    if (step.verify && manifest.sandbox === false) {
      const reason = `step ${step.id} verifies it by doing it again, which takes the sandbox`;
      return failure('SKILL_REFUSED', { skill: manifest.name, reason });
    }
    if (step.verify?.confidence && !isHeldHere(skill.value)) {
      const reason = `step ${step.id} asks for a confidence, which takes the skill on this node too`;
      return failure('SKILL_REFUSED', { skill: manifest.name, reason });
    }
    skills.set(step.skill, skill.value);
  }
  for (const [at, step] of plan.steps.entries()) {
    const name = ambiguousTool(step, skills);
    const wrong = { found: `two tools ${name}`, expected: 'a `name` of its own for each' };
    if (name !== undefined)
      return failure('PLAN_INVALID', { pointer: `/steps/${at}/tools`, ...wrong });
  }
  return success(skills);
}

const notFoundBy = (step: string, { details }: SkeinError): Result<never> =>
  failure('SKILL_NOT_FOUND', { ...(details as { readonly skill: string }), step });

/** Failures: PLAN_INVALID, INPUT_INVALID. */
function soundPlanOf(request: ExecuteRequest): Result<Plan> {
  const read = planOf(request);
  if (!read.ok) return read;
  const plan = read.value;
  const wrong = missingInputFault(plan, request.input);
  return wrong ? failure('INPUT_INVALID', { of: `plan ${plan.plan}`, ...wrong }) : read;
}

/** The plan that somebody names, whatever it is given. Failure: PLAN_INVALID. */
export function planOf({ target }: Pick<ExecuteRequest, 'target'>): Result<Plan> {
  switch (target.kind) {
    case 'plan-text':
      return readPlan(target.text, target.file);
    case 'plan':
      return checkPlan(target.plan);
    case 'skill':
      return checkPlan({
        plan: target.skill.slice(0, 200),
        steps: [{ id: 'call', skill: target.skill.slice(0, 200), input: '${input}' }],
      });
  }
}

/** Where folders that a plan names begin. */
function baseOf(target: ExecuteRequest['target']): string {
  if (target.kind === 'plan-text' && target.file !== undefined) return dirname(target.file);
  return (target.kind === 'plan' && target.folder) || process.cwd();
}

/** What can be told without a node of what is to be run: its plan, and the skills that are folders. */
export async function checkTarget(request: ExecuteRequest): Promise<Result<unknown>> {
  const plan = soundPlanOf(request);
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
  return certainFault(whole.value, input, skills) ?? plan;
}

/** A word with a slash; anything else is looked up in the registry. */
const isFolder = (wanted: string): boolean => wanted.includes('/') || wanted.startsWith('.');

const pathOf = (base: string, folder: string): string =>
  isAbsolute(folder) ? folder : resolve(base, folder);

async function findSkill(
  wanted: string,
  base: string,
  registry: SkillRegistry,
): Promise<Result<SkillPackage>> {
  return isFolder(wanted) ? registry.read(pathOf(base, wanted)) : registry.find(wanted);
}

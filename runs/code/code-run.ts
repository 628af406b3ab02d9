/** Prepares the run of submitted code. All such runs execute one package, with the code as input. */
import {
  type CapabilityGrants,
  CODE_LABEL,
  type CodeBudget,
  type CodeInput,
  type CodeLimits,
  failure,
  type Json,
  keepNewest,
  LIMITS,
  type ResourceLimits,
  type Result,
  type SkillManifest,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { CODE_WALL_MS, checkManifest, grantsFrom } from '../../contracts/schemas.ts';
import { loadCodeRunner, packageOf, type SkillRegistry } from '../../skills/index.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import { workflowPlan } from '../workflow/definition.ts';

/** The name of the package, which is the principal of submitted code in a policy. */
export const CODE_RUNNER = 'run_code';
/** The limit on the tools of one run. */
export const CODE_TOOLS_MAX = 999;
const PACKAGES_MAX = 100;
/** The output of an activation holds the bodies of its requests. */
const HTTP_RESOURCES = { cpuMs: LIMITS.fetchCpuMs, outputBytes: 2 * LIMITS.fetchBytes };

/** Code that has been compiled. `node.runCode` builds this target. */
export interface CodeTarget {
  readonly kind: 'code';
  /** The body of an async function, in JavaScript. */
  readonly source: string;
  /** The names of the only tools and skills that the code may call. */
  readonly tools: readonly string[];
  /** The capabilities of the code and of the skills that it calls. */
  readonly grants?: ResourceLimits['grants'];
  /** What the run may spend in total. */
  readonly budget?: CodeBudget | undefined;
  /** The resources of the code's sandbox. */
  readonly limits?: CodeLimits | undefined;
}

interface CodeRequest {
  readonly target: CodeTarget;
  readonly input: Json | undefined;
  readonly labels: Readonly<Record<string, string>> | undefined;
  readonly ceilings: readonly ResourceLimits[];
}

interface CodeParts {
  readonly registry: Pick<SkillRegistry, 'find'>;
  readonly hasPolicyFile?: (() => boolean) | undefined;
}

/** Whether code can call a skill. The others are actors, workflows and the waits of plans. */
export const isCallableSkill = ({ name, input, workflow }: SkillManifest): boolean =>
  input !== false && !workflow && name !== 'sleep' && name !== 'signal';

/** Returns the definition of the run. Fails with ARGUMENT_INVALID or SKILL_REFUSED. */
export async function prepareCode(
  { target: { source, tools, grants, budget, limits }, input, labels, ceilings }: CodeRequest,
  { registry, hasPolicyFile }: CodeParts,
): Promise<Result<Omit<RunDefinition, 'runId' | 'correlationId' | 'tenant'>>> {
  if (registry.find(CODE_RUNNER).ok) {
    const reason =
      'submitted code would get the permissions and the data of the skill of this name';
    return failure('SKILL_REFUSED', { skill: CODE_RUNNER, reason });
  }
  const granted = grantsFrom(grants);
  const runner = await runnerFor(granted, limits);
  if (!runner.ok) return runner;
  const own: ResourceLimits = { name: 'the caller of the code', skills: [CODE_RUNNER, ...tools] };
  const isLeftToPolicy = grants === undefined && hasPolicyFile?.() === true;
  const given: CodeInput = { source, tools, ...(input === undefined ? {} : { input }) };
  return success({
    workflow: CODE_RUNNER,
    plan: workflowPlan(CODE_RUNNER, CODE_RUNNER, {
      budget: { ...budget, wallMs: budget?.wallMs ?? CODE_WALL_MS },
      labels: { ...labels, [CODE_LABEL]: 'true' },
    }),
    input: given as unknown as Json,
    skills: new Map([[CODE_RUNNER, runner.value]]),
    terms: { grants: isLeftToPolicy ? 'to-policy' : granted, ceilings: [...ceilings, own] },
    folder: process.cwd(),
  });
}

const packages = new Map<string, SkillPackage>();

/**
 * Returns the package that executes the activations of a run. Those make no host calls, so code with
 * different grants can share a sandbox host.
 */
export function activatedPackage(skill: SkillPackage): SkillPackage {
  if (!skill.manifest.workflow?.sealed) return skill;
  const manifest = { ...skill.manifest, capabilities: {} };
  const shared = packages.get(skill.contentHash) ?? packageOf(manifest, skill.source);
  keepNewest(packages, skill.contentHash, shared, PACKAGES_MAX);
  return shared;
}

/** The manifest requests exactly what was granted, so a policy file cannot give the code more. */
async function runnerFor(
  grants: CapabilityGrants,
  limits: CodeLimits = {},
): Promise<Result<SkillPackage>> {
  const { http, ...others } = grants;
  const { privateAddresses: _, privateHosts: __, ...hosts } = http ?? {};
  const capabilities = { ...others, ...(http && { http: hosts }) };
  const key = JSON.stringify([capabilities, limits]);
  const known = packages.get(key);
  if (known) return success(known);
  const runner = await loadCodeRunner();
  if (!runner.ok) return runner;
  const given = Object.entries(limits).filter(([, limit]) => limit !== undefined);
  const resources = {
    ...runner.value.manifest.resources,
    ...(http && HTTP_RESOURCES),
    ...Object.fromEntries(given),
  };
  const manifest = checkManifest({ ...runner.value.manifest, capabilities, resources });
  if (!manifest.ok) {
    const pointer = manifest.mismatch.pointer.replace(/^\/capabilities/, '');
    return failure('ARGUMENT_INVALID', { argument: 'grants', ...manifest.mismatch, pointer });
  }
  const made = packageOf(manifest.value, runner.value.source);
  keepNewest(packages, key, made, PACKAGES_MAX);
  return success(made);
}

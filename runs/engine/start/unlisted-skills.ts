/** Finds the runs that cannot succeed because the caller's limits do not list one of their skills. */
import { contractOf } from '../../../actors/index.ts';
import {
  type Failure,
  failure,
  type ResourceLimits,
  type SkeinError,
} from '../../../contracts/index.ts';
import type { RunReport } from '../../history/run-report.ts';
import type { Prepared } from './prepare-run.ts';

/**
 * Returns CAPABILITY_DENIED if a step that must succeed calls a skill that `profile` does not list,
 * so that no earlier step has an effect. Any other call is checked when it is made, because the run
 * may succeed without it.
 */
export function unlistedSkillError(
  { plan, skills }: Prepared,
  profile: ResourceLimits | undefined,
): SkeinError | undefined {
  if (!profile?.skills) return undefined;
  for (const step of plan.steps) {
    const skill = skills.get(step.skill);
    const isOptional = step.when !== undefined || step.mayFail || step.forEach;
    // Federation checks the skills of peer clusters when it forwards a call.
    if (!skill || skill.peer || isOptional) continue;
    const contract = contractOf(skill.manifest, { grants: {}, ceilings: [profile] });
    if (!contract.ok) return contract.error;
  }
  return undefined;
}

/** Fails with CAPABILITY_DENIED if one of `names` is not among the skills that a tenant may call. */
export function refuseUnlisted(
  names: readonly string[],
  allowed: readonly string[] | undefined,
  tenant: string,
): Failure | undefined {
  const refused = allowed && names.find((name) => !allowed.includes(name));
  if (refused === undefined) return undefined;
  const reason = `the skill is not among the \`skills\` that tenants.yaml allows for tenant ${tenant}`;
  return failure('CAPABILITY_DENIED', { capability: `skill ${refused}`, reason });
}

/** Like `refuseUnlisted`, for the skills of a run that is executed again. */
export function refuseUnlistedSkills(
  { steps, run, workflow }: RunReport,
  allowed: readonly string[] | undefined,
): Failure | undefined {
  const names = workflow?.skills ?? steps.map(({ skill }) => skill.replace(/^.*:|@.*/g, ''));
  return refuseUnlisted(names, allowed, run.tenant);
}

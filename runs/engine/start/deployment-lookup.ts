/** How runs find the code of deployments, and the label that names a run's version. */
import {
  DEPLOYMENT_LABEL,
  type DeploymentVersion,
  formatDeployment,
  isBuiltInHash,
  type Json,
  type Result,
  resultOf,
  type SkeinError,
  type SkillPackage,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import type { SkillRegistry } from '../../../skills/index.ts';
import { type JournalReader, loadValue, type StoredValue } from '../../../store/index.ts';
import type { RunDefinition } from './run-definition.ts';

/** What decides the version of a new run, beside its name. */
export interface StartRouting {
  /** Its hash tells whether a ramp takes the run. Without it, none does. */
  readonly key?: string | undefined;
  /** An event or an actor has been promised the run, so an earlier version may start it. */
  readonly isAccepted?: boolean;
  /** A named version has been chosen for an event, so no other may start the run. */
  readonly isRouted?: boolean;
  /** An accepted run stays on the named version if the schema of the version that replaces it refuses this input. */
  readonly input?: Json | undefined;
}

/** Its methods fail with SKILL_NOT_FOUND, with DEPLOYMENT_NOT_FOUND, or as the store does. */
export interface DeploymentLookup {
  /** Finds the code for a new run, by default in the current version. */
  toStart(
    tenant: string,
    name: string,
    id?: DeploymentVersion,
    routing?: StartRouting,
  ): Promise<Result<SkillPackage>>;
  /** Returns whether a version that takes new work has a name. */
  defines(tenant: string, name: string): Promise<Result<boolean>>;
  /** Finds the code that a run of a version calls. */
  inVersion(tenant: string, name: string, id: DeploymentVersion): Promise<Result<SkillPackage>>;
}

/** Where a name is looked up. */
export interface NameScope {
  readonly registry: Pick<SkillRegistry, 'find'>;
  readonly deployments?: DeploymentLookup | undefined;
  /** Without a tenant, only the registry is searched. */
  readonly tenant?: string | undefined;
  /** The version that the caller has named. */
  readonly deployment?: DeploymentVersion | undefined;
  readonly routing?: StartRouting | undefined;
  /** The name is all that the caller has given, so no grants were meant for a built-in skill of that name. */
  readonly isBareName?: boolean;
  /** The packages that the run has had so far. A deployed one stays deployed, whatever the registry has. */
  readonly before?: RunDefinition['skills'];
}

/**
 * Finds a skill or a deployed workflow. Unless the caller names a version, the registry comes first, so
 * that an upload never takes the place, and the grants, of the operator's code. The tenant's own name only
 * wins over a built-in skill, in a start by that name.
 */
export async function findByName(
  name: string,
  { registry, deployments, tenant, deployment, routing, isBareName, before }: NameScope,
): Promise<Result<SkillPackage>> {
  if (deployments && tenant && before?.get(name)?.deployment)
    return deployments.toStart(tenant, name);
  const registered = registry.find(name);
  // A run keeps its grants, so one of the operator's code must not move to an upload of the same name.
  if (before) return registered;
  if (!deployments || tenant === undefined) return registered;
  if (!deployment && !isMissing(registered)) {
    const mayBeOwn = isBareName && registered.ok && isBuiltInHash(registered.value.contentHash);
    const isOwn = mayBeOwn ? await deployments.defines(tenant, name) : success(false);
    if (!isOwn.ok) return isOwn;
    if (!isOwn.value) return registered;
  }
  const found = await deployments.toStart(tenant, name, deployment, routing);
  if (!isMissing(found)) return found;
  // An application can also start the workflows of its tenant's other deployments.
  const other = deployment
    ? await findByName(name, { registry, deployments, tenant, routing, isBareName })
    : registered;
  return isMissing(other) && found.error.details.nearest ? found : other;
}

const isMissing = (
  found: Result<SkillPackage>,
): found is { ok: false; error: SkeinError<'SKILL_NOT_FOUND'> } =>
  !found.ok && found.error.code === 'SKILL_NOT_FOUND';

type Labels = Readonly<Record<string, string>>;

/** Returns the labels of a run that executes `skills`, of which its own code is the first. */
export function withDeploymentLabel(labels: Labels, skills: RunDefinition['skills']): Labels {
  const { [DEPLOYMENT_LABEL]: _, ...others } = labels;
  const { deployment } = [...skills.values()].find((skill) => skill.deployment) ?? {};
  return deployment ? { ...others, [DEPLOYMENT_LABEL]: formatDeployment(deployment) } : others;
}

/** Returns the labels of a run that moves to other code, or undefined if they stay. */
export const labelsAfterMove = (
  labels: Labels,
  skills: RunDefinition['skills'],
): Labels | undefined =>
  DEPLOYMENT_LABEL in labels ? withDeploymentLabel(labels, skills) : undefined;

/** Like `labelsAfterMove`, for packages that have been stored. Fails as the journal does. */
export function labelsAfterStoredMove(
  labels: Labels,
  stored: Readonly<Record<string, StoredValue>>,
  journal: JournalReader,
): Promise<Result<Labels | undefined>> {
  return resultOf(async () => {
    if (!(DEPLOYMENT_LABEL in labels)) return undefined;
    const skills = new Map<string, SkillPackage>();
    for (const [wanted, where] of Object.entries(stored))
      skills.set(wanted, valueIn(await loadValue(where, journal)) as unknown as SkillPackage);
    return withDeploymentLabel(labels, skills);
  });
}

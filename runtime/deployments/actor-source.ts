/** The versions of an actor's code, whether a tenant has deployed them or the operator has registered them. */
import { rcompare } from 'semver';
import {
  type Failure,
  failure,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { DeployedPackages, SkillRegistry } from '../../skills/index.ts';
import type { ActorVersion } from './routing.ts';

/** A version that has an actor, before its code is loaded. */
export interface StoredActorCode extends Omit<ActorVersion, 'shape'> {
  /** Identifies the code itself, unlike `id`, which a later upload may reuse. */
  readonly codeId: string;
  /** Rejects as the store does. */
  readonly load: () => Promise<DeployedPackages>;
}

export interface ActorSource {
  /** The version that serves the key, or why there is none. */
  readonly preferred: Result<{ readonly codeId: string; readonly packages: DeployedPackages }>;
  /** Lists all versions that have the actor, newest first. Rejects as the store does. */
  readonly stored: () => Promise<readonly StoredActorCode[]>;
}

/** Rewords the failed lookup of a kind, whose caller has asked for neither a workflow nor a skill. */
export function asMissingActor(failed: Failure): Failure {
  const { code, details } = failed.error;
  return code === 'SKILL_NOT_FOUND'
    ? failure(code, { ...(details as { readonly skill: string }), isActor: true })
    : failed;
}

const packagesOf = (skill: SkillPackage): DeployedPackages =>
  new Map([[skill.manifest.name, skill]]);

/** `found` is the package that the registry has chosen for the kind. */
export const registeredSource = (
  registry: SkillRegistry,
  kind: string,
  found: Result<SkillPackage>,
): ActorSource => ({
  preferred: found.ok
    ? success({ codeId: found.value.contentHash, packages: packagesOf(found.value) })
    : found,
  stored: async () => registeredCode(registry, kind),
});

/** A removed version serves existing actors as a yanked one does. Its number may have been used again since. */
function registeredCode(registry: SkillRegistry, kind: string): readonly StoredActorCode[] {
  const hasActor = (skill: SkillPackage): boolean =>
    skill.manifest.name === kind && skill.manifest.actor !== undefined && isHeldHere(skill);
  const listed = registry.list().filter(hasActor);
  const removed = registry
    .removedVersions()
    .filter(
      (skill) => hasActor(skill) && !listed.some((each) => each.contentHash === skill.contentHash),
    );
  return [...listed, ...removed]
    .sort((a, b) => rcompare(a.manifest.version, b.manifest.version))
    .map((skill): StoredActorCode => {
      const { version } = skill.manifest;
      const isRemoved = removed.includes(skill);
      const isWithdrawn =
        isRemoved || registry.publishedVersion(kind, version)?.yanked !== undefined;
      return {
        id: `${kind}@${version}${isRemoved ? ' (removed)' : ''}`,
        codeId: skill.contentHash,
        isWithdrawn,
        isAbandoned: isWithdrawn,
        hasClients: false,
        load: async () => packagesOf(skill),
      };
    });
}

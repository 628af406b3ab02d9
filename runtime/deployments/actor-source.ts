/** The versions of an actor's code, whether a tenant has deployed them or the operator has registered them. */
import { type Result, type SkillPackage, success } from '../../contracts/index.ts';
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
  stored: async () =>
    registry
      .list()
      .filter((skill) => skill.manifest.name === kind && skill.manifest.actor && isHeldHere(skill))
      .reverse()
      .map((skill) => ({
        skill,
        published: registry.publishedVersion(kind, skill.manifest.version),
      }))
      .map(({ skill, published }) => ({
        id: `${kind}@${skill.manifest.version}`,
        codeId: skill.contentHash,
        isWithdrawn: published?.yanked !== undefined,
        isAbandoned: published?.yanked !== undefined,
        hasClients: false,
        load: async () => packagesOf(skill),
      })),
});

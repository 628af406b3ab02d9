/** Presents a registry's added skills, removed versions and promotions as items, and installs those of the cluster. */
import {
  failure,
  type Result,
  reasonOf,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { checkManifest } from '../../contracts/schemas.ts';
import { type Generation, packageOf, type SkillRegistry } from '../../skills/index.ts';
import { type Entry, type Item, idOf, itemOf, sectionOf } from './entry.ts';

export const skillItemName = ({ manifest }: SkillPackage): string =>
  `skills/${manifest.name}@${manifest.version}`;

export const removedItemName = (skill: SkillPackage): string => `removed-${skillItemName(skill)}`;

export class RegistryItems {
  readonly #registry: SkillRegistry;
  readonly #onAdded: (skill: string) => Promise<Result<void> | undefined>;

  /** `onAdded` activates a skill that has arrived from the cluster. */
  constructor(
    registry: SkillRegistry,
    onAdded: (skill: string) => Promise<Result<void> | undefined>,
  ) {
    this.#registry = registry;
    this.#onAdded = onAdded;
  }

  /** Returns the hash of each item, by name. A broken lineage has none. */
  async hashes(): Promise<ReadonlyMap<string, string | undefined>> {
    // The nodes of a group share a folder, so this node's view of it may be behind.
    await this.#registry.refresh();
    const skills = this.#registry.added();
    const promoted = (this.#registry.lineages?.names() ?? []).map((name) => `promotions/${name}`);
    return new Map<string, string | undefined>([
      ...skills.map((skill) => [skillItemName(skill), skill.contentHash] as const),
      ...this.#registry
        .removedVersions()
        .map((skill) => [removedItemName(skill), skill.contentHash] as const),
      ...promoted.map((name) => [name, this.item(name)?.hash] as const),
    ]);
  }

  item(name: string): Item | undefined {
    if (sectionOf(name) === 'promotions') {
      const lineage = this.#registry.lineages?.of(idOf(name));
      if (!lineage?.ok || lineage.value.length === 0) return undefined;
      return itemOf(name, JSON.stringify(lineage.value));
    }
    const skill = this.#packageOf(name);
    if (!skill) return undefined;
    const { manifest, source, contentHash } = skill;
    return { hash: contentHash, text: JSON.stringify({ manifest, source }) };
  }

  /**
   * Replaces the node's copy, which must be absent or an earlier version of the cluster's. `text` is
   * null for a removal. Fails with VERSION_REFUSED, PACKAGE_TAMPERED, or as the registry does.
   */
  async install(entry: Entry, text: string | null): Promise<Result<void>> {
    const [skill = '', version = '*'] = idOf(entry.name).split('@');
    const own = this.item(entry.name);
    // An operator cannot delete a removed version, so the cluster's always replaces the node's.
    const isRemovedVersion = sectionOf(entry.name) === 'removed-skills';
    if (own && !isRemovedVersion && !entry.previous.includes(own.hash)) {
      const reason = "this node has a different one than the cluster; remove the node's own";
      return failure('VERSION_REFUSED', { skill, version, reason });
    }
    try {
      const value = text === null ? null : JSON.parse(text);
      if (sectionOf(entry.name) === 'promotions') return this.#installLineage(skill, value ?? []);
      if (isRemovedVersion) {
        const kept = value === null ? success(null) : verified(entry, value);
        return kept.ok ? await this.#registry.setRemovedVersion(skill, version, kept.value) : kept;
      }
      const removed = own ? await this.#registry.remove(skill, version) : success(undefined);
      return removed.ok && value !== null ? await this.#add(entry, value) : removed;
    } catch (thrown) {
      return failure('PACKAGE_TAMPERED', { package: skill, reason: reasonOf(thrown) });
    }
  }

  #installLineage(skill: string, all: readonly Generation[]): Result<void> {
    const current = all.at(-1)?.said;
    // A promotion of a missing version would make the skill's name unusable here.
    if (current && !this.#registry.offered(current))
      return failure('SKILL_NOT_FOUND', { skill: `${skill}@${current.version}` });
    if (this.#registry.lineages) return this.#registry.lineages.replace(skill, all);
    const reason = 'a node without a data directory cannot store promotions';
    return failure('VERSION_REFUSED', { skill, version: current?.version ?? '*', reason });
  }

  async #add(entry: Entry, value: SkillPackage): Promise<Result<void>> {
    const skill = verified(entry, value);
    const added = skill.ok ? await this.#registry.register(skill.value) : skill;
    return added.ok ? ((await this.#onAdded(value.manifest.name)) ?? success(undefined)) : added;
  }

  #packageOf(name: string): SkillPackage | undefined {
    return (
      this.#registry.added().find((skill) => skillItemName(skill) === name) ??
      this.#registry.removedVersions().find((skill) => removedItemName(skill) === name)
    );
  }
}

function verified(entry: Entry, { manifest, source }: SkillPackage): Result<SkillPackage> {
  const checked = checkManifest(manifest);
  const skill = packageOf(manifest, source);
  const id = idOf(entry.name);
  if (checked.ok && skill.contentHash === entry.hash && idOf(skillItemName(skill)) === id)
    return success(skill);
  const reason = "the cluster's copy is invalid or does not match its hash";
  return failure('PACKAGE_TAMPERED', { package: id, reason });
}

/**
 * Keeps the removed versions of packages that have an actor, because stored states, reminders and messages may need
 * their code. Such a version is not listed, and no name or range resolves to it.
 */
import { type Result, type SkillPackage, success } from '../../contracts/index.ts';
import type { PackageFiles } from './package-store.ts';
import type { StoredSkill } from './stored-skill.ts';

const idOf = ({ manifest: { name, version } }: SkillPackage): string => `${name}@${version}`;
const entryOf = (skill: SkillPackage): StoredSkill => ({ skill, isBuiltIn: false, isAdded: true });

/** Its caller runs one method at a time. They fail as the store does. */
export class RemovedVersions {
  readonly #files: PackageFiles | undefined;
  readonly #byId = new Map<string, SkillPackage>();

  /** Without `files`, the versions last until the process exits. */
  constructor(files: PackageFiles | undefined) {
    this.#files = files;
  }

  list(): readonly SkillPackage[] {
    return [...this.#byId.values()];
  }

  async load(): Promise<Result<void>> {
    const loaded = (await this.#files?.load()) ?? success([]);
    if (!loaded.ok) return loaded;
    for (const { skill } of loaded.value) this.#byId.set(idOf(skill), skill);
    return success(undefined);
  }

  /** Picks up the changes of the group's other nodes. */
  async refresh(): Promise<Result<void>> {
    const changes = (await this.#files?.changes()) ?? success({ added: [], removed: [] });
    if (!changes.ok) return changes;
    for (const id of changes.value.removed) this.#byId.delete(id);
    for (const { skill } of changes.value.added) this.#byId.set(idOf(skill), skill);
    return success(undefined);
  }

  /** Replaces the content that was removed earlier under the same version. */
  async keep(skill: SkillPackage): Promise<Result<void>> {
    const saved = (await this.#files?.save(entryOf(skill))) ?? success(undefined);
    if (saved.ok) this.#byId.set(idOf(skill), skill);
    return saved;
  }

  /** Deletes one version of a package, by default all. */
  async delete(name: string, version?: string): Promise<Result<void>> {
    for (const skill of this.list()) {
      const { manifest } = skill;
      if (manifest.name !== name || manifest.version !== (version ?? manifest.version)) continue;
      const deleted = await this.#files?.remove(entryOf(skill));
      if (deleted?.ok === false) return deleted;
      this.#byId.delete(idOf(skill));
    }
    return success(undefined);
  }
}

/**
 * The in-memory index of a node's skills. A lookup by name and semver range returns the highest
 * matching version.
 */
import { compare, maxSatisfying, valid, validRange } from 'semver';
import {
  type Failure,
  failure,
  isBuiltInHash,
  nearest,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';

/** Finds skill versions by name and range. */
export class SkillCatalog {
  readonly #latestMatches = new WeakMap<object, { asked: string; version: string | null }>();
  readonly #versions = new Map<string, Map<string, SkillPackage>>();
  readonly #isYanked: (skill: SkillPackage) => boolean;

  /** Ranges skip the versions for which `isYanked` is true. An exact version still resolves. */
  constructor(isYanked: (skill: SkillPackage) => boolean = () => false) {
    this.#isYanked = isYanked;
  }

  /**
   * Adds a package. Versions are immutable, so the same version with different content is rejected.
   */
  add(skill: SkillPackage): Result<SkillPackage> {
    const conflict = this.conflict(skill);
    if (conflict) return conflict;
    const { name, version } = skill.manifest;
    const versions = this.#versions.get(name) ?? new Map<string, SkillPackage>();
    versions.set(version, skill);
    this.#versions.set(name, versions);
    return success(skill);
  }

  /** Removes a package, after which its version may be reused for different content. */
  remove({ manifest: { name, version } }: SkillPackage): void {
    const versions = this.#versions.get(name);
    versions?.delete(version);
    if (versions?.size === 0) this.#versions.delete(name);
  }

  /** Returns the failure that `add` would return, if any. */
  conflict({ manifest, contentHash }: SkillPackage): Failure<'VERSION_REFUSED'> | undefined {
    const { name, version } = manifest;
    const known = this.#versions.get(name)?.get(version);
    if (!known || known.contentHash === contentHash) return undefined;
    const [existing, found] = [known.contentHash.slice(0, 12), contentHash.slice(0, 12)];
    const reason = isBuiltInHash(known.contentHash)
      ? 'a built-in skill has this name and version; choose another name'
      : `this version is already registered with content hash ${existing}, but the package has ${found}; use a new version number`;
    return failure('VERSION_REFUSED', { skill: name, version, reason });
  }

  /** Resolves `name`, `name@1.2.3` or `name@^1.2`. */
  find(wanted: string): Result<SkillPackage> {
    const at = wanted.lastIndexOf('@');
    const name = at > 0 ? wanted.slice(0, at) : wanted;
    const range = at > 0 ? wanted.slice(at + 1) : '*';
    const versions = this.#versions.get(name);
    const found = versions && (pinned(versions, range) ?? this.#highest(versions, range));
    if (found) return success(found);
    const near = versions
      ? `${name}@${[...versions.values()].map((skill) => this.#shown(skill)).join(', ')}`
      : nearest(name, this.#versions.keys());
    return failure('SKILL_NOT_FOUND', {
      skill: wanted,
      nearest: near,
    });
  }

  list(): readonly SkillPackage[] {
    return [...this.#versions.values()]
      .flatMap((versions) => [...versions.values()])
      .sort(
        (a, b) =>
          a.manifest.name.localeCompare(b.manifest.name) ||
          compare(a.manifest.version, b.manifest.version),
      );
  }

  #highest(versions: ReadonlyMap<string, SkillPackage>, range: string): SkillPackage | undefined {
    const offered = [...versions.values()].filter((skill) => !this.#isYanked(skill));
    // Every turn of an actor looks up its package, and parsing versions would cost more than the turn.
    const asked = `${offered.map(({ manifest }) => manifest.version).join(' ')}@${range}`;
    let latest = this.#latestMatches.get(versions);
    if (latest?.asked !== asked) {
      latest = { asked, version: highestMatch(offered, range) };
      this.#latestMatches.set(versions, latest);
    }
    return latest.version === null ? undefined : versions.get(latest.version);
  }

  #shown(skill: SkillPackage): string {
    return `${skill.manifest.version}${this.#isYanked(skill) ? ' (yanked)' : ''}`;
  }
}

function highestMatch(offered: readonly SkillPackage[], range: string): string | null {
  const versions = offered.map(({ manifest }) => manifest.version);
  return validRange(range) ? maxSatisfying(versions, range) : null;
}

const pinned = (
  versions: ReadonlyMap<string, SkillPackage>,
  range: string,
): SkillPackage | undefined => {
  if (range === '*') return undefined;
  const version = valid(range);
  return version === null ? undefined : versions.get(version);
};

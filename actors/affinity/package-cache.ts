/** Keeps the packages that other nodes have sent with their calls, so that each is sent once. */
import type { SkillPackage } from '../../contracts/index.ts';
import { packageKeyOf } from './protocol.ts';

/** This holds a few small packages for each tenant that fits a large node. */
const LENGTH_MAX = 128 * 1024 * 1024;
/** The approximate size of a manifest and an entry. */
const OVERHEAD_LENGTH = 4 * 1024;

const lengthOf = (skill: SkillPackage): number => skill.source.length + OVERHEAD_LENGTH;

export class PackageCache {
  /** The least recently used package comes first. */
  readonly #packages = new Map<string, SkillPackage>();
  readonly #lengthMax: number;
  #length = 0;

  constructor(lengthMax: number = LENGTH_MAX) {
    this.#lengthMax = lengthMax;
  }

  get(key: string): SkillPackage | undefined {
    const skill = this.#packages.get(key);
    if (skill && this.#packages.delete(key)) this.#packages.set(key, skill);
    return skill;
  }

  add(skill: SkillPackage): void {
    const key = packageKeyOf(skill);
    if (this.get(key)) return;
    this.#packages.set(key, skill);
    this.#length += lengthOf(skill);
    for (const [oldest, each] of this.#packages) {
      if (this.#length <= this.#lengthMax) break;
      this.#packages.delete(oldest);
      this.#length -= lengthOf(each);
    }
  }
}

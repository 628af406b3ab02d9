/** A registry's record of a skill: its origin, its signatures and whether it is yanked. */
import type { SkillPackage } from '../../contracts/index.ts';
import type { SignedPackage } from '../packages/package-file.ts';

export interface Publication extends Pick<SignedPackage, 'sbom' | 'signatures'> {
  /** The reason for the yank, or undefined if the version is not yanked. */
  readonly yanked?: string;
}

/** A package in a registry, with its origin. */
export interface StoredSkill {
  readonly skill: SkillPackage;
  /** Whether the skill ships with Skein. */
  readonly isBuiltIn: boolean;
  /** Whether the operator of this node added it from a folder. */
  readonly isAdded: boolean;
  /** The ID of the folder, if the operator named it at start-up. */
  readonly place?: string;
  /** Set if the skill was published as a signed package. */
  readonly published?: Publication;
}

/** Merges two records of the same content. */
export const mergeStoredSkills = (
  before: StoredSkill | undefined,
  now: StoredSkill,
): StoredSkill => {
  const published = now.published ?? before?.published;
  const place = now.place ?? before?.place;
  return {
    skill: now.skill,
    isBuiltIn: now.isBuiltIn || before?.isBuiltIn === true,
    isAdded: now.isAdded || before?.isAdded === true,
    ...(place === undefined ? {} : { place }),
    published,
  };
};

const packages = new WeakMap<Publication, SignedPackage>();

/** Returns the same object for the same publication, so that its signature checks stay cached. */
export function signedOf({ skill, published }: StoredSkill): SignedPackage | undefined {
  if (!published) return undefined;
  const known = packages.get(published);
  if (known?.skill === skill) return known;
  const { sbom, signatures } = published;
  const signed = { skill, sbom, signatures };
  packages.set(published, signed);
  return signed;
}

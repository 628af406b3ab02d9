/** Warns when an actor has been added, but another version of it handles the calls. */
import type { SkillPackage } from '../../contracts/index.ts';
import { printNote } from '../shared/output.ts';

/** The reply to `POST /v1/skills`. An earlier release does not send `defaultVersion`. */
export type AddedSkill = SkillPackage & { readonly defaultVersion?: string };

export function warnIfShadowed({ manifest, defaultVersion }: AddedSkill): void {
  const { name, version, actor } = manifest;
  if (!actor || defaultVersion === undefined || defaultVersion === version) return;
  printNote(
    `warning: ${name}@${version} is not in use, because actors run ${name}@${defaultVersion}. ` +
      `Give it a higher package version, or run: skein skills remove ${name}@${defaultVersion}`,
  );
}

/** Resolves the current code for a workflow that continues as new. */
import { failure, type Result } from '../../contracts/index.ts';
import { findSkills, type PrepareParts } from '../engine/prepare-run.ts';
import type { RelatedDefinition, RunDefinition } from '../engine/run-args.ts';
import { codeOf } from './definition.ts';

/** Fails as `findSkills` does, or with SKILL_REFUSED if the file now has other content. */
export async function findCode(
  run: RelatedDefinition,
  parts: PrepareParts,
): Promise<Result<RunDefinition['skills']>> {
  const found = await findSkills(run.plan, run.folder, parts);
  if (!found.ok) return found;
  const { name } = codeOf(run).manifest;
  const { manifest } = codeOf({ ...run, skills: found.value });
  if (manifest.workflow && manifest.name === name) return found;
  return failure('SKILL_REFUSED', { skill: name, reason: 'its file no longer defines it' });
}

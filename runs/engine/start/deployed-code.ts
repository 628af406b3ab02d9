/** Finds the code that is deployed now for a run that an earlier release of the program may have started. */
import { existsSync } from 'node:fs';
import { type NodeId, type Result, type SkillPackage, success } from '../../../contracts/index.ts';
import { splitDefinitionPath } from '../../../skills/index.ts';
import { skillsOf } from '../plans/plan-agent-loop.ts';
import type { RunDefinition } from '../run/run-args.ts';
import { findSkills, isFolder, type PrepareParts } from './prepare-run.ts';
import { inThisRelease } from './release-paths.ts';

type Skills = RunDefinition['skills'];

/** Where a run's code came from. */
export interface CodeOrigin extends Pick<RunDefinition, 'plan' | 'folder' | 'workDir'> {
  /** The name of the package at each path that the plan calls. */
  readonly names: Readonly<Record<string, string>>;
}

/** Marks an operation that another node has passed to the run's owner. */
export interface Forwarded {
  readonly requester?: NodeId | undefined;
}

export interface DeployedCodeParts extends PrepareParts {
  /** Calls `findInRelease` on another node. */
  readonly findOnNode?:
    | ((node: NodeId, origin: CodeOrigin) => Promise<Result<Skills | undefined>>)
    | undefined;
}

/**
 * Resolves a run's plan in the first place that has its files: the requester's release, this node's
 * release, or the folder in which the run was started. Fails as `findSkills` does.
 */
export async function findDeployed(
  run: Pick<RunDefinition, 'plan' | 'folder' | 'workDir' | 'skills' | 'tenant'>,
  nodeParts: DeployedCodeParts,
  requester?: NodeId,
): Promise<Result<Skills>> {
  const { plan, folder, workDir, skills } = run;
  const parts = { ...nodeParts, tenant: run.tenant, before: skills };
  const paths = plan.steps
    .flatMap(skillsOf)
    .filter((key) => isFolder(key) && !skills.get(key)?.peer);
  if (paths.length === 0) return findSkills(plan, folder, parts);
  const names = Object.fromEntries(
    paths.map((path) => [path, skills.get(path)?.manifest.name ?? '']),
  );
  const origin = { plan, folder, workDir, names };
  const remote = requester && (await parts.findOnNode?.(requester, origin));
  const found =
    remote && (!remote.ok || remote.value) ? remote : await findInRelease(origin, parts);
  if (!found.ok) return found;
  if (!found.value) return findSkills(plan, folder, parts);
  return success(
    new Map([...found.value].map(([key, skill]) => [key, withDataOf(skills.get(key), skill)])),
  );
}

/** Returns undefined if this node's release lacks one of the paths, or has another package there. */
export async function findInRelease(
  origin: CodeOrigin,
  parts: PrepareParts,
): Promise<Result<Skills | undefined>> {
  const names = Object.entries(origin.names);
  const locate = (path: string): string => inThisRelease(path, origin);
  if (!names.every(([path]) => existsSync(splitDefinitionPath(locate(path)).file)))
    return success(undefined);
  const found = await findSkills(origin.plan, origin.folder, parts, locate);
  const isOther =
    found.ok && names.some(([path, name]) => found.value.get(path)?.manifest.name !== name);
  return isOther ? success(undefined) : found;
}

/**
 * A package's `ctx.kv` values belong to its folder, and a run must not lose them by moving to another.
 * An unsandboxed package is trusted only under the folder from which it was read.
 */
function withDataOf(before: SkillPackage | undefined, skill: SkillPackage): SkillPackage {
  const { name, sandbox } = skill.manifest;
  const keepsData =
    before?.folder !== undefined && before.manifest.name === name && sandbox !== false;
  return keepsData ? { ...skill, folder: before.folder } : skill;
}

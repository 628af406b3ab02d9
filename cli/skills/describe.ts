/**
 * `skein skills describe`: shows a skill's manifest, from the running node or the data directory.
 */
import {
  printable,
  type Result,
  type SkillManifest,
  type SkillPackage,
} from '../../contracts/index.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { notesOf, registryReport } from './registry.ts';

export async function describeSkillCommand(
  wanted: string,
  options: GlobalOptions,
): Promise<number> {
  const found = await findSkill(wanted, options.data);
  if (!found.ok) return reportError(found.error, options.json);
  const { manifest, contentHash } = found.value;
  if (options.json) printJson({ ...manifest, contentHash });
  else {
    const { name, version, description, ...rest } = manifest;
    printLine(`${bold(`${name}@${version}`)}  ${printable(description)}`);
    printLine(dim(`content ${contentHash}`));
    const report = await registryReport(options);
    const entry = report.ok
      ? report.value.entries.find((each) => each.contentHash === contentHash)
      : undefined;
    for (const note of entry ? notesOf(entry) : []) printLine(`  ${note}`);
    printLine(JSON.stringify(rest, null, 2));
  }
  return 0;
}

/** Reads a skill's manifest from its folder or from the registry. */
export async function findManifest(
  wanted: string,
  dataDir: string,
): Promise<Result<SkillManifest>> {
  if (wanted.includes('/')) return (await import('../../skills/index.ts')).readManifest(wanted);
  const found = await findSkill(wanted, dataDir);
  return found.ok ? { ok: true, value: found.value.manifest } : found;
}

/** Loads a package from its folder or from the registry. */
export async function findSkill(wanted: string, dataDir: string): Promise<Result<SkillPackage>> {
  if (wanted.includes('/')) return (await import('../../skills/index.ts')).loadSkillPackage(wanted);
  const remote = await clientOf(dataDir).get<SkillPackage>(
    `/v1/skills/${encodeURIComponent(wanted)}`,
  );
  if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  const { openRegistry } = await import('../../runtime/index.ts');
  const registry = await openRegistry({ dataDir });
  return registry.ok ? registry.value.find(wanted) : registry;
}

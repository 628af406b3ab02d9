/** Finds candidates in folders, and decides which packages may take part in an evolution. */
import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  canonicalJson,
  failure,
  type Result,
  reasonOf,
  type SkillManifest,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { RegistryEntry } from '../../skills/index.ts';

/** Returns a skill folder, or else the skill folders in it. Fails with FILE_UNREADABLE. */
export function skillFoldersAt(path: string): Result<readonly string[]> {
  const isSkill = (folder: string): boolean => existsSync(join(folder, 'skill.json'));
  const root = resolve(path);
  if (isSkill(root)) return success([root]);
  try {
    const folders = readdirSync(root).map((name) => join(root, name));
    const found = folders.filter(isSkill).sort();
    if (found.length > 0) return success(found);
    const reason = 'neither the folder nor its subfolders have a skill.json';
    return failure('FILE_UNREADABLE', { file: path, reason });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file: path, reason: reasonOf(thrown) });
  }
}

/** Scoring repeats calls, so they must change nothing. */
export function whyNotScorable(manifest: SkillManifest): string | undefined {
  const { actor, workflow, sandbox, effects, capabilities = {} } = manifest;
  if (actor || workflow) return 'only a skill that is a plain function can be scored';
  if (sandbox === false) return 'verifiers can re-execute only a sandboxed skill';
  if (effects === 'once' || effects === 'idempotent')
    return `scoring would repeat its side effects (effects: ${effects})`;
  const stateful = (['kv', 'actor', 'notify'] as const).find((name) => capabilities[name]);
  return stateful && `scoring would use its ${stateful} capability on live data`;
}

/** Returns why a package cannot replace the current version, whatever its score. */
export function whyIneligible(
  { manifest, contentHash }: SkillPackage,
  current: SkillPackage,
  registered: readonly RegistryEntry[],
): string | undefined {
  if (manifest.name !== current.manifest.name) return `it is a version of ${manifest.name}`;
  if (contentHash === current.contentHash) return 'it is the current version';
  const same = registered.find(({ version }) => version === manifest.version);
  if (same && same.contentHash !== contentHash)
    return `version ${manifest.version} is registered with other content; raise the version`;
  if (same && same.yanked !== null) return 'it is yanked';
  const had: Readonly<Record<string, unknown>> = current.manifest.capabilities ?? {};
  const [added] = Object.entries(manifest.capabilities ?? {}).filter(
    ([name, request]) =>
      name !== 'log' &&
      request !== false &&
      canonicalJson(request) !== canonicalJson(had[name] ?? null),
  );
  if (added) return `its ${added[0]} capability differs from that of the current version`;
  return whyNotScorable(manifest);
}

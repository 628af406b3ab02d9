/**
 * The first release stored a skill's entry file with its types stripped, and later ones store a bundle. The same folder therefore has two
 * content hashes, and adding it again unchanged would look like other content under the same version.
 */
import { stripTypeScriptTypes } from 'node:module';
import { resolve } from 'node:path';
import {
  canonicalJson,
  LIMITS,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { readBounded } from '../../host/index.ts';
import { findEntry, loadSkillPackage } from './skill-package.ts';

/** The package of a folder: the one in `held` if the first release made it from these files. Failures: those of `loadSkillPackage`. */
export async function packageToHold(
  folder: string,
  held: readonly SkillPackage[],
): Promise<Result<SkillPackage>> {
  const loaded = await loadSkillPackage(folder);
  if (!loaded.ok) return loaded;
  const { manifest, contentHash } = loaded.value;
  const earlier = held.find(
    (each) =>
      each.manifest.name === manifest.name &&
      each.contentHash !== contentHash &&
      canonicalJson(each.manifest) === canonicalJson(manifest),
  );
  if (!earlier) return loaded;
  const entry = await findEntry(resolve(folder), manifest);
  if (!entry.ok) return entry;
  const text = await readBounded(entry.value, LIMITS.skillSourceBytes);
  if (!text.ok) return text;
  return isSourceOf(earlier.source, entry.value, text.value) ? success(earlier) : loaded;
}

function isSourceOf(stored: string, file: string, text: string): boolean {
  if (!file.endsWith('.ts')) return stored === text;
  // Stripping keeps the length, so the parser sees only a text that is as long as one it has already stripped.
  if (stored.length !== text.length) return false;
  try {
    return stored === stripTypeScriptTypes(text);
  } catch {
    // The first release would have refused this text, so it is not what that release stored.
    return false;
  }
}

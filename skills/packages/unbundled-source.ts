/**
 * The first release stored a skill's entry file with its types stripped, whereas later releases
 * store a bundle. One folder can therefore have two content hashes, and adding it again unchanged
 * would look like a version conflict.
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

/**
 * Loads a folder, but returns the `registered` package if the first release built that from the
 * same files. Fails as `loadSkillPackage` does.
 */
export async function loadForRegistry(
  folder: string,
  registered: readonly SkillPackage[],
): Promise<Result<SkillPackage>> {
  const loaded = await loadSkillPackage(folder);
  if (!loaded.ok) return loaded;
  const { manifest, contentHash } = loaded.value;
  const earlier = registered.find(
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
  // Earlier releases stored a file's byte order mark with its source.
  const stored = earlier.source.replace(/^\ufeff/, '');
  return isSourceOf(stored, entry.value, text.value) ? success(earlier) : loaded;
}

function isSourceOf(stored: string, file: string, text: string): boolean {
  if (!file.endsWith('.ts')) return stored === text;
  // Stripping preserves the length, so the parser only runs on a text as long as one that it has
  // stripped before.
  if (stored.length !== text.length) return false;
  try {
    return stored === stripTypeScriptTypes(text);
  } catch {
    // The first release would have refused this text, so it is not what that release stored.
    return false;
  }
}

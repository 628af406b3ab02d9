/**
 * The first release stored a skill's entry file with its types stripped, whereas later releases
 * store a bundle. One folder can therefore have two content hashes, and adding it again unchanged
 * would look like a version conflict.
 */
import { stripTypeScriptTypes } from 'node:module';
import { LIMITS, type SkillPackage } from '../../contracts/index.ts';
import { readBounded } from '../../host/index.ts';

/** Whether the first release made the module of this package from the file `entry`. */
export async function isUnbundledSource(earlier: SkillPackage, entry: string): Promise<boolean> {
  const text = await readBounded(entry, LIMITS.skillSourceBytes);
  // That release stored a file's byte order mark with its source.
  return text.ok && isSourceOf(earlier.source.replace(/^\ufeff/, ''), entry, text.value);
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

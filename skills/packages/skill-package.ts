/** Loads a skill package from its folder: `skill.json` and an ES module, TypeScript or JavaScript, with what it imports. Nothing of it is run. */

import { createHash, hash as hashOf } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { lstat, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import {
  type Clock,
  canonicalJson,
  failure,
  keepNewest,
  LIMITS,
  type Result,
  reasonOf,
  type SkillManifest,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { checkManifest, readDocument } from '../../contracts/schemas.ts';
import { currentWorkingDir, readBounded, realClock } from '../../host/index.ts';
import { type Bundle, bundleSkill } from './bundle.ts';
import { ImportBoundary } from './import-boundary.ts';
import { isWithin, realPathOf } from './npm-project.ts';

const ENTRIES = ['index.ts', 'index.js'];

/** Packages that were made of folders, the last used last: most plans name the same ones again, and a build takes longer than a run. */
const made = new Map<
  string,
  { readonly skill: SkillPackage; readonly seen: ReadonlyMap<string, string> }
>();
const MADE_MAX = 50;
/** What has changed so lately may change again within the same tick of the file system's clock. */
const SETTLED_MS = 2_000;

/** Built anew when one of its files, or a folder that they are in, has changed. Failures: FILE_UNREADABLE, MANIFEST_INVALID, SKILL_BUILD_FAILED with file and line. */
export async function loadSkillPackage(
  path: string,
  clock: Pick<Clock, 'wallMs'> = realClock,
): Promise<Result<SkillPackage>> {
  const folder = resolve(path);
  // What one project may import, another may not.
  const key = `${currentWorkingDir()}\0${folder}`;
  const known = made.get(key);
  made.delete(key);
  if (known && isAsSeen(known.seen, await lookAt([...known.seen.keys()], clock))) {
    made.set(key, known);
    return success(known.skill);
  }
  const loaded = await bundleFolder(folder);
  if (!loaded.ok) return loaded;
  const skill = packageOf(loaded.value.manifest, loaded.value.source);
  const files = ['skill.json', ...loaded.value.inputs].map((input) => resolve(folder, input));
  const seen = await lookAt([...new Set([...files, ...files.map(dirname)])], clock);
  if (!seen) return success(skill);
  keepNewest(made, key, { skill, seen }, MADE_MAX);
  return success(skill);
}

/** Undefined: one of them is gone, or has just changed. */
async function lookAt(
  paths: readonly string[],
  clock: Pick<Clock, 'wallMs'>,
): Promise<ReadonlyMap<string, string> | undefined> {
  const looked = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
  const newest = clock.wallMs() - SETTLED_MS;
  if (looked.some((found) => !found || found.ctimeMs > newest)) return undefined;
  return new Map(
    paths.map((path, at) => [
      path,
      `${looked[at]?.ctimeMs} ${looked[at]?.size} ${looked[at]?.ino}`,
    ]),
  );
}

const isAsSeen = (
  seen: ReadonlyMap<string, string>,
  now: ReadonlyMap<string, string> | undefined,
): boolean => now !== undefined && [...seen].every(([path, facts]) => now.get(path) === facts);

export interface BundledFolder extends Bundle {
  readonly manifest: SkillManifest;
  /** The file of the module. */
  readonly entry: string;
}

/** The one way from a folder to what is run. Failures: as of `loadSkillPackage`. */
export async function bundleFolder(path: string): Promise<Result<BundledFolder>> {
  const folder = resolve(path);
  const manifest = await readManifest(folder);
  if (!manifest.ok) return manifest;
  const entry = await findEntry(folder, manifest.value);
  if (!entry.ok) return entry;
  const boundary = await ImportBoundary.of(folder);
  const refused = await boundary.whyNotImportable(entry.value);
  if (refused !== undefined)
    return failure('FILE_UNREADABLE', { file: entry.value, reason: refused });
  // A link may lead to what is no file: that is said of it before it is said to be no code.
  const text = await readBounded(entry.value, LIMITS.skillSourceBytes);
  if (!text.ok) return text;
  const bundle = await bundleSkill(folder, entry.value, manifest.value, boundary);
  if (!bundle.ok) return bundle;
  return success({ ...bundle.value, manifest: manifest.value, entry: entry.value });
}

/** The `skill.json` of a folder. Failures: FILE_UNREADABLE, MANIFEST_INVALID with line and pointer. */
export async function readManifest(folder: string): Promise<Result<SkillManifest>> {
  const file = join(folder, 'skill.json');
  const refused = await whyLinkIsRefused(file);
  if (refused !== undefined) return failure('FILE_UNREADABLE', { file, reason: refused });
  const text = await readBounded(file, LIMITS.manifestBytes);
  if (!text.ok) return text;
  const broken = brokenJson(text.value);
  if (broken) return failure('MANIFEST_INVALID', { file, ...broken });
  const manifest = readDocument(text.value, checkManifest);
  return manifest.ok
    ? success(manifest.value)
    : failure('MANIFEST_INVALID', { file, ...manifest.error });
}

/** An error about an invalid manifest quotes it, so a linked skill.json must not lead to an arbitrary host file. */
async function whyLinkIsRefused(file: string): Promise<string | undefined> {
  const found = await lstat(file).catch(() => undefined);
  const target = found?.isSymbolicLink() ? await realPathOf(file) : undefined;
  if (target === undefined) return undefined;
  const boundary = await ImportBoundary.of(dirname(file));
  const refused = await boundary.whyRefused(target);
  if (refused !== undefined || basename(target) === 'skill.json') return refused;
  if (isWithin(target, boundary.folder) && target.endsWith('.json')) return undefined;
  return `it links to ${target}. Link to a JSON file in the skill folder or to another skill.json of the project`;
}

/** The reader of documents takes YAML too; other tools that read the file do not. */
function brokenJson(text: string) {
  try {
    JSON.parse(text);
    return undefined;
  } catch (thrown) {
    const found = reasonOf(thrown);
    const line = Number(/\(line (\d+) column/.exec(found)?.[1] ?? 1);
    return { line, pointer: '/', found, expected: 'JSON, which has no comments' };
  }
}

/** The package of a manifest and its module as JavaScript. The hash names both. */
export function packageOf(manifest: SkillManifest, source: string): SkillPackage {
  const hash = createHash('sha256').update(canonicalJson(manifest)).update('\0').update(source);
  return { manifest, source, contentHash: hash.digest('hex') };
}

/** What stands for a folder in the packages that are run from it: wherever a link leads, it is one place. */
export function placeOf(folder: string): string {
  try {
    return hashOf('sha256', realpathSync(folder)).slice(0, 16);
  } catch {
    // It is not there, and no package comes from it.
    return '';
  }
}

/** The file of the skill's module. Failures: MANIFEST_INVALID, FILE_UNREADABLE. */
export async function findEntry(folder: string, manifest: SkillManifest): Promise<Result<string>> {
  const names = manifest.entry === undefined ? ENTRIES : [manifest.entry];
  for (const name of names) {
    if (name.includes('/') || name.includes('\\')) {
      const place = { file: join(folder, 'skill.json'), pointer: '/entry' };
      const expected = 'the name of a file beside skill.json';
      return failure('MANIFEST_INVALID', { ...place, found: JSON.stringify(name), expected });
    }
    const file = join(folder, name);
    const isThere = await stat(file).then(
      (found) => found.isFile(),
      () => false,
    );
    if (isThere) return success(file);
  }
  return failure('FILE_UNREADABLE', {
    file: join(folder, names.join(' or ')),
    reason: 'there is no such file',
  });
}

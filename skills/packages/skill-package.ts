/**
 * Loads a skill package from its folder: `skill.json` and a TypeScript or JavaScript module with
 * its imports. No skill code is run. Wherever a folder is expected, an actor's file may be given instead.
 */

import { hash as hashOf } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { lstat, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import {
  type Clock,
  failure,
  keepNewest,
  LIMITS,
  parseJson,
  type Result,
  type SkillManifest,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { checkManifest, readDocument } from '../../contracts/schemas.ts';
import { currentWorkingDir, readBounded, realClock } from '../../host/index.ts';
import { type BuildOrigin, rememberOrigin } from '../bundler/build-origins.ts';
import { type Bundle, bundleSkill } from '../bundler/bundle.ts';
import { ImportBoundary } from '../bundler/importable-paths.ts';
import { isWithin, realPathOf } from '../bundler/npm-project.ts';
import { bundleActorFile, isActorFile } from './actor-file.ts';
import { packageOf } from './content-hash.ts';
import type { DefinitionSandbox } from './definition-sandbox.ts';
import { splitDefinitionPath } from './named-exports.ts';

const ENTRIES = ['index.ts', 'index.js'];

/**
 * An LRU cache of packages built from folders. Plans name the same folders repeatedly, and a build
 * takes longer than a run.
 */
const cache = new Map<
  string,
  {
    readonly skill: SkillPackage;
    readonly origin: BuildOrigin;
    readonly seen: ReadonlyMap<string, string>;
  }
>();
const CACHE_SIZE_MAX = 50;
/**
 * A file changed more recently than this could change again within one tick of the file system
 * clock, so it is not cached.
 */
const SETTLED_MS = 2_000;

/**
 * Loads a folder, and rebuilds it only if one of its files or their directories has changed. Fails
 * with FILE_UNREADABLE, MANIFEST_INVALID or SKILL_BUILD_FAILED.
 */
export function loadSkillPackage(
  path: string,
  clock: Pick<Clock, 'wallMs'> = realClock,
): Promise<Result<SkillPackage>> {
  return loadPackageIn(undefined, path, clock);
}

/** Like `loadSkillPackage`, but evaluates an actor's file in a node's sandbox. */
export function loadPackageIn(
  sandbox: DefinitionSandbox | undefined,
  path: string,
  clock: Pick<Clock, 'wallMs'> = realClock,
): Promise<Result<SkillPackage>> {
  const folder = resolve(path);
  // The key includes the working directory, because the import boundary depends on the project.
  const key = `${currentWorkingDir()}\0${folder}`;
  const { latest, isStarted, sandbox: used } = loads.get(key) ?? {};
  if (latest && !isStarted && used === sandbox) return latest;
  // A load that has started may have read the files before they changed, so later callers share the next one.
  const start = (): Promise<Result<SkillPackage>> => {
    load.isStarted = true;
    return loadOnce(key, folder, sandbox, clock).finally(() => {
      if (loads.get(key) === load) loads.delete(key);
    });
  };
  const load: Load = {
    isStarted: false,
    sandbox,
    latest: (latest ?? Promise.resolve()).then(start, start),
  };
  loads.set(key, load);
  return load.latest;
}

interface Load {
  isStarted: boolean;
  readonly sandbox: DefinitionSandbox | undefined;
  readonly latest: Promise<Result<SkillPackage>>;
}

/** The latest load of each folder, so that many runs of one file do not build it once each. */
const loads = new Map<string, Load>();

async function loadOnce(
  key: string,
  folder: string,
  sandbox: DefinitionSandbox | undefined,
  clock: Pick<Clock, 'wallMs'>,
): Promise<Result<SkillPackage>> {
  const known = cache.get(key);
  cache.delete(key);
  if (known && isUnchanged(known.seen, await fingerprintsOf([...known.seen.keys()], clock))) {
    cache.set(key, known);
    rememberOrigin(known.skill, known.origin);
    return success(known.skill);
  }
  const loaded = await bundleFolder(folder, sandbox);
  if (!loaded.ok) return loaded;
  const skill = packageOf(loaded.value.manifest, loaded.value.source);
  const { entry, inputs, configFiles, origin } = loaded.value;
  rememberOrigin(skill, origin);
  const names = isActorFile(folder) ? inputs : ['skill.json', ...inputs];
  const files = [...names, ...configFiles].map((name) => resolve(dirname(entry), name));
  const seen = await fingerprintsOf([...new Set([...files, ...files.map(dirname)])], clock);
  if (!seen) return success(skill);
  keepNewest(cache, key, { skill, origin, seen }, CACHE_SIZE_MAX);
  return success(skill);
}

/** Returns a fingerprint for each path, or undefined if one is missing or has just changed. */
async function fingerprintsOf(
  paths: readonly string[],
  clock: Pick<Clock, 'wallMs'>,
): Promise<ReadonlyMap<string, string> | undefined> {
  const stats = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
  const newest = clock.wallMs() - SETTLED_MS;
  if (stats.some((found) => !found || found.ctimeMs > newest)) return undefined;
  return new Map(
    paths.map((path, at) => [path, `${stats[at]?.ctimeMs} ${stats[at]?.size} ${stats[at]?.ino}`]),
  );
}

const isUnchanged = (
  seen: ReadonlyMap<string, string>,
  now: ReadonlyMap<string, string> | undefined,
): boolean =>
  now !== undefined && [...seen].every(([path, fingerprint]) => now.get(path) === fingerprint);

export interface BundledFolder extends Bundle {
  readonly manifest: SkillManifest;
  /** The path of the entry file. */
  readonly entry: string;
}

/** Bundles a skill folder, without caching. Fails as `loadSkillPackage` does. */
export async function bundleFolder(
  path: string,
  sandbox?: DefinitionSandbox,
): Promise<Result<BundledFolder>> {
  const folder = resolve(path);
  if (isActorFile(folder)) {
    const bundled = await bundleActorFile(folder, sandbox);
    return bundled.ok
      ? success({ ...bundled.value, entry: splitDefinitionPath(folder).file })
      : bundled;
  }
  const manifest = await readManifest(folder);
  if (!manifest.ok) return manifest;
  const entry = await findEntry(folder, manifest.value);
  if (!entry.ok) return entry;
  const boundary = await ImportBoundary.of(folder);
  const refused = await boundary.whyNotImportable(entry.value);
  if (refused !== undefined)
    return failure('FILE_UNREADABLE', { file: entry.value, reason: refused });
  // A link may point to something other than a regular file. That gives a clearer error here than
  // in the bundler.
  const text = await readBounded(entry.value, LIMITS.skillSourceBytes);
  if (!text.ok) return text;
  const bundle = await bundleSkill(folder, entry.value, manifest.value, boundary);
  if (!bundle.ok) return bundle;
  return success({ ...bundle.value, manifest: manifest.value, entry: entry.value });
}

/**
 * Reads a folder's `skill.json`. Fails with FILE_UNREADABLE, or with MANIFEST_INVALID and the line
 * and pointer.
 */
export async function readManifest(folder: string): Promise<Result<SkillManifest>> {
  if (isActorFile(folder)) {
    const loaded = await loadSkillPackage(folder);
    return loaded.ok ? success(loaded.value.manifest) : loaded;
  }
  const found = await stat(folder).catch(() => undefined);
  if (found?.isFile()) {
    const reason =
      'the path is neither a skill folder nor a .ts, .mts, .cts, .tsx, .js, .mjs, .cjs or .jsx file';
    return failure('FILE_UNREADABLE', { file: folder, reason });
  }
  const file = join(folder, 'skill.json');
  if (found && !(await lstat(file).catch(({ code }) => code !== 'ENOENT'))) {
    const reason =
      'there is no such file. For a workflow or an actor, name its file, not the folder';
    return failure('FILE_UNREADABLE', { file, reason });
  }
  const refused = await whyLinkIsRefused(file);
  if (refused !== undefined) return failure('FILE_UNREADABLE', { file, reason: refused });
  const text = await readBounded(file, LIMITS.manifestBytes);
  if (!text.ok) return text;
  // `readDocument` also accepts YAML, but other tools that read the manifest need strict JSON.
  const json = parseJson(text.value);
  if (!json.ok) {
    const { isSyntax: _, ...problem } = json.error;
    return failure('MANIFEST_INVALID', { file, ...problem });
  }
  // `$schema` is a field of the manifest, so dropping it would change the hashes of packages.
  const manifest = readDocument(text.value, checkManifest, { keepsSchemaKey: true });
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
  return `the file links to ${target}. Link to a JSON file in the skill folder or to another skill.json of the project`;
}

/**
 * Returns the ID of a skill folder: a hash of its real path, so that all links to a folder share
 * one ID.
 */
export function folderIdOf(folder: string): string {
  try {
    return hashOf('sha256', realpathSync(splitDefinitionPath(folder).file)).slice(0, 16);
  } catch {
    // The folder does not exist, so no package comes from it.
    return '';
  }
}

/** Returns the path of the skill's entry file. Fails with MANIFEST_INVALID or FILE_UNREADABLE. */
export async function findEntry(folder: string, manifest: SkillManifest): Promise<Result<string>> {
  if (isActorFile(folder)) return success(splitDefinitionPath(folder).file);
  const names = manifest.entry === undefined ? ENTRIES : [manifest.entry];
  for (const name of names) {
    if (name.includes('/') || name.includes('\\')) {
      const place = { file: join(folder, 'skill.json'), pointer: '/entry' };
      const expected = 'the name of a file in the same directory as skill.json';
      return failure('MANIFEST_INVALID', { ...place, found: JSON.stringify(name), expected });
    }
    const file = join(folder, name);
    const exists = await stat(file).then(
      (found) => found.isFile(),
      () => false,
    );
    if (exists) return success(file);
  }
  return failure('FILE_UNREADABLE', {
    file: join(folder, names.join(' or ')),
    reason: 'there is no such file',
  });
}

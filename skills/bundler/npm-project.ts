/** Finds the project that a command runs in, and the directories of the packages that a project depends on. */
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, matchesGlob, relative, sep } from 'node:path';
import { readDocument } from '../../contracts/schemas.ts';
import { homeFolder, readBounded } from '../../host/index.ts';

const PACKAGE_JSON_BYTES_MAX = 1024 * 1024;
const PACKAGES_MAX = 10_000;
const DEPENDENCY_FIELDS = ['dependencies', 'optionalDependencies', 'peerDependencies'];
const PACKAGE_NAME = /^(@[^./\\][^/\\]*\/)?[^./\\][^/\\]*$/;

/** Whether `path` is `directory` or lies below it. Both are absolute and normalised. */
export const isWithin = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(directory.endsWith(sep) ? directory : directory + sep);

/** The directory itself, then each parent up to the root. */
export function ancestorsOf(directory: string): readonly string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...ancestorsOf(parent)];
}

export const realPathOf = (path: string): Promise<string | undefined> =>
  realpath(path).catch(() => undefined);

/**
 * The real path of the project around `workingDir`: the nearest directory with a package.json, or the workspace root that lists it.
 * Without a package.json it is the Git repository, or else `workingDir` itself. Undefined in a shared directory such as `/` or home.
 */
export async function workingProjectOf(workingDir: string): Promise<string | undefined> {
  const start = await realPathOf(workingDir);
  if (start === undefined) return undefined;
  const isShared = await sharedDirectories();
  const candidates = ancestorsOf(start).filter((directory) => !isShared(directory));
  const packages = candidates.filter((each) => existsSync(join(each, 'package.json')));
  // `skein skills init` writes a package.json into a skill folder. That does not separate the skill from the project around it.
  const nearest = packages.find((each) => !existsSync(join(each, 'skill.json'))) ?? packages[0];
  if (nearest === undefined)
    return candidates.find((each) => existsSync(join(each, '.git'))) ?? candidates[0];
  for (const above of candidates.slice(candidates.indexOf(nearest) + 1))
    if (await isWorkspaceMember(above, nearest)) return above;
  return nearest;
}

/** Home, the temporary directory and their parents hold unrelated files. A stray package.json there does not make them a project. */
async function sharedDirectories(): Promise<(directory: string) => boolean> {
  const shared = await Promise.all([homeFolder() ?? sep, tmpdir(), '/tmp', sep].map(realPathOf));
  return (directory) => shared.some((each) => each !== undefined && isWithin(each, directory));
}

/** Whether `root` lists `directory` in the `workspaces` of its package.json or in its pnpm-workspace.yaml. */
export async function isWorkspaceMember(root: string, directory: string): Promise<boolean> {
  const { workspaces } = await fieldsOf(join(root, 'package.json'));
  const { packages } = await fieldsOf(join(root, 'pnpm-workspace.yaml'));
  const patterns = [workspaces, Object(workspaces).packages, packages]
    .flat()
    .filter((each) => typeof each === 'string');
  const matches = (pattern: string): boolean =>
    matchesGlob(relative(root, directory), pattern.replace(/^!?(\.\/)?|\/$/g, ''));
  const matching = patterns.filter(matches);
  return matching.length > 0 && !matching.some((pattern) => pattern.startsWith('!'));
}

/**
 * The real directories of the packages that `owners` declare, directly or through other packages. Links are followed, so this
 * includes `file:` and `npm link` dependencies and a pnpm store elsewhere on the disk. The dependencies of `installed` count too,
 * without those for development.
 */
export async function declaredPackages(
  owners: readonly string[],
  installed: readonly string[] = [],
): Promise<readonly string[]> {
  const isShared = await sharedDirectories();
  const seen = new Set([...owners, ...installed]);
  const found: string[] = [];
  // A Set also iterates over what is added meanwhile.
  for (const directory of seen) {
    const manifest = await fieldsOf(join(directory, 'package.json'));
    const fields = owners.includes(directory)
      ? [...DEPENDENCY_FIELDS, 'devDependencies']
      : DEPENDENCY_FIELDS;
    for (const name of fields.flatMap((field) => Object.keys(Object(manifest[field])))) {
      const folder = await installedPackage(name, directory);
      if (folder === undefined || seen.has(folder) || isShared(folder)) continue;
      seen.add(folder);
      if (found.push(folder) >= PACKAGES_MAX) return found;
    }
  }
  return found;
}

/** Where Node finds the package `name` from `directory`. */
export async function installedPackage(
  name: string,
  directory: string,
): Promise<string | undefined> {
  if (!PACKAGE_NAME.test(name)) return undefined;
  const place = ancestorsOf(directory)
    .map((each) => join(each, 'node_modules', name))
    .find((each) => existsSync(join(each, 'package.json')));
  return place === undefined ? undefined : realPathOf(place);
}

/** A file that is missing or invalid declares nothing. */
async function fieldsOf(file: string): Promise<Readonly<Record<string, unknown>>> {
  const text = await readBounded(file, PACKAGE_JSON_BYTES_MAX);
  if (!text.ok) return {};
  if (file.endsWith('.yaml')) {
    const read = readDocument(text.value, (value) => ({ ok: true, value }));
    return read.ok ? Object(read.value) : {};
  }
  try {
    return Object(JSON.parse(text.value));
  } catch {
    return {};
  }
}

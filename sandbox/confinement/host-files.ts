/**
 * Lists the files that stay visible to a host process when the operating system hides the rest:
 * Node, system libraries, Skein's code and the packages that a host loads. All are read-only.
 */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { HostFile } from '../../host/index.ts';

const LIBRARIES = ['/lib', '/lib64', '/usr/lib', '/usr/lib64', '/usr/local/lib', '/nix/store'];
const MODULES = 'node_modules';
const LINKER_CACHE = '/etc/ld.so.cache';
/** The folders that `host-main` imports from. */
const HOST_FOLDERS = ['sandbox', 'host'];
/** The packages that `host-main` loads in a checkout. The build bundles them, unless it has no binary for the platform. */
export const HOST_PACKAGES = ['isolated-vm', 'typebox', 'node-gyp-build'];

/**
 * @param node the Node binary
 * @param hostMain the host's entry point, if it is not that of this installation
 */
export function hostFiles(node: string, hostMain?: string): readonly HostFile[] {
  const sandbox = hostMain ? dirname(hostMain) : fileURLToPath(new URL('..', import.meta.url));
  // This is the repository root, or dist/ in the package.
  const code = dirname(sandbox);
  const own = [
    ...HOST_FOLDERS.map((folderName) => join(code, folderName)),
    nearest('package.json', code),
  ];
  const whole = [...LIBRARIES, LINKER_CACHE, node, ...own];
  return [
    ...whole.filter((path) => existsSync(path)).map((path) => fileAt(path)),
    ...HOST_PACKAGES.flatMap((name) => findPackage(name, code) ?? []),
  ];
}

/**
 * A parser process sees Skein's code, the given packages, and the `node_modules` folders in which
 * either looks for its dependencies. The rest of their projects, with any data directory, stays hidden.
 * @param main the process's entry point, two folders below the root of Skein's code
 * @param packages real paths
 */
export function parserFiles(
  node: string,
  main: string,
  packages: readonly string[],
): readonly HostFile[] {
  const code = join(main, '../../..');
  const manifest = nearest('package.json', code);
  const root = dirname(manifest);
  // A checkout has its sources in the folders that have an index, and a bundle of them reads a few.
  const sources = readdirSync(root)
    .map((name) => join(root, name))
    .filter((folder) => existsSync(join(folder, 'index.ts')));
  const modules = [code, ...packages]
    .flatMap(upwards)
    .map((folder) => (basename(folder) === MODULES ? folder : join(folder, MODULES)));
  const own = [manifest, main, ...(code === root ? [] : [code]), ...sources];
  const paths = [...new Set([...LIBRARIES, LINKER_CACHE, node, ...own, ...modules, ...packages])];
  const present = paths.filter((path) => existsSync(path));
  return present
    .filter((path) => !present.some((outer) => path.startsWith(`${outer}/`)))
    .map((path) => fileAt(path));
}

const fileAt = (at: string): HostFile => {
  const real = realpathSync(at);
  return { real, at, isFolder: statSync(real).isDirectory() };
};

/** Finds a package as Node does, in the nearest `node_modules` that contains it. */
function findPackage(name: string, code: string): HostFile | undefined {
  const found = nearest(join(MODULES, name), code);
  return existsSync(found) ? fileAt(found) : undefined;
}

/**
 * Resolves `path` in the nearest ancestor folder that contains it, or in the root folder if none
 * does.
 */
function nearest(path: string, from: string): string {
  const places = upwards(from).map((folder) => join(folder, path));
  return places.find((place) => existsSync(place)) ?? join('/', path);
}

function upwards(folder: string): readonly string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...upwards(parent)];
}

/**
 * The files that a host process may see where the operating system can hide the others: Node, the libraries of the system,
 * Skein's own code and the packages that a host loads. Every one is for reading only.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface HostFile {
  /** The file or folder itself. */
  readonly real: string;
  /** Where the host finds it. */
  readonly at: string;
  readonly isFolder: boolean;
}

const LIBRARIES = ['/lib', '/lib64', '/usr/lib', '/usr/lib64', '/usr/local/lib', '/nix/store'];
const LINKER_CACHE = '/etc/ld.so.cache';
/** Folders that `host-main` loads from; the last is where the built package has what its files share. */
const HOST_ROOMS = ['sandbox', 'host', 'chunks'];
/** What `host-main` loads beside Skein's own code; the last finds isolated-vm's addon. */
export const HOST_PACKAGES = ['isolated-vm', 'typebox', 'node-gyp-build'];

/** @param node the Node binary */
export function hostFiles(node: string): readonly HostFile[] {
  // The whole repository, or dist/ in the package.
  const code = fileURLToPath(new URL('..', import.meta.url)).replace(/\/$/, '');
  const own = [...HOST_ROOMS.map((room) => join(code, room)), nearest('package.json', code)];
  const whole = [...LIBRARIES, LINKER_CACHE, node, ...own];
  return [
    ...whole.filter((path) => existsSync(path)).map((path) => fileAt(path)),
    ...HOST_PACKAGES.flatMap((name) => findPackage(name, code) ?? []),
  ];
}

const fileAt = (at: string): HostFile => {
  const real = realpathSync(at);
  return { real, at, isFolder: statSync(real).isDirectory() };
};

/** Looks where Node does: in the nearest `node_modules` that has the package. */
function findPackage(name: string, code: string): HostFile | undefined {
  const found = nearest(join('node_modules', name), code);
  return existsSync(found) ? fileAt(found) : undefined;
}

/** The path in the first folder upwards that has it; in the last one when none has. */
function nearest(path: string, from: string): string {
  const places = upwards(from).map((folder) => join(folder, path));
  return places.find((place) => existsSync(place)) ?? join('/', path);
}

function upwards(folder: string): readonly string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...upwards(parent)];
}

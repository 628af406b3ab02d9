/**
 * Loads isolated-vm. The built package carries its prebuilt binaries beside this file, so that installing Skein compiles nothing and
 * succeeds on any Node. A checkout, or a platform without such a binary, uses the `isolated-vm` package that is installed.
 */
import { existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PACKAGED = fileURLToPath(new URL('./isolated-vm', import.meta.url));
const platform = `${process.platform}-${process.arch}`;
const load = createRequire(import.meta.url);

type Addon = typeof import('isolated-vm');

/** Returns the packaged binaries for this Node. On Linux, that for glibc precedes that for musl. */
function packagedBinaries(): readonly string[] {
  const folder = join(PACKAGED, 'prebuilds', platform);
  const abi = `.abi${process.versions.modules}.`;
  const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.includes(abi)) : [];
  return files.sort().map((file) => join(folder, file));
}

/** A binary for another C library fails to load, and trying it is faster than detecting the library. */
function loadFirstOf(files: readonly string[]): Addon {
  let firstError: unknown;
  for (const file of files) {
    try {
      return load(file).ivm;
    } catch (thrown) {
      firstError ??= thrown;
    }
  }
  throw firstError;
}

const noBinary = (): Error =>
  new Error(
    `Skein has no isolated-vm binary for Node ${process.version} on ${platform}; compile one with: npm install isolated-vm@7`,
  );

function locateInstalled(): string {
  try {
    return join(load.resolve('isolated-vm/package.json'), '..');
  } catch {
    throw noBinary();
  }
}

/** A checkout has the package but does not compile it, and it has no binary for an Intel Mac. */
function loadInstalled(folder: string): Addon {
  try {
    return load(folder);
  } catch (thrown) {
    throw String(thrown).includes('No native build was found') ? noBinary() : thrown;
  }
}

const binaries = packagedBinaries();
const folder = binaries.length > 0 ? PACKAGED : locateInstalled();
export const addon: Addon = binaries.length > 0 ? loadFirstOf(binaries) : loadInstalled(folder);
export const ADDON_VERSION: string = load(join(folder, 'package.json')).version;

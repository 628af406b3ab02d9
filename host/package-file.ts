/** Locates files that ship with the package, whether Skein runs from its sources or from `dist`. */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** Resolves a path relative to the package root. */
export const packageFile = (path: string): string =>
  join(dirname(createRequire(import.meta.url).resolve('skein/package.json')), path);

/** The version of this build, from package.json. */
export const VERSION: string = createRequire(import.meta.url)('skein/package.json').version;

/**
 * Holds the type check to a skill's import boundary. The bundler never sees `import type` or `/// <reference>`, but the compiler
 * follows them and quotes what it finds in its messages.
 */
import { realpath } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import { packageFile } from '../../host/index.ts';
import type { ImportBoundary } from '../../skills/index.ts';

/** The declarations of the compiler, of Node and of other installed packages are public. */
const INSTALLED_DECLARATIONS = /[/\\]node_modules[/\\].*\.d\.[cm]?ts$/;
const INCLUDED_BY =
  /^\s+(?:Imported|Referenced|Type library referenced) via (.+?) from file '(.+?)'/;

/** The first of the compiler's `files` that the skill may not import. `work` is the directory of the generated check. */
export async function refusedTypeFile(
  files: readonly string[],
  boundary: ImportBoundary,
  work: string,
): Promise<{ readonly file: string; readonly reason: string } | undefined> {
  const skein = await realpath(dirname(packageFile('package.json')));
  const generated = await realpath(work);
  // The compiler lists a file after those that it imports, so the last one is the closest to the skill's own code.
  for (const file of files.toReversed()) {
    const real = await realpath(file).catch(() => file);
    // In a checkout, `skein/skill` is typed by Skein's sources.
    const isSkeinSource = real.startsWith(skein + sep) && real.endsWith('.ts');
    if (isSkeinSource || dirname(real) === generated || INSTALLED_DECLARATIONS.test(real)) continue;
    const reason = await boundary.whyNotImportable(real);
    if (reason !== undefined) return { file, reason };
  }
  return undefined;
}

/** Finds what included `file` in the output of `tsc --explainFiles`, which was run in `folder`. */
export function importerOf(
  file: string,
  explained: string,
  folder: string,
): { readonly importer?: string | undefined; readonly specifier?: string | undefined } {
  const lines = explained.split('\n');
  const at = lines.findIndex((line) => resolve(folder, line) === file);
  const [, specifier, importer] = at < 0 ? [] : (INCLUDED_BY.exec(lines[at + 1] ?? '') ?? []);
  return { importer, specifier };
}

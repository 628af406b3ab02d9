/** Turns esbuild's output into the module of a package. */
import { resolve } from 'node:path';
import { unescape as unescapeUrl } from 'node:querystring';
import type { BuildResult } from 'esbuild';
import type { SkillManifest } from '../../contracts/index.ts';
import { packageOf } from '../packages/content-hash.ts';
import type { CallLines } from './call-lines.ts';
import { type InlineMap, mapComment, withoutParents } from './inline-map.ts';
import { rewritten } from './rewrite.ts';

export type Built = BuildResult<{ readonly write: false; readonly metafile: true }>;

export interface Output {
  readonly text: string;
  readonly map: InlineMap;
  /** The path of each source of the map, or null if it is not a file. */
  readonly files: readonly (string | null)[];
}

/** Matches the comment that esbuild writes for a file outside the skill folder. */
const ABOVE = /^\/\/ (\.\.\/.+)$/gm;
/** Matches the same path where it names the function of a module that is evaluated on demand. */
const WRAPPER_ABOVE = /(= __(?:commonJS|esm)\d*\(\{\n {2}(?:async )?")(?:\.\.\/)+/g;
const REWRITE_MS_MAX = 60_000;

export function outputOf(
  { outputFiles, metafile }: Built,
  folder: string,
  lines: CallLines | undefined,
): Output {
  const textWith = (ending: string): string =>
    outputFiles.find(({ path }) => path.endsWith(ending))?.text ?? '';
  const text = textWith('skill.js').replace(ABOVE, (line, path) =>
    Object.hasOwn(metafile.inputs, path) ? `// ${withoutParents(path)}` : line,
  );
  const { version, sources, names, mappings }: InlineMap = JSON.parse(textWith('.map'));
  return {
    text,
    map: { version, sources: sources.map(withoutParents), names, mappings, x_skein_lines: lines },
    files: sources.map((name) =>
      /^[\w-]+:/.test(name) ? null : resolve(folder, unescapeUrl(name)),
    ),
  };
}

/**
 * Returns the module with an inline source map, which gives errors their file and line. `inputs` is
 * the result of `inputHashOf`. `complete` makes a last change to the text, within its lines.
 */
export async function moduleOf(
  output: Output,
  manifest: SkillManifest,
  inputs: string,
  complete = (text: string): string => text,
): Promise<string> {
  const { mappings, names, ...module } = await rewritten(
    {
      text: output.text.replace(WRAPPER_ABOVE, '$1'),
      mappings: output.map.mappings,
      names: output.map.names,
      sources: output.map.sources,
      isWorkflow: manifest.workflow !== undefined,
      isSandboxed: manifest.sandbox !== false,
    },
    REWRITE_MS_MAX,
  );
  const text = complete(module.text);
  const record =
    manifest.sandbox === false
      ? undefined
      : { inputs, output: packageOf(manifest, text).contentHash };
  return text + mapComment({ ...output.map, names, mappings, x_skein_build: record });
}

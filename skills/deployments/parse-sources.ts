/** Parses uploaded source files in memory, and maps the nodes of their syntax trees back to the text. */
import { SourceMap, type SourceMapping } from 'node:module';
import type { AnyNode, Program } from 'acorn';
import type { TransformFailure, TransformResult } from 'esbuild';
import { type Result, type SourceFiles, success } from '../../contracts/index.ts';
import { withEsbuild } from '../../host/index.ts';
import { failedBuild } from '../bundler/bundle.ts';

/** A position in an uploaded file. Both numbers start at 1. */
export interface SourcePosition {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

export interface ParsedSource {
  readonly file: string;
  readonly tree: Program;
  readonly positionOf: (node: AnyNode) => SourcePosition;
}

/** In the trees, this precedes `workflow`, `defineDurableActor` and `module` where the file does not declare them. */
export const UNDECLARED = '__skein_undeclared_';
const ERRORS_SHOWN = 10;

/** Leaves out JSON files. Fails with SKILL_BUILD_FAILED. */
export async function parseSources(files: SourceFiles): Promise<Result<readonly ParsedSource[]>> {
  const { parse } = await import('acorn');
  const sources: ParsedSource[] = [];
  for (const [file, text] of Object.entries(files)) {
    if (file.endsWith('.json')) continue;
    const compiled = await withoutTypes(file, text);
    if (!compiled.ok) return compiled;
    const { code, map } = compiled.value;
    let decoded: SourceMap | undefined;
    const positionOf = ({ loc }: AnyNode): SourcePosition => {
      const { line = 1, column = 0 } = loc?.start ?? {};
      decoded ??= new SourceMap(JSON.parse(map));
      const entry: Partial<SourceMapping> = decoded.findEntry(line - 1, column);
      const { originalLine = 0, originalColumn = 0 } = entry;
      return { file, line: originalLine + 1, column: originalColumn + 1 };
    };
    const tree = parse(code, { ecmaVersion: 'latest', sourceType: 'module', locations: true });
    sources.push({ file, tree, positionOf });
  }
  return success(sources);
}

async function withoutTypes(file: string, text: string): Promise<Result<TransformResult>> {
  const options = {
    loader: file.endsWith('ts') ? 'ts' : 'js',
    sourcefile: file,
    sourcemap: true,
    format: 'esm',
    target: 'es2024',
    define: {
      workflow: `${UNDECLARED}workflow`,
      defineDurableActor: `${UNDECLARED}defineDurableActor`,
      module: `${UNDECLARED}module`,
    },
  } as const;
  try {
    return success(await withEsbuild(({ transform }) => transform(text, options)));
  } catch (thrown) {
    const { errors } = thrown as Partial<TransformFailure>;
    if (!errors) throw thrown;
    return failedBuild(errors.slice(0, ERRORS_SHOWN));
  }
}

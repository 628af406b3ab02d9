/**
 * Type-checks submitted code against the declarations of its tools. It runs the `tsc` command, which
 * is the only interface that TypeScript 5, 6 and 7 share.
 */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { failure, KeyedMutex, type Result, reasonOf, success } from '../../contracts/index.ts';
import { runProgram } from '../../host/index.ts';
import {
  type Diagnostic,
  problemsAmong,
  VARIANT_TYPES,
  VARIANTS,
  type Variant,
} from './type-problems.ts';

const TIMEOUT_MS = 30_000;
const DIAGNOSTIC = /^(\w+)\.ts\((\d+),(\d+)\): error TS(\d+): (.*(?:\r?\n +.*)*)/gm;
const GLOBALS = 'declare const Buffer: any, setImmediate: any, clearImmediate: any;';

const CONFIG = JSON.stringify({
  compilerOptions: {
    target: 'esnext',
    lib: ['esnext', 'webworker', 'webworker.iterable'],
    types: [],
    strict: false,
    noEmit: true,
    noResolve: true,
    skipLibCheck: true,
  },
  files: ['tools.d.ts', ...Object.keys(VARIANTS).map((variant) => `${variant}.ts`)],
});

/** A tenant runs one compiler at a time. */
const turns = new KeyedMutex();

/** Returns the `tsc` script of the working directory's project, or else of Skein's own. */
export function findCompiler(
  folders: readonly string[] = [process.cwd(), fileURLToPath(new URL('.', import.meta.url))],
): string | undefined {
  for (const folder of folders)
    for (let at = folder, last = ''; at !== last; last = at, at = dirname(at)) {
      const script = join(at, 'node_modules/typescript/lib/tsc.js');
      if (existsSync(script)) return script;
    }
  return undefined;
}

export interface TypeCheck {
  /** Code that `compileCode` has accepted, with its types. */
  readonly source: string;
  readonly declarations: string;
  readonly tenant: string;
  readonly compiler: string;
}

/** Fails with CODE_INVALID, or with TYPE_CHECK_UNAVAILABLE if the compiler gives no verdict. */
export const checkTypes = (check: TypeCheck): Promise<Result<void>> =>
  turns.take(check.tenant, () =>
    runCompiler(check).catch((thrown) =>
      failure('TYPE_CHECK_UNAVAILABLE', { reason: reasonOf(thrown) }),
    ),
  );

async function runCompiler({ source, declarations, compiler }: TypeCheck): Promise<Result<void>> {
  const folder = await mkdtemp(join(tmpdir(), 'skein-code-'));
  try {
    await Promise.all([
      writeFile(join(folder, 'tsconfig.json'), CONFIG),
      writeFile(
        join(folder, 'tools.d.ts'),
        disguised(`${declarations}\n${GLOBALS}\n${VARIANT_TYPES}`),
      ),
      ...Object.keys(VARIANTS).map((variant) =>
        writeFile(join(folder, `${variant}.ts`), disguised(wrapped(source, variant))),
      ),
    ]);
    const { exitCode, output, fault } = await runProgram({
      file: process.execPath,
      args: [compiler, '-p', '.', '--pretty', 'false'],
      cwd: folder,
      timeoutMs: TIMEOUT_MS,
    });
    if (exitCode === 0) return success(undefined);
    // Output that was cut off lacks the diagnostics to compare with.
    const diagnostics = fault ? [] : diagnosticsIn(output.replaceAll(DISGUISE, 'import'));
    const problems = problemsAmong(diagnostics, source, declarations);
    if (problems.length > 0) return failure('CODE_INVALID', { problems });
    if (diagnostics.length > 0) return success(undefined);
    const reason = fault ?? (output.trim().slice(0, 500) || `tsc exited with code ${exitCode}`);
    return failure('TYPE_CHECK_UNAVAILABLE', { reason });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The function takes the first line, so that columns stay as they are. */
const wrapped = (source: string, variant: string): string =>
  `(tools: $${variant}, input: any) => async function () {\n${source}\n};`;

const DISGUISE = 'imp0rt';

/**
 * The compiler runs outside the sandbox, and an import type would make it look at the node's files.
 * The keyword is renamed in the code and the declarations alike, so other uses of the word still match.
 */
const disguised = (text: string): string => text.replaceAll(/\bimport\b/g, DISGUISE);

const diagnosticsIn = (output: string): readonly Diagnostic[] =>
  [...output.matchAll(DIAGNOSTIC)].map(([, variant, line, column, code, text = '']) => ({
    variant: variant as Variant,
    line: Number(line) - 1,
    column: Number(column),
    code: Number(code),
    reasons: text.split(/\r?\n +/),
  }));

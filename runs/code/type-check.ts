/**
 * Type-checks submitted code against the declarations of its tools. It runs the `tsc` command, which
 * is the only interface that TypeScript 5, 6 and 7 share, in a confined process.
 */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  failure,
  KeyedMutex,
  LIMITS,
  type Result,
  reasonOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { type ProgramEnd, programBeside } from '../../host/index.ts';
import { startParser } from '../../sandbox/index.ts';
import type { CompilerJob } from './type-check-process.ts';
import {
  type Diagnostic,
  problemsAmong,
  VARIANT_TYPES,
  VARIANTS,
  type Variant,
} from './type-problems.ts';

const ENTRY = programBeside(import.meta.url, 'type-check-process');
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
  const variants = Object.keys(VARIANTS).map((variant) => [
    `${variant}.ts`,
    disguised(wrapped(source, variant)),
  ]);
  const { exitCode, output, fault } = await runConfined(realpathSync(compiler), {
    'tsconfig.json': CONFIG,
    'tools.d.ts': disguised(`${declarations}\n${GLOBALS}\n${VARIANT_TYPES}`),
    ...Object.fromEntries(variants),
  });
  if (exitCode === 0) return success(undefined);
  // Output that was cut off lacks the diagnostics to compare with.
  const diagnostics = fault ? [] : diagnosticsIn(output.replaceAll(DISGUISE, 'import'));
  const problems = problemsAmong(diagnostics, source, declarations);
  if (problems.length > 0) return failure('CODE_INVALID', { problems });
  if (diagnostics.length > 0) return success(undefined);
  const ending =
    exitCode === null
      ? 'tsc was killed, perhaps for lack of memory; submit the code again'
      : `tsc exited with code ${exitCode}`;
  const reason = fault ?? (output.trim().slice(0, 500) || ending);
  return failure('TYPE_CHECK_UNAVAILABLE', { reason });
}

/** @throws if no process can start */
async function runConfined(compiler: string, files: CompilerJob['files']): Promise<ProgramEnd> {
  const { sourceBuildMiB: memoryMiB } = LIMITS;
  const program = {
    entry: ENTRY,
    memoryMiB,
    packages: [join(compiler, '../..')],
    hasScratchFolder: true,
  };
  const { parser } = valueIn(await startParser<CompilerJob, ProgramEnd>(program));
  // The process itself stops a compiler that takes too long.
  const reply = await parser.ask({ compiler, files, timeoutMs: TIMEOUT_MS }, 2 * TIMEOUT_MS);
  await parser.close();
  if (typeof reply === 'object') return reply.answer;
  return {
    exitCode: null,
    output: '',
    fault: `tsc hung, crashed or needed more than ${memoryMiB} MiB of memory`,
  };
}

/** The function takes the first line, so that columns stay as they are. */
const wrapped = (source: string, variant: string): string =>
  `(tools: $${variant}, input: any) => async function () {\n${source}\n};`;

const DISGUISE = 'imp0rt';

/**
 * An import type would make the compiler look at files, and on some machines nothing hides the node's.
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

/**
 * Type-checks a skill against its manifest, with the author's TypeScript or else Skein's. The
 * default export must be a `Handler` from `skill-types.d.ts`, and the `actor` export an `Actor`.
 * Globals are typed as in Node.
 */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  failure,
  type Result,
  reasonOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { currentWorkingDir, packageFile, runProgram } from '../../host/index.ts';
import { insteadOf } from '../../sandbox/index.ts';
import { checkerOptionsOf, declaredExports, ImportBoundary } from '../../skills/index.ts';
import { TYPES_FILE } from './skill-types.ts';
import { importerOf, refusedTypeFile } from './type-imports.ts';

export type TypeCheck =
  | { readonly kind: 'checked' }
  /** The check could not run. */
  | { readonly kind: 'unchecked'; readonly reason: string };

const TIMEOUT_MS = 60_000;
const ERRORS_SHOWN = 10;
const CHECK_FILE = 'check.ts';
const GLOBALS_FILE = 'globals.d.ts';
const COMPILER = 'node_modules/typescript/lib/tsc.js';
const HERE = fileURLToPath(new URL('.', import.meta.url));

/** Fails with SKILL_BUILD_FAILED, which reports the first type error and lists the others. */
export async function checkTypes(
  path: string,
  entry: string,
  manifest: SkillManifest,
  signal?: AbortSignal,
): Promise<Result<TypeCheck>> {
  // The file of an actor or a workflow has no generated types to satisfy.
  const isFile = path === entry;
  const folder = isFile ? dirname(path) : path;
  const boundary = await ImportBoundary.of(folder);
  // The compiler runs on the host, so a folder from outside the project must not supply its own.
  const trusted = boundary.isInWorkingProject ? folder : currentWorkingDir();
  const compiler = nearest(trusted, COMPILER) ?? nearest(HERE, COMPILER);
  if (compiler === undefined) {
    const reason = 'TypeScript is not installed; run npm install --save-dev typescript';
    return success({ kind: 'unchecked', reason });
  }
  const work = await mkdtemp(join(tmpdir(), 'skein-types-'));
  try {
    const files = [CHECK_FILE, ...(manifest.webAssembly ? [GLOBALS_FILE] : [])];
    const config = configOf(work, files, await checkerOptionsOf(boundary));
    await writeFile(join(work, 'tsconfig.json'), JSON.stringify(config));
    await writeFile(join(work, GLOBALS_FILE), WEB_ASSEMBLY);
    const text = isFile ? `import ${JSON.stringify(entry)};` : checkText(folder, entry, manifest);
    await writeFile(join(work, CHECK_FILE), text);
    const compile = (...flags: readonly string[]) =>
      runProgram({
        file: process.execPath,
        args: [compiler, '-p', work, '--pretty', 'false', ...flags],
        cwd: folder,
        timeoutMs: TIMEOUT_MS,
        ...(signal ? { signal } : {}),
      });
    const { exitCode, output, fault } = await compile('--listFiles');
    const lines = output.split('\n');
    const isListed = (line: string): boolean => isAbsolute(line) && !DIAGNOSTIC.test(line);
    const refused = await refusedTypeFile(lines.filter(isListed), boundary, work);
    if (refused) {
      const explained = await compile('--explainFiles', '--listFilesOnly');
      const { importer = relative(folder, entry), specifier = 'types' } = importerOf(
        refused.file,
        explained.output,
        boundary.folder,
      );
      return failure('SKILL_BUILD_FAILED', {
        file: importer,
        reason: `cannot import ${specifier}: ${refused.reason}`,
      });
    }
    if (exitCode === 0) return success({ kind: 'checked' });
    // A compiler that was stopped has not listed its files, so its messages might quote one that is refused.
    const messages = fault === undefined ? lines.filter((line) => !isListed(line)) : [];
    return refusal(messages.join('\n'), fault, { folder, entry, work });
  } catch (thrown) {
    return success({ kind: 'unchecked', reason: reasonOf(thrown) });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** Searches for `path` in `folder` and its ancestors, like Node's module resolution. */
function nearest(folder: string, path: string): string | undefined {
  for (let at = resolve(folder); ; at = dirname(at)) {
    const found = join(at, path);
    if (existsSync(found)) return found;
    if (dirname(at) === at) return undefined;
  }
}

/**
 * Returns the file with the types of a package entry point, such as `skein/skill`, in this
 * installation.
 */
export const entryPointTypes = (name: 'actor' | 'skill' | 'testing' | 'workflow'): string => {
  const source = packageFile(`entry/${name}.ts`);
  return existsSync(source) ? source : packageFile(`dist/entry/${name}.d.ts`);
};

const configOf = (
  work: string,
  files: readonly string[],
  own: { readonly paths: object },
): object => ({
  compilerOptions: {
    target: 'es2024',
    lib: ['es2024'],
    module: 'esnext',
    moduleResolution: 'bundler',
    types: ['node'],
    typeRoots: [dirname(nearest(HERE, 'node_modules/@types/node') ?? HERE)],
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    allowJs: true,
    jsx: 'preserve',
    allowImportingTsExtensions: true,
    resolveJsonModule: true,
    ...own,
    paths: {
      ...own.paths,
      'skein/actor': [entryPointTypes('actor')],
      'skein/skill': [entryPointTypes('skill')],
      'skein/workflow': [entryPointTypes('workflow')],
    },
  },
  files: files.map((file) => join(work, file)),
});

/** The part of the browser's WebAssembly API that skills have. */
const WEB_ASSEMBLY = `
declare namespace WebAssembly {
  type Bytes = ArrayBuffer | ArrayBufferView;
  type Imports = Record<string, Record<string, unknown>>;
  type Exports = Record<string, any>;
  interface Limits { initial: number; maximum?: number }
  class Module {
    constructor(bytes: Bytes);
    static exports(module: Module): { name: string; kind: string }[];
    static imports(module: Module): { module: string; name: string; kind: string }[];
    static customSections(module: Module, name: string): ArrayBuffer[];
  }
  class Instance { constructor(module: Module, imports?: Imports); readonly exports: Exports }
  class Memory { constructor(limits: Limits); readonly buffer: ArrayBuffer; grow(pages: number): number }
  class Table { constructor(limits: Limits & { element: string }, value?: any); readonly length: number; get(at: number): any; set(at: number, value?: any): void; grow(by: number): number }
  class Global { constructor(type: { value: string; mutable?: boolean }, value?: any); value: any }
  class CompileError extends Error {}
  class LinkError extends Error {}
  class RuntimeError extends Error {}
  function validate(bytes: Bytes): boolean;
  function compile(bytes: Bytes): Promise<Module>;
  function instantiate(bytes: Bytes, imports?: Imports): Promise<{ module: Module; instance: Instance }>;
  function instantiate(module: Module, imports?: Imports): Promise<Instance>;
}
`;

const checkText = (folder: string, entry: string, manifest: SkillManifest): string =>
  [
    `import * as skill from ${JSON.stringify(entry)};`,
    `import type * as types from ${JSON.stringify(join(folder, TYPES_FILE))};`,
    ...declaredExports(manifest).map((name) => {
      if (name === 'actor') return `skill.actor satisfies types.Actor;`;
      // Plain JavaScript cannot annotate external data, so its output is only validated at run
      // time.
      const isTyped = /\.[cm]?tsx?$/.test(entry);
      const wanted = isTyped ? 'types.Handler' : '(...given: never[]) => unknown';
      return `skill.${name} satisfies ${wanted};`;
    }),
  ].join('\n');

interface Diagnostic {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
  readonly reason: string;
}

interface Checked {
  readonly folder: string;
  readonly entry: string;
  readonly work: string;
}

function refusal(
  output: string,
  fault: string | undefined,
  { folder, entry, work }: Checked,
): Result<never> {
  const diagnostics = diagnosticsIn(output).map((found): Diagnostic => {
    const file = resolve(folder, found.file);
    // An error in the generated check file is really an error in the skill's export.
    if (file === join(work, CHECK_FILE)) {
      const reason = `the export does not match skill.json: ${found.reason}`;
      return { file: relative(folder, entry), reason };
    }
    return { ...found, file: relative(folder, file) };
  });
  const [first, ...others] = diagnostics;
  if (!first) {
    const reason = fault ?? (output.trim().slice(0, 500) || 'TypeScript exited without output');
    return failure('SKILL_BUILD_FAILED', { file: relative(folder, entry), reason });
  }
  const more = others
    .slice(0, ERRORS_SHOWN - 1)
    .map(
      (each) => `${each.file}${each.line ? `:${each.line}:${each.column}` : ''}: ${each.reason}`,
    );
  return failure('SKILL_BUILD_FAILED', { ...first, ...(more.length === 0 ? {} : { more }) });
}

/** Parses the compiler's errors, each with the last line of its explanation. */
function diagnosticsIn(output: string): readonly Diagnostic[] {
  const diagnostics: Diagnostic[] = [];
  for (const line of output.split('\n')) {
    const [, file, at, column, reason = ''] = DIAGNOSTIC.exec(line) ?? [];
    const last = diagnostics.at(-1);
    if (file !== undefined)
      diagnostics.push({
        file,
        line: Number(at),
        column: Number(column),
        reason: withHint(reason),
      });
    else if (last && /^\s+\S/.test(line)) {
      const [head = ''] = last.reason.split(' — ', 1);
      diagnostics[diagnostics.length - 1] = { ...last, reason: `${head} — ${line.trim()}` };
    }
  }
  return diagnostics;
}

/**
 * Replaces the compiler's advice about a missing Node or browser global, which does not apply in
 * the sandbox.
 */
function withHint(reason: string): string {
  const [, message = '', global = ''] = /^(TS\d+: Cannot find name '(\w+)'\.)/.exec(reason) ?? [];
  const hint = insteadOf(global);
  return hint === undefined ? reason : `${message} In a skill ${hint}`;
}

const DIAGNOSTIC = /^(.+?)\((\d+),(\d+)\): error (TS\d+: .*)$/;

/**
 * Whether a skill's module fits its manifest, by the TypeScript of the author, or else by that of Skein: the default export has to
 * be a `Handler` of `skill-types.d.ts`, the export `actor` an `Actor`. What is there beside the language is typed as Node has it.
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
import { declaredExports, ImportBoundary } from '../../skills/index.ts';
import { TYPES_FILE } from './skill-types.ts';
import { importerOf, refusedTypeFile } from './type-imports.ts';

export type TypeCheck =
  | { readonly kind: 'checked' }
  /** Nobody looked, for this reason. */
  | { readonly kind: 'unchecked'; readonly reason: string };

const TIMEOUT_MS = 60_000;
const FAULTS_SHOWN = 10;
const CHECK_FILE = 'check.ts';
const GLOBALS_FILE = 'globals.d.ts';
const COMPILER = 'node_modules/typescript/lib/tsc.js';
const HERE = fileURLToPath(new URL('.', import.meta.url));

/** Failure: SKILL_BUILD_FAILED at the first fault, with the others. */
export async function checkTypes(
  folder: string,
  entry: string,
  manifest: SkillManifest,
  signal?: AbortSignal,
): Promise<Result<TypeCheck>> {
  const boundary = await ImportBoundary.of(folder);
  // The compiler runs on the host, so a folder from outside the project must not supply its own.
  const trusted = boundary.isInWorkingProject ? folder : currentWorkingDir();
  const compiler = nearest(trusted, COMPILER) ?? nearest(HERE, COMPILER);
  if (compiler === undefined) {
    const reason = 'there is no TypeScript here: npm install --save-dev typescript';
    return success({ kind: 'unchecked', reason });
  }
  const work = await mkdtemp(join(tmpdir(), 'skein-types-'));
  try {
    const files = [CHECK_FILE, ...(manifest.webAssembly ? [GLOBALS_FILE] : [])];
    await writeFile(join(work, 'tsconfig.json'), JSON.stringify(configOf(work, files)));
    await writeFile(join(work, GLOBALS_FILE), WEB_ASSEMBLY);
    await writeFile(join(work, CHECK_FILE), checkText(folder, entry, manifest));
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
    const isListed = (line: string): boolean => isAbsolute(line) && !FAULT.test(line);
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

/** The first folder upwards that has it, as Node would find it. */
function nearest(folder: string, path: string): string | undefined {
  for (let at = resolve(folder); ; at = dirname(at)) {
    const found = join(at, path);
    if (existsSync(found)) return found;
    if (dirname(at) === at) return undefined;
  }
}

/** The types of `skein/skill` or another door, of this installation. */
export const doorOf = (name: 'skill' | 'testing'): string => {
  const source = packageFile(`${name}.ts`);
  return existsSync(source) ? source : packageFile(`dist/${name}.d.ts`);
};

const configOf = (work: string, files: readonly string[]): object => ({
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
    allowImportingTsExtensions: true,
    resolveJsonModule: true,
    paths: { 'skein/skill': [doorOf('skill')] },
  },
  files: files.map((file) => join(work, file)),
});

/** As browsers have it, of what a skill has. */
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
      // Whoever writes no types has no way to say what an answer from outside is; its value is checked when it is there.
      const isTyped = /\.[cm]?tsx?$/.test(entry);
      const wanted = isTyped ? 'types.Handler' : '(...given: never[]) => unknown';
      return `skill.${name} satisfies ${wanted};`;
    }),
  ].join('\n');

interface Fault {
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
  const faults = faultsIn(output).map((found): Fault => {
    const file = resolve(folder, found.file);
    // The file of the check is not the author's: what is wrong is the default export.
    if (file === join(work, CHECK_FILE)) {
      const reason = `it does not fit skill.json: ${found.reason}`;
      return { file: relative(folder, entry), reason };
    }
    return { ...found, file: relative(folder, file) };
  });
  const [first, ...others] = faults;
  if (!first) {
    const reason = fault ?? (output.trim().slice(0, 500) || 'TypeScript ended without a word');
    return failure('SKILL_BUILD_FAILED', { file: relative(folder, entry), reason });
  }
  const more = others
    .slice(0, FAULTS_SHOWN - 1)
    .map(
      (each) => `${each.file}${each.line ? `:${each.line}:${each.column}` : ''}: ${each.reason}`,
    );
  return failure('SKILL_BUILD_FAILED', { ...first, ...(more.length === 0 ? {} : { more }) });
}

/** What the compiler says, each with the last of the lines that explain it. */
function faultsIn(output: string): readonly Fault[] {
  const faults: Fault[] = [];
  for (const line of output.split('\n')) {
    const [, file, at, column, reason = ''] = FAULT.exec(line) ?? [];
    const last = faults.at(-1);
    if (file !== undefined)
      faults.push({ file, line: Number(at), column: Number(column), reason: withHint(reason) });
    else if (last && /^\s+\S/.test(line)) {
      const [head = ''] = last.reason.split(' — ', 1);
      faults[faults.length - 1] = { ...last, reason: `${head} — ${line.trim()}` };
    }
  }
  return faults;
}

/** The compiler's own advice for a global of Node or a browser is no help behind the wall. */
function withHint(reason: string): string {
  const [, said = '', global = ''] = /^(TS\d+: Cannot find name '(\w+)'\.)/.exec(reason) ?? [];
  const hint = insteadOf(global);
  return hint === undefined ? reason : `${said} In a skill ${hint}`;
}

const FAULT = /^(.+?)\((\d+),(\d+)\): error (TS\d+: .*)$/;

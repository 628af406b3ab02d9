/** Type-checks programs that import `skein/…`, as a user's project would. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { API } from 'typescript/sync';
import { ROOT } from './sources.ts';

export interface CompileError {
  /** Counts from 1. */
  readonly line: number;
  readonly message: string;
}
export type Programs = Readonly<Record<string, string>>;
/** The errors of each program, by its file name. */
export type Compiled = Readonly<Record<string, readonly CompileError[]>>;

interface Diagnostic {
  readonly text: string;
  readonly messageChain?: readonly Diagnostic[];
}
const messageOf = ({ text, messageChain = [] }: Diagnostic): string =>
  [text, ...messageChain.map(messageOf)].join('\n');

export const typeTestFile = (file: string): string =>
  readFileSync(join(ROOT, 'tests/types', file), 'utf8');

/** Writes a project into a new temporary folder, which the caller deletes. */
export function writeProject(programs: Programs, config: object): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-types-'));
  const files = {
    ...programs,
    'package.json': '{ "type": "module" }',
    'tsconfig.json': JSON.stringify(config),
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** Checks the programs against the source. The source itself is not checked, which would take ten times as long. */
export function compilePrograms(programs: Programs): Compiled {
  const folder = writeProject(programs, {
    extends: join(ROOT, 'tsconfig.json'),
    files: Object.keys(programs),
  });
  const api = new API({ cwd: folder });
  try {
    const snapshot = api.createSnapshot({ openProjects: [join(folder, 'tsconfig.json')] });
    const [{ program }] = snapshot.getProjects();
    const errorsOf = (file: string, text: string): readonly CompileError[] =>
      [
        ...program.getSyntacticDiagnostics(join(folder, file)),
        ...program.getSemanticDiagnostics(join(folder, file)),
      ].map((each) => ({
        line: text.slice(0, each.pos).split('\n').length,
        message: messageOf(each),
      }));
    return Object.fromEntries(
      Object.entries(programs).map(([file, text]) => [file, errorsOf(file, text)]),
    );
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}

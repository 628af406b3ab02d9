/**
 * Tests a skill folder without a node: build, type check, examples, recordings and the author's
 * tests. Tests run in child processes that end with the command.
 */

import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LIMITS, type Result, success } from '../../../contracts/index.ts';
import { moduleBeside, readBounded, runProgram } from '../../../host/index.ts';
import { isActorFile, splitDefinitionPath } from '../../../skills/index.ts';
import { type Packed, packSkill } from '../pack.ts';
import type { TypeCheck } from '../type-check.ts';
import {
  CASES_VARIABLE,
  type CaseLine,
  type CaseReport,
  type CasesJob,
  TEST_HEAP_MIB,
} from './case-lines.ts';

export interface FolderReport {
  readonly name: string;
  readonly version: string;
  readonly ok: boolean;
  readonly types: TypeCheck;
  /** Results of examples, recordings and the author's tests. */
  readonly cases: readonly CaseReport[];
  /** The output of each example, as JSON. */
  readonly gave: readonly { readonly name: string; readonly output: string }[];
  /** The standard output of the tests. */
  readonly printed: string;
  /** Why the tests did not finish. */
  readonly fault: string | null;
  readonly notes: readonly string[];
}

export interface FolderTestOptions {
  readonly signal?: AbortSignal;
  /** Writes a recording of each example to `tapes/`. */
  readonly isRecording?: boolean;
}

const TIMEOUT_MS = 600_000;
/** Tests that print nothing for this long are assumed to be in an infinite loop. */
const SILENT_MS = 30_000;
const FILES_MAX = 1_000;
const TEST_FILE = /\.test\.[cm]?[jt]s$/;
const own = (name: string): URL => new URL(moduleBeside(import.meta.url, name));

/**
 * Fails like `packSkill` and `probeSandbox`. A failing test is part of the report, not an error.
 */
export async function testSkillFolder(
  path: string,
  { signal, isRecording = false }: FolderTestOptions = {},
): Promise<Result<FolderReport>> {
  const folder = resolve(path);
  const packed = await packSkill(folder, signal);
  if (!packed.ok) return packed;
  const { name, version } = packed.value.signed.skill.manifest;
  const { types, notes } = packed.value;
  const { sandbox, examples = [] } = packed.value.signed.skill.manifest;
  // Only examples use a sandbox. Without this probe, a skill with no examples would pass on a
  // machine where it cannot run.
  if (sandbox !== false && examples.length === 0) {
    const { probeSandbox } = await import('./sandbox-runner.ts');
    const probed = await probeSandbox();
    if (!probed.ok) return probed;
  }
  const work = await mkdtemp(join(tmpdir(), 'skein-test-'));
  try {
    const job = await jobOf(folder, packed.value, isRecording);
    const file = join(work, 'cases.json');
    await writeFile(file, JSON.stringify(job));
    const hasCases = job.examples.length + job.tapes.length > 0;
    const run = (files: readonly string[]): Promise<TestResults> =>
      files.length === 0
        ? Promise.resolve(NOTHING)
        : runTests(isActorFile(folder) ? dirname(folder) : folder, files, file, signal);
    const first = await run(hasCases ? [fileURLToPath(own('cases-main'))] : []);
    const ran = merged(
      first,
      first.cases.some(exceededLimit) ? NOT_RUN : await run(await testsIn(folder)),
    );
    const ok = ran.fault === null && ran.cases.every((each) => each.ok);
    return success({ name, version, ok, types, notes, ...ran });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

type TestResults = Pick<FolderReport, 'cases' | 'gave' | 'printed' | 'fault'>;
const NOTHING: TestResults = { cases: [], gave: [], printed: '', fault: null };
const NOT_RUN: TestResults = {
  ...NOTHING,
  fault:
    'your tests were skipped: an example exceeded its CPU or memory limit, and tests run without those limits',
};
const exceededLimit = ({ ok, message }: CaseReport): boolean =>
  !ok && /SKILL_(CPU|HEAP)_EXCEEDED/.test(message ?? '');

const merged = (first: TestResults, then: TestResults): TestResults => ({
  cases: [...first.cases, ...then.cases],
  gave: [...first.gave, ...then.gave],
  printed: first.printed + then.printed,
  fault: first.fault ?? then.fault,
});

async function jobOf(folder: string, { signed }: Packed, isRecording: boolean): Promise<CasesJob> {
  const { manifest, source } = signed.skill;
  const tapesFolder = join(folder, 'tapes');
  const names = await readdir(tapesFolder).catch(() => []);
  const tapes = [];
  for (const name of names.filter((each) => each.endsWith('.json')).sort()) {
    const text = await readBounded(join(tapesFolder, name), LIMITS.packageBytes);
    tapes.push({ file: name, recording: text.ok ? jsonOr(text.value) : null });
  }
  const recordTo = isRecording ? tapesFolder : null;
  // Recordings that are about to be replaced are not replayed.
  const played = tapes.filter(({ file }) => !isRecording || !/^example-\d+\.json$/.test(file));
  return { manifest, source, examples: manifest.examples ?? [], tapes: played, recordTo };
}

function jsonOr(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** The tests of `room.ts` are in `room.test.ts` beside it. */
async function testsIn(folder: string): Promise<readonly string[]> {
  if (isActorFile(folder)) {
    // Node.js cannot load a test with JSX, so that of `mail.tsx` is `mail.test.ts`.
    const test = splitDefinitionPath(folder).file.replace(/(\.\w+?)x?$/, '.test$1');
    return [test].filter(existsSync);
  }
  const found: string[] = [];
  const queue = [folder];
  for (let at = queue.shift(); at !== undefined && found.length < FILES_MAX; at = queue.shift()) {
    for (const entry of await readdir(at, { withFileTypes: true })) {
      if (entry.name === 'node_modules' || entry.name.startsWith('.')) continue;
      if (entry.isDirectory()) queue.push(join(at, entry.name));
      else if (TEST_FILE.test(entry.name)) found.push(join(at, entry.name));
    }
  }
  return found.sort();
}

async function runTests(
  folder: string,
  files: readonly string[],
  job: string,
  signal: AbortSignal | undefined,
): Promise<TestResults> {
  const { exitCode, output, fault } = await runProgram({
    file: process.execPath,
    args: [
      '--disable-warning=ExperimentalWarning',
      `--max-old-space-size=${TEST_HEAP_MIB}`,
      '--import',
      own('resolve-hooks').href,
      '--test',
      '--test-reporter',
      own('reporter').href,
      '--test-reporter-destination',
      'stdout',
      ...files,
    ],
    cwd: folder,
    // The time zone and locale match the sandbox's.
    env: { [CASES_VARIABLE]: job, TZ: 'UTC', LC_ALL: 'en_US.UTF-8' },
    timeoutMs: TIMEOUT_MS,
    silentMs: SILENT_MS,
    signal,
  });
  const lines = linesOf(output);
  const cases = lines.flatMap((line) => {
    if (line.kind !== 'case') return [];
    const { kind, ...rest } = line;
    // Node's exit code decides, so that an expected failure does not fail the suite.
    return [exitCode === 0 && !rest.ok ? { ...rest, ok: true, isSkipped: true } : rest];
  });
  const hasFailed = cases.some(({ ok }) => !ok);
  const silent =
    exitCode !== 0 && !hasFailed ? 'the test process exited without reporting a failure' : null;
  return {
    cases,
    gave: lines.flatMap((line) => (line.kind === 'gave' ? [line] : [])),
    printed: lines.flatMap((line) => (line.kind === 'printed' ? [line.text] : [])).join(''),
    fault: fault === undefined ? silent : `${fault}; ${unfinishedFiles(lines, folder)}`,
  };
}

/** Names the files that started but did not finish. */
function unfinishedFiles(lines: readonly CaseLine[], folder: string): string {
  const files = new Set<string>();
  for (const each of lines) {
    if (each.kind === 'begun') files.add(relative(folder, each.file));
    if (each.kind === 'ended') files.delete(relative(folder, each.file));
  }
  return `still running: ${[...files].join(', ') || 'no test file'}`;
}

const linesOf = (output: string): readonly CaseLine[] =>
  output.split('\n').flatMap((text) => {
    const line = jsonOr(text);
    return typeof line === 'object' && line !== null && 'kind' in line ? [line as CaseLine] : [];
  });

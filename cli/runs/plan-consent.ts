/**
 * Asks for confirmation before the first run of a plan from outside the working directory. A plan
 * can come from anywhere and declares its own grants, so the prompt lists the files and hosts that
 * it uses.
 */

import { createHash } from 'node:crypto';
import { appendFile, readFile, realpath } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { failure, type Json, type Plan, type Result, success } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { mergeInput, readsFiles, resolveReferences } from '../../runs/index.ts';
import { bold, printNote, wrap } from '../shared/output.ts';

const AGREED_FILE = join(
  process.env.XDG_STATE_HOME || join(homedir(), '.local/state'),
  'skein/agreed-plans',
);

export interface PlanFile {
  readonly plan: Plan;
  readonly file: string;
  /** The input from the command line. Files named in it need no confirmation. */
  readonly input: Json | undefined;
}

/** `isAgreed` means that `--yes` was passed. Fails like `confirmOnce`. */
export async function confirmPlan(
  { plan, file, input }: PlanFile,
  isAgreed: boolean,
): Promise<Result<void>> {
  const access = accessOf(plan, input);
  if (access.length === 0 || (await isInWorkingFolder(file))) return success(undefined);
  return agreeOnce(JSON.stringify(plan), {
    question: 'Run it? [y/N] ',
    isAgreed,
    lines: [
      `${bold(file)} is outside the current directory. It`,
      ...access.map((want) => `  ${want}`),
    ],
    what: `a plan from outside the current directory that ${access.join('; ')}`,
  });
}

export interface Consent {
  readonly lines: readonly string[];
  readonly question: string;
  readonly what: string;
  /** The user passed `--yes`. */
  readonly isAgreed: boolean;
}

/**
 * Asks for confirmation and remembers a yes permanently. Fails with ARGUMENT_INVALID if there is no
 * terminal, or RUN_CANCELLED if the user declines.
 */
export async function agreeOnce(thing: string, consent: Consent): Promise<Result<void>> {
  const { lines: shown, question, what, isAgreed } = consent;
  const hash = createHash('sha256').update(thing).digest('hex');
  const agreed = await readFile(AGREED_FILE, 'utf8').catch(() => '');
  if (agreed.includes(hash)) return success(undefined);
  if (!isAgreed) {
    if (process.stdin.isTTY !== true)
      return failure('ARGUMENT_INVALID', {
        argument: '--yes',
        found: 'no terminal for a confirmation prompt',
        expected: `--yes to confirm: ${what}`,
      });
    if (!(await askUser(shown, question)))
      return failure('RUN_CANCELLED', { reason: `you declined: ${what}` });
  }
  makeFolder(dirname(AGREED_FILE));
  await appendFile(AGREED_FILE, `${hash}\n`, { mode: 0o600 });
  return success(undefined);
}

/** Asks a yes/no question on the terminal. */
export async function askUser(shown: readonly string[], question: string): Promise<boolean> {
  for (const line of shown) printNote(wrap(line, 2));
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await lines.question(question);
  lines.close();
  return /^y(es)?$/i.test(answer.trim());
}

async function isInWorkingFolder(file: string): Promise<boolean> {
  const way = relative(await realpath('.'), await realpath(file));
  return !way.startsWith('..') && !isAbsolute(way);
}

const textsIn = (value: unknown): readonly string[] => {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
};

/** Describes the plan's access, as predicates of a sentence about it. */
function accessOf({ steps, input, grants = {} }: Plan, given: Json | undefined): readonly string[] {
  const { http, secret, notify, llm, memory } = grants;
  const own = new Set(textsIn(given));
  // References are resolved as in the run. One that cannot be resolved fails there and reads
  // nothing.
  const scope = { input: mergeInput(input, given), steps: {} };
  const files = steps.flatMap((step) => {
    const named = readsFiles(step) ? resolveReferences(step.forEach?.items, scope) : undefined;
    return named?.ok ? textsIn(named.value).filter((name) => !own.has(name)) : [];
  });
  const all: readonly (readonly [string, readonly string[] | undefined])[] = [
    ['reads', files],
    ['reaches', http?.hosts],
    ['uses the secrets', secret?.names],
    ['writes to the channels', notify?.channels],
    ['calls the models', llm?.models],
    ['accesses the memory of', memory?.agents],
  ];
  return all.flatMap(([what, names = []]) =>
    names.length === 0 ? [] : [`${what} ${names.join(', ')}`],
  );
}

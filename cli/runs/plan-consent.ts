/**
 * A plan may come from anybody, and it grants itself what it asks for. One from outside the working folder shows which files it reads and
 * whom it reaches, and asks before its first run.
 */

import { createHash } from 'node:crypto';
import { appendFile, readFile, realpath } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { failure, type Json, type Plan, type Result, success } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { mergeInput, readsFiles, resolveReferences } from '../../runs/index.ts';
import { bold, folded, printNote } from '../shared/output.ts';

const AGREED_FILE = join(
  process.env.XDG_STATE_HOME || join(homedir(), '.local/state'),
  'skein/agreed-plans',
);

export interface PlanFile {
  readonly plan: Plan;
  readonly file: string;
  /** What the command line gives: what it names is the user's own choice. */
  readonly input: Json | undefined;
}

/** `isAgreed`: the user has said so on the command line. Failure: ARGUMENT_INVALID, when the answer is no or nobody can be asked. */
export async function agreeToPlan(
  { plan, file, input }: PlanFile,
  isAgreed: boolean,
): Promise<Result<void>> {
  const wants = wantsOf(plan, input);
  if (wants.length === 0 || (await isInWorkingFolder(file))) return success(undefined);
  return agreeOnce(JSON.stringify(plan), {
    question: 'Run it? [y/N] ',
    isAgreed,
    lines: [`${bold(file)} is from outside this folder. It`, ...wants.map((want) => `  ${want}`)],
    what: `a plan from outside this folder that ${wants.join('; ')}`,
  });
}

export interface Consent {
  readonly lines: readonly string[];
  readonly question: string;
  readonly what: string;
  /** The user has said so on the command line. */
  readonly isAgreed: boolean;
}

/** Asks about a thing once for ever. Failure: ARGUMENT_INVALID, when the answer is no or nobody can be asked. */
export async function agreeOnce(thing: string, consent: Consent): Promise<Result<void>> {
  const { lines: shown, question, what, isAgreed } = consent;
  const hash = createHash('sha256').update(thing).digest('hex');
  const agreed = await readFile(AGREED_FILE, 'utf8').catch(() => '');
  if (agreed.includes(hash)) return success(undefined);
  if (!isAgreed) {
    if (process.stdin.isTTY !== true)
      return failure('ARGUMENT_INVALID', {
        argument: '--yes',
        found: 'nothing, and nobody who can be asked',
        expected: `it, if you agree: ${what}`,
      });
    if (!(await askUser(shown, question)))
      return failure('RUN_CANCELLED', { reason: `you said no: ${what}` });
  }
  makeFolder(dirname(AGREED_FILE));
  await appendFile(AGREED_FILE, `${hash}\n`, { mode: 0o600 });
  return success(undefined);
}

/** Whether somebody at the terminal says yes. */
export async function askUser(shown: readonly string[], question: string): Promise<boolean> {
  for (const line of shown) printNote(folded(line, 2));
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

/** In the words of a sentence about the plan. */
function wantsOf({ steps, input, grants = {} }: Plan, given: Json | undefined): readonly string[] {
  const { http, secret, notify, llm, memory } = grants;
  const own = new Set(textsIn(given));
  // As the run finds them. What cannot be resolved fails there, and reads nothing.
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
    ['asks the models', llm?.models],
    ['knows what is remembered by', memory?.agents],
  ];
  return all.flatMap(([what, names = []]) =>
    names.length === 0 ? [] : [`${what} ${names.join(', ')}`],
  );
}

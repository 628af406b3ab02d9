/** Confirmation prompts. */
import { createHash } from 'node:crypto';
import { appendFile, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { failure, type Result, success } from '../../contracts/index.ts';
import { makeFolder, userFolder } from '../../host/index.ts';
import { printNote, terminalText, wrap } from './output.ts';

const STATE_FOLDER = userFolder(process.env.XDG_STATE_HOME, '.local/state');
/** Undefined for a user without a home directory, who is asked every time. */
const AGREED_FILE = STATE_FOLDER && join(STATE_FOLDER, 'agreed-plans');

export interface Consent {
  readonly lines: readonly string[];
  readonly question: string;
  readonly what: string;
  /** The user passed `--yes`. */
  readonly isAgreed: boolean;
}

/** Fails with ARGUMENT_INVALID if a confirmation is needed and there is no terminal to ask on. */
export function checkCanConfirm({ what, isAgreed }: Consent): Result<void> {
  if (isAgreed || process.stdin.isTTY === true) return success(undefined);
  return failure('ARGUMENT_INVALID', {
    argument: '--yes',
    found: 'no terminal for a confirmation prompt',
    expected: `--yes to confirm: ${what}`,
  });
}

/** Asks for confirmation. Fails like `checkCanConfirm`, or with RUN_CANCELLED if the user declines. */
export async function confirm(consent: Consent): Promise<Result<void>> {
  const { lines, question, what, isAgreed } = consent;
  const possible = checkCanConfirm(consent);
  if (!possible.ok || isAgreed || (await askUser(lines, question))) return possible;
  return failure('RUN_CANCELLED', { reason: `you declined: ${what}` });
}

/** Like `confirm`, but remembers a yes permanently. */
export async function confirmOnce(thing: string, consent: Consent): Promise<Result<void>> {
  const hash = createHash('sha256').update(thing).digest('hex');
  const agreed = AGREED_FILE ? await readFile(AGREED_FILE, 'utf8').catch(() => '') : '';
  if (agreed.includes(hash)) return success(undefined);
  const confirmed = await confirm(consent);
  if (confirmed.ok && AGREED_FILE) await remember(AGREED_FILE, hash);
  return confirmed;
}

async function remember(file: string, hash: string): Promise<void> {
  try {
    makeFolder(dirname(file));
    await appendFile(file, `${hash}\n`, { mode: 0o600 });
  } catch {
    // The home directory is read-only. The user has agreed, and is asked again next time.
  }
}

/** Asks a yes/no question on the terminal. */
export async function askUser(shown: readonly string[], question: string): Promise<boolean> {
  for (const line of shown) printNote(wrap(line, 2));
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await lines.question(terminalText(question));
  lines.close();
  return /^y(es)?$/i.test(answer.trim());
}

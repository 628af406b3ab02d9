/** `failure-rules.yaml` in the data directory, or in that of the group: what an operator says about failures, read anew whenever it changes. */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  checker,
  failure,
  type Log,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { fileStamp, readConfigSync } from '../../host/index.ts';
import { writeFileDurably } from '../../store/index.ts';
import { type FailureRule, FailureRulesSchema, mistakeInRules } from './failure-rules.ts';

export const FAILURE_RULES_FILE = 'failure-rules.yaml';
/** The last that were sound, for all nodes and over restarts. */
const SOUND_RULES_FILE = 'failure-rules.sound.yaml';
const check = checker(FailureRulesSchema);

/** Failures: FILE_UNREADABLE, CONFIG_INVALID with the place. */
export function readFailureRules(file: string): Result<readonly FailureRule[]> {
  const read = readConfigSync(file, check);
  if (!read.ok) return read;
  const wrong = mistakeInRules(read.value.rules);
  return wrong ? failure('CONFIG_INVALID', { file, ...wrong }) : success(read.value.rules);
}

interface InForce {
  readonly file: string;
  readonly rules: readonly FailureRule[];
  /** Why the file itself is not in force. */
  readonly problem?: SkeinError;
}

/** Those that hold now. While the file is broken the last sound ones do, on every node that has the file, and over restarts. */
export function rulesInForce(dataDir: string, groupDir: string | undefined): InForce {
  const own = join(dataDir, FAILURE_RULES_FILE);
  const folder = existsSync(own) ? dataDir : (groupDir ?? dataDir);
  const [file, sound] = [FAILURE_RULES_FILE, SOUND_RULES_FILE].map((name) =>
    join(folder, name),
  ) as [string, string];
  if (!existsSync(file)) {
    rmSync(sound, { force: true });
    return { file, rules: [] };
  }
  const read = readFailureRules(file);
  if (read.ok) {
    keep(file, sound);
    return { file, rules: read.value };
  }
  const before = existsSync(sound) ? readFailureRules(sound) : success([]);
  return { file, rules: before.ok ? before.value : [], problem: read.error };
}

function keep(file: string, copy: string): void {
  try {
    const text = readFileSync(file, 'utf8');
    if (!existsSync(copy) || readFileSync(copy, 'utf8') !== text) writeFileDurably(copy, text);
  } catch {
    // A full disk: the file itself is in force.
  }
}

/** For the runs of a node. */
export function failureRules(
  dataDir: string,
  findGroupDir: () => string | undefined,
  log: Log,
): () => readonly FailureRule[] {
  let known: { readonly stamp: string; readonly rules: readonly FailureRule[] } | undefined;
  return () => {
    const groupDir = findGroupDir();
    const stamp = [dataDir, groupDir ?? dataDir]
      .map((folder) => fileStamp(join(folder, FAILURE_RULES_FILE)))
      .join();
    if (known?.stamp === stamp) return known.rules;
    const { file, rules, problem } = rulesInForce(dataDir, groupDir);
    if (problem)
      log.error('failure rules are broken, and those from before hold', {
        reason: problem.message.slice(0, 300),
      });
    else if (known || rules.length > 0)
      log.info('failure rules are in force', { file, rules: rules.length });
    known = { stamp, rules };
    return rules;
  };
}

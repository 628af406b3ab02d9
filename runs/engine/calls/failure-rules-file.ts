/**
 * The operator's failure rules, in the data directory of the node or of its group. The file is
 * reloaded whenever it changes.
 */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  checker,
  failure,
  type Log,
  type Result,
  type SkeinError,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { readConfigSync } from '../../../host/config-file.ts';
import { FileChanges, readTextFile } from '../../../host/index.ts';
import { writeFileDurably } from '../../../store/index.ts';
import { type FailureRule, FailureRulesSchema, problemInRules } from './failure-rules.ts';

/** The name of the rules file in a data directory. */
export const FAILURE_RULES_FILE = 'failure-rules.yaml';
/** A copy of the last valid rules, which is shared by all nodes and survives restarts. */
const LAST_VALID_FILE = 'failure-rules.sound.yaml';
const check = checker(FailureRulesSchema);

/**
 * Reads and validates a rules file. Fails with FILE_UNREADABLE, or with CONFIG_INVALID and the
 * location of the problem.
 */
export function readFailureRules(file: string): Result<readonly FailureRule[]> {
  const read = readConfigSync(file, check);
  if (!read.ok) return read;
  const wrong = problemInRules(read.value.rules);
  return wrong ? failure('CONFIG_INVALID', { file, ...wrong }) : success(read.value.rules);
}

interface InForce {
  readonly file: string;
  readonly rules: readonly FailureRule[];
  /** Why the file's current content is not in effect. */
  readonly problem?: SkeinError;
}

/**
 * Returns the rules in effect. While the file is invalid, the last valid rules apply, on every node
 * that uses the file and across restarts. `groupDir` is the data directory of the node's group, if
 * it has one.
 */
export function rulesInForce(dataDir: string, groupDir: string | undefined): InForce {
  const own = join(dataDir, FAILURE_RULES_FILE);
  const folder = existsSync(own) ? dataDir : (groupDir ?? dataDir);
  const [file, lastValid] = [FAILURE_RULES_FILE, LAST_VALID_FILE].map((name) =>
    join(folder, name),
  ) as [string, string];
  if (!existsSync(file)) {
    rmSync(lastValid, { force: true });
    return { file, rules: [] };
  }
  const read = readFailureRules(file);
  if (read.ok) {
    keep(file, lastValid);
    return { file, rules: read.value };
  }
  const before = existsSync(lastValid) ? readFailureRules(lastValid) : success([]);
  return { file, rules: before.ok ? before.value : [], problem: read.error };
}

function keep(file: string, copy: string): void {
  try {
    const text = valueIn(readTextFile(file));
    if (!existsSync(copy) || readFileSync(copy, 'utf8') !== text) writeFileDurably(copy, text);
  } catch {
    // The disk may be full. The rules file itself is still in effect.
  }
}

/** Returns a function that gives a node's runs the current rules. */
export function failureRules(
  dataDir: string,
  findGroupDir: () => string | undefined,
  log: Log,
): () => readonly FailureRule[] {
  let watched: { readonly groupDir: string | undefined; readonly files: FileChanges } | undefined;
  let known: readonly FailureRule[] | undefined;
  return () => {
    const groupDir = findGroupDir();
    if (!watched || watched.groupDir !== groupDir) {
      const files = [dataDir, groupDir ?? dataDir].map((dir) => join(dir, FAILURE_RULES_FILE));
      watched = { groupDir, files: new FileChanges(...files) };
    }
    if (!watched.files.hasChanged() && known) return known;
    const { file, rules, problem } = rulesInForce(dataDir, groupDir);
    if (problem)
      log.error('failure rules are invalid; keeping the previous rules', {
        reason: problem.message.slice(0, 300),
      });
    else if (known || rules.length > 0)
      log.info('failure rules loaded', { file, rules: rules.length });
    known = rules;
    return rules;
  };
}

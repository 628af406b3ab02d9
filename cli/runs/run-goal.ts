/** `skein run --goal`: plans a goal under an agent profile, and runs the result. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  ERROR_TABLE,
  type Failure,
  failure,
  type GoalOptions,
  type PlanningReport,
  type Result,
  success,
} from '../../contracts/index.ts';
import { loadPlanning } from '../../features/index.ts';
import { type Consent, checkCanConfirm, confirm } from '../shared/confirm.ts';
import { printJson, printNote, reportError } from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { goalHostOf } from './goal-host.ts';
import { goalOptionsOf, printPlanning, printWarnings, textOf } from './goal-options.ts';
import { executeAndShow, whyLocalOnly, whyUnwritable } from './run.ts';
import type { RunOptions } from './run-options.ts';

/** `files` become `input.files`. */
export async function runGoalCommand(
  goal: string,
  files: readonly string[],
  options: RunOptions,
): Promise<number> {
  const localOnly = remoteOf() && whyLocalOnly(files, options);
  if (localOnly) return reportError(localOnly, options.json);
  const unwritable = options.out === undefined ? undefined : await whyUnwritable(options.out);
  if (unwritable) return reportError(unwritable.error, options.json);
  const read = await goalOptionsOf(goal, options);
  const wanted = read.ok ? withFiles(read.value, files) : read;
  if (!wanted.ok) return reportError(wanted.error, options.json);
  const { choiceOf, prepareGoal, withoutLogs } = await loadPlanning();
  const { profile } = wanted.value;
  const consent = consentFor(profile && choiceOf(profile).model, options);
  const possible = checkCanConfirm(consent);
  if (!possible.ok) return reportError(possible.error, options.json);
  const prepared = await prepareGoal(goalHostOf(options), wanted.value);
  const { planning } = prepared;
  if (!options.quiet && !options.json) printPlanning(planning);
  if (!prepared.ok) return reportFailure(prepared, options.json);
  const { proposal, request } = prepared.value;
  if (!options.quiet) printWarnings(proposal);
  if (!consent.isAgreed) printNote(textOf(proposal));
  const agreed = await confirm(consent);
  if (!agreed.ok) return reportError(agreed.error, options.json);
  if (options.detach) return (await import('./detached.ts')).startDetached(request, options);
  const shown = await executeAndShow(request, options, (outcome) => ({
    ...withoutLogs(outcome, proposal),
    planning,
    proposal,
  }));
  return shown.code;
}

function reportFailure(
  { error, planning }: Failure & { planning: PlanningReport },
  json: boolean,
): number {
  if (json) {
    printJson({ ok: false, error, planning });
    return ERROR_TABLE[error.code].exitCode;
  }
  if (error.code !== 'INPUT_INVALID') return reportError(error, json);
  return reportError(
    error,
    json,
    '`skein plan GOAL` shows the plan, and the words that no step covers.',
  );
}

/** What a model has written needs confirmation each time, because its next answer may differ. */
const consentFor = (model: string | undefined, { yes = false }: RunOptions): Consent => ({
  isAgreed: yes || model === undefined,
  lines: [`The model ${model} wrote this. It runs with the grants of the profile.`],
  question: 'Run it? [y/N] ',
  what: `running what the model ${model} writes`,
});

/** A missing file is refused before planning spends anything. It is often meant as the run's target. */
function withFiles(goal: GoalOptions, files: readonly string[]): Result<GoalOptions> {
  if (files.length === 0) return success(goal);
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) {
    const expected = 'a file for input.files, because --goal replaces the target';
    return failure('ARGUMENT_INVALID', { argument: 'files', found: missing, expected });
  }
  const { input = {} } = goal;
  if (typeof input !== 'object' || input === null || Array.isArray(input)) {
    const problem = {
      found: 'a value that is not an object',
      expected: 'an object, to add files to',
    };
    return failure('ARGUMENT_INVALID', { argument: '--input', ...problem });
  }
  return success({ ...goal, input: { ...input, files: files.map((file) => resolve(file)) } });
}

/** `skein runs upgrade` moves unfinished workflows to their current code. */
import { counted, failure, printable, type Result, success } from '../../contracts/index.ts';
import type { Upgraded } from '../../runs/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { printJson, printLine, printNote, reportError } from '../shared/output.ts';
import { userName } from '../shared/user-name.ts';
import { openRuns } from './open-runs.ts';
import { warnIfNotReplicated } from './run-actions.ts';
import {
  actionLimitOf,
  limitNote,
  noteUnknownNames,
  type SelectionOptions,
  selectionAmong,
} from './run-selection.ts';

/** A run that is refused does not affect the others. */
export async function upgradeRunsCommand(
  ids: readonly string[],
  options: SelectionOptions,
): Promise<number> {
  const { data, json } = options;
  const runs = await selectedRuns(ids, options);
  if (!runs.ok) return reportError(runs.error, json);
  const counts = { upgraded: 0, unchanged: 0, refused: 0 };
  let exitCode = 0;
  for (const [at, run] of runs.value.entries()) {
    if (counts.upgraded === actionLimitOf(options)) {
      printNote(limitNote(counts.upgraded, runs.value.length - at));
      break;
    }
    const path = `/v1/runs/${encodeURIComponent(run)}/upgrade`;
    const result = await askNode<Upgraded>(data, { path, body: { by: userName() } });
    if (result.ok) {
      const { code, isChanged } = result.value;
      counts[isChanged ? 'upgraded' : 'unchanged']++;
      const how = isChanged ? 'now uses the current code' : 'already has the current code';
      if (json) printJson({ run, done: 'upgrade', code, isChanged });
      else printLine(`${run} ${how} (${printable(code)})`);
      continue;
    }
    const { error } = result;
    // A run may finish after it was listed.
    if (ids.length === 0 && error.code === 'RUN_CONFLICT') continue;
    counts.refused++;
    const isOfMany = ids.length !== 1;
    exitCode = reportError(
      isOfMany ? { ...error, message: `${run}: ${error.message}` } : error,
      json,
    );
  }
  const { upgraded, unchanged, refused } = counts;
  if (ids.length !== 1)
    printNote(`${counted(upgraded, 'run')} upgraded, ${unchanged} unchanged, ${refused} refused.`);
  if (unchanged > 0)
    printNote(
      'A run that was started by name takes the code that is deployed or added under that name, not that of a file.',
    );
  if (upgraded > 0) await warnIfNotReplicated(data);
  return exitCode;
}

/** Lists the oldest run first. Fails with ARGUMENT_INVALID without IDs and without `--workflow`. */
async function selectedRuns(
  ids: readonly string[],
  options: SelectionOptions,
): Promise<Result<readonly string[]>> {
  if (ids.length > 0) return success(ids);
  if (options.workflow === undefined) {
    const expected = 'run IDs, or --workflow NAME to upgrade all unfinished runs of a workflow';
    return failure('ARGUMENT_INVALID', { argument: 'ids', found: 'none', expected });
  }
  const selection = selectionAmong(['running', 'interrupted', 'waiting', 'paused'], options);
  const found = selection.ok ? await openRuns(options.data, selection.value) : selection;
  if (found.ok && found.value.length === 0) await noteUnknownNames(options);
  return found.ok ? success(found.value.map(({ runId }) => runId).reverse()) : found;
}

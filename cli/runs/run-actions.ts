/** `skein runs cancel`, `pause`, `resume` and `retry`. */
import { type Json, type Result, success } from '../../contracts/index.ts';
import { askJournals, askNode } from '../shared/ask-node.ts';
import { readInput } from '../shared/input.ts';
import { printJson, printLine, printNote, reportError, wrap } from '../shared/output.ts';
import { clientOf, controlOf, findRunning } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';
import { runsToRetry } from './bulk-retry.ts';
import { actionLimitOf, limitNote, type SelectionOptions } from './run-selection.ts';
import { CLEANING_UP } from './run-states.ts';

/** An action to send to a run's owner node. */
export type RunAction = 'cancel' | 'pause' | 'resume' | 'retry';

const DONE: Readonly<Record<RunAction, string>> = {
  cancel: 'cancelled',
  pause: 'will pause when its active calls finish; resume it with `skein runs resume`',
  resume: 'resumed',
  retry: 'is retrying from the failed step',
};

/**
 * Warns that a change made while NATS is unavailable is not replicated, so a failover could miss
 * it.
 */
export async function warnIfNotReplicated(data: string): Promise<void> {
  const client = controlOf(data, () => undefined);
  const status = await client.get<{
    readonly isNatsAnswering?: boolean;
    readonly cluster?: unknown;
  }>('/v1/status');
  if (!status.ok) return;
  const { isNatsAnswering, cluster } = status.value;
  const { isConnected } = Object(cluster) as { readonly isConnected?: boolean };
  if (isNatsAnswering === false || isConnected === false)
    printNote(
      wrap(
        "warning: NATS is unavailable, so only the run's owner node has this change. If that node stops now, another may resume the run without the change until the owner is back.",
        0,
      ),
    );
}

export interface RunActionOptions extends SelectionOptions {
  readonly output?: string;
  readonly newCode?: boolean;
  readonly idempotencyKey?: string;
}

/** Applies the action to each run. A failure for one run does not affect the others. */
export async function runActionCommand(
  action: RunAction,
  ids: readonly string[],
  options: RunActionOptions,
): Promise<number> {
  const { json, output } = options;

  const value = await readInput(output, '--output');
  if (!value.ok) return reportError(value.error, json);
  const given = value.value === undefined ? {} : { output: value.value as Json };
  const wanted = ids.length > 0 ? success(ids) : await runsToRetry(options);
  if (!wanted.ok) return reportError(wanted.error, json);
  const resumes = action === 'resume' || action === 'retry';
  const isStopped =
    resumes && (await findRunning(options.data, clientOf(options.data))) === undefined;
  const done = isStopped
    ? `${DONE[action]} (takes effect when a node is running: skein up)`
    : DONE[action];
  let exitCode = 0;
  let count = 0;
  const left = new Map<string, string[]>();
  for (const [at, id] of wanted.value.entries()) {
    if (count === actionLimitOf(options)) {
      printNote(limitNote(count, wanted.value.length - at));
      break;
    }
    const result = await applyAction(action, id, options, given);
    // A bulk retry skips runs that were compensated or are already running.
    if (!result.ok && ids.length === 0 && result.error.code === 'RUN_CONFLICT') {
      const { state } = result.error.details as { readonly state: string };
      left.set(state, [...(left.get(state) ?? []), id]);
      continue;
    }
    if (!result.ok) {
      exitCode = reportError(result.error, json);
      continue;
    }
    count++;
    if (json) printJson({ run: id, done: action });
    else if (action === 'cancel' && (await isCleaningUp(id, options.data))) {
      printLine(`${id}: ${CLEANING_UP}.`);
      printLine(`To end it at once, cancel it again: skein runs cancel ${id}`);
    } else printLine(`${id} ${done}`);
  }
  for (const [state, runs] of left)
    printNote(`Skipped each run that is ${state}: ${runs.join(' ')}`);
  if (count > 0) await warnIfNotReplicated(options.data);
  return exitCode;
}

/** Returns whether a workflow, or its latest continuation, has yet to finish after a cancellation. */
async function isCleaningUp(id: string, data: string): Promise<boolean> {
  const report = await askJournals(data, { kind: 'run', run: id });
  const { isCancelling = false, continuedAs } = (report.ok && report.value.workflow) || {};
  return continuedAs ? isCleaningUp(continuedAs, data) : isCancelling;
}

async function applyAction(
  action: RunAction,
  id: string,
  { data, newCode = false, idempotencyKey }: RunActionOptions,
  given: { readonly output?: Json },
): Promise<Result<unknown>> {
  const by = userName();
  const how = { by, newCode, idempotencyKey, ...given };
  const body = action === 'retry' ? how : action === 'resume' ? {} : { by };
  const path = `/v1/runs/${encodeURIComponent(id)}/${action}`;
  return askNode<unknown>(data, { path, body });
}

/** `skein runs cancel`, `pause`, `resume`, `retry` and `upgrade`, for runs that are named by their IDs. */
import { DEPLOYMENT_LABEL, type JobAction, type Json, type Result } from '../../contracts/index.ts';
import type { Upgraded } from '../../runs/index.ts';
import { askJournals, askNode } from '../shared/ask-node.ts';
import { readInput } from '../shared/input.ts';
import { printHint, printJson, printLine, printNote, reportError, wrap } from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf, controlOf, findRunning } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';
import { noteUpgrades, printUpgrade } from './job-results.ts';
import type { SelectionOptions } from './run-selection.ts';
import { CLEANING_UP } from './run-states.ts';

/** An action to send to a run's owner node. */
export type RunAction = Exclude<JobAction, 'signal'>;

/** What follows a run's ID once an action has succeeded. */
export const DONE: Readonly<Record<JobAction, string>> = {
  cancel: 'cancelled',
  pause: 'will pause when its active calls finish; resume it with `skein runs resume`',
  resume: 'resumed',
  retry: 'is retrying from the failed step',
  signal: 'has received the signal',
  upgrade: 'upgraded',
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

/** What an action needs besides its options. */
export interface ActionValues {
  readonly output?: Json;
  readonly signal?: { readonly name: string; readonly value?: Json };
}

/** Reads `--output`. Fails as `readInput` does. */
export async function outputOf({ output }: RunActionOptions): Promise<Result<ActionValues>> {
  const value = await readInput(output, '--output');
  if (!value.ok) return value;
  return { ok: true, value: value.value === undefined ? {} : { output: value.value as Json } };
}

/** Like `DONE`, and says so if the action has to wait for a node. */
export async function doneText(action: JobAction, { data }: SelectionOptions): Promise<string> {
  const resumes = action === 'resume' || action === 'retry';
  const isStopped =
    resumes && !remoteOf() && (await findRunning(data, clientOf(data))) === undefined;
  return `${DONE[action]}${isStopped ? ' (takes effect when a node is running: skein up)' : ''}`;
}

/** Applies the action to each run. A failure for one run does not affect the others. */
export async function runActionCommand(
  action: RunAction,
  ids: readonly string[],
  options: RunActionOptions,
  values: ActionValues,
): Promise<number> {
  const { data, json } = options;
  const done = await doneText(action, options);
  const counts = { upgraded: 0, unchanged: 0, refused: 0 };
  let exitCode = 0;
  for (const id of ids) {
    const failedOn = options.newCode ? await deploymentOf(id, data) : undefined;
    const result = await applyAction(action, id, options, values);
    if (result.ok && failedOn !== undefined && failedOn === (await deploymentOf(id, data)))
      printNote(
        `warning: ${id} failed on ${failedOn}, which is still its current code. If that code caused the failure, deploy a fix and retry again.`,
      );
    if (!result.ok) {
      const { error } = result;
      const isUnnamed = action === 'upgrade' && ids.length > 1;
      counts.refused++;
      exitCode = reportError(
        isUnnamed ? { ...error, message: `${id}: ${error.message}` } : error,
        json,
      );
    } else if (action === 'upgrade') {
      const { code, isChanged } = result.value as Upgraded;
      counts[isChanged ? 'upgraded' : 'unchanged']++;
      printUpgrade(id, code, isChanged, json);
    } else if (json) printJson({ run: id, done: action });
    else if (action === 'cancel' && (await isCleaningUp(id, data))) {
      printLine(`${id}: ${CLEANING_UP}.`);
      printHint(`To end it at once, cancel it again: skein runs cancel ${id}`);
    } else printHint(`${id} ${done}`);
  }
  if (action === 'upgrade') noteUpgrades(counts, ids.length > 1);
  if (options.newCode && counts.refused < ids.length) warnOfKeptResults(ids);
  if (counts.refused + counts.unchanged < ids.length) await warnIfNotReplicated(data);
  return exitCode;
}

/** A user who has fixed a step that had succeeded would otherwise believe that the retry applies the fix. */
export function warnOfKeptResults(ids: readonly string[] = []): void {
  const id = ids.length === 1 ? ids[0] : 'RUN_ID';
  printNote(
    `warning: --new-code applies from the failed step on. Finished steps keep the results of the old code.\n  To re-execute one, with its side effects: skein fork ${id} --from STEP --new-code`,
  );
}

/** Returns `NAME@VERSION` if the run executes the code of a deployment. */
async function deploymentOf(id: string, data: string): Promise<string | undefined> {
  const report = await askJournals(data, { kind: 'run', run: id });
  const prefix = `${DEPLOYMENT_LABEL}=`;
  const labels = report.ok ? report.value.labels : [];
  return labels.find((label) => label.startsWith(prefix))?.slice(prefix.length);
}

/** Returns whether a workflow, or its latest continuation, has yet to finish after a cancellation. */
async function isCleaningUp(id: string, data: string): Promise<boolean> {
  const report = await askJournals(data, { kind: 'run', run: id });
  const { isCancelling = false, continuedAs } = (report.ok && report.value.workflow) || {};
  return continuedAs ? isCleaningUp(continuedAs, data) : isCancelling;
}

/** Sends the action for one run to its node. */
export function applyAction(
  action: JobAction,
  id: string,
  { data, newCode = false, idempotencyKey }: RunActionOptions,
  { signal, ...given }: ActionValues,
): Promise<Result<unknown>> {
  const by = userName();
  const bodies: Partial<Record<JobAction, object>> = {
    retry: { by, newCode, idempotencyKey, ...given },
    signal: { by, idempotencyKey, ...signal },
    resume: {},
  };
  const path = `/v1/runs/${encodeURIComponent(id)}/${action}`;
  return askNode<unknown>(data, { path, body: bodies[action] ?? { by } });
}

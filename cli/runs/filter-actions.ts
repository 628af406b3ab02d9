/** Applies an action to all runs that the filters of `skein runs` select, as a durable job. */
import { isUnknownRoute } from '../../api/control/protocol.ts';
import {
  failure,
  generatedKey,
  type JobAction,
  type JobReport,
  type JobResult,
  type Result,
  resultOf,
  type SkeinError,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type RunSelection, resultOfAction, selectionFor, selectRuns } from '../../runs/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { printHint, printJson, printNote, reportError } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';
import { ResultPrinter } from './job-results.ts';
import { followJob, jobCommandOf } from './jobs.ts';
import {
  type ActionValues,
  applyAction,
  doneText,
  type RunActionOptions,
  warnIfNotReplicated,
  warnOfKeptResults,
} from './run-actions.ts';
import { actionLimitOf, conditionsOf, noteEmptyRanges, noteUnknownNames } from './run-selection.ts';

export interface FilterActionOptions extends RunActionOptions {
  readonly dryRun?: boolean;
  readonly rate?: number;
  readonly detach?: boolean;
}

const OLDER_SHOWN = 1_000;

/** Exits with the code of the last error if the action fails for any run. */
export async function filterActionCommand(
  action: JobAction,
  options: FilterActionOptions,
  values: ActionValues = {},
): Promise<number> {
  const { data, json, detach, rate } = options;
  const selection = selectionOfAction(action, options);
  if (!selection.ok) return reportError(selection.error, json);
  noteEmptyRanges(options);
  if (action === 'retry') await noteOlderFailures(data, selection.value);
  if (options.newCode) warnOfKeptResults();
  const printer = new ResultPrinter(action, await doneText(action, options), options);
  // An output can be larger than a job may be.
  const job =
    'output' in values ? undefined : await requestJob(action, selection.value, options, values);
  if (job?.ok && detach) {
    if (json) printJson(job.value);
    else printHint(`Started ${job.value.id}. To follow it: ${jobCommandOf(job.value.id, options)}`);
    return 0;
  }
  if (job?.ok === false && (detach || rate !== undefined || !hasNoJobs(job.error)))
    return reportError(job.error, json);
  const applied = job?.ok
    ? await followJob(job.value, printer, { ...options, cancelsOnInterrupt: true })
    : await resultOf(() => applyHere(action, selection.value, printer, options, values));
  if (!applied.ok) return reportError(applied.error, json);
  const exitCode = printer.finish();
  if (printer.totals.runs.selected === 0) await noteUnknownNames(options);
  if (printer.totals.runs.done > 0) await warnIfNotReplicated(data);
  return exitCode;
}

/** `--tenant` alone is no filter, because a script whose list of IDs is empty must not act on every run. */
function selectionOfAction(action: JobAction, options: FilterActionOptions): Result<RunSelection> {
  const conditions = conditionsOf(options);
  if (Object.values(conditions).some((each) => each !== undefined))
    return selectionFor(action, { ...conditions, tenant: options.tenant }, '--state');
  const example = action === 'retry' ? '--ended-since 12h' : '--workflow NAME or --state open';
  const expected = `run IDs, or a filter such as ${example}`;
  return failure('ARGUMENT_INVALID', { argument: 'ids', found: 'none', expected });
}

/** A stopped node, a temporary one and a cluster with the previous release execute no jobs. */
const hasNoJobs = (error: SkeinError): boolean =>
  error.code === 'NODE_UNREACHABLE' ||
  isUnknownRoute(error) ||
  (error.code === 'ARGUMENT_INVALID' &&
    'argument' in error.details &&
    ['job', '--url'].includes(String(error.details.argument)));

function requestJob(
  action: JobAction,
  { tenant, ...selection }: RunSelection,
  options: FilterActionOptions,
  { signal }: ActionValues,
): Promise<Result<JobReport>> {
  const { data, newCode, dryRun, rate: perSecond, idempotencyKey: runKey } = options;
  const limit = actionLimitOf(options);
  return clientOf(data).post('/v1/jobs', {
    action,
    tenant,
    selection,
    signal,
    newCode,
    dryRun,
    perSecond,
    runKey,
    limit,
    by: userName(),
    idempotencyKey: generatedKey(realPorts.random),
  });
}

/** Acts on one run after another from this process. */
async function applyHere(
  action: JobAction,
  selection: RunSelection,
  printer: ResultPrinter,
  options: FilterActionOptions,
  values: ActionValues,
): Promise<void> {
  const target = { action, selection, asOfMs: Number.POSITIVE_INFINITY };
  const pages = selectRuns(target, async (filter) =>
    valueIn(await askJournals(options.data, { kind: 'runs', ...filter, isWhole: false })),
  );
  const selected: JobResult[] = [];
  for await (const page of pages) selected.push(...page);
  for (const run of selected) {
    const isAtLimit = printer.totals.runs.done === actionLimitOf(options);
    if (run.outcome !== 'pending' || options.dryRun || isAtLimit) printer.add(run);
    else {
      const answer = await applyAction(action, run.run, options, values);
      printer.add({
        ...resultOfAction(action, run, answer),
        error: answer.ok ? undefined : answer.error,
      });
    }
  }
}

/** `--since` is about the start of a run, but a user who retries recent failures may mean its end. */
async function noteOlderFailures(data: string, selection: RunSelection): Promise<void> {
  const { sinceMs, untilMs: _, states: __, ...others } = selection;
  if (sinceMs === undefined) return;
  const failed = { state: 'failed', withoutCancelled: true, untilMs: sinceMs } as const;
  const ended = { ...others, endedSinceMs: others.endedSinceMs ?? sinceMs };
  const query = { kind: 'runs', ...ended, ...failed, limit: OLDER_SHOWN } as const;
  const exact = await askJournals(data, query);
  // The previous release cannot search by end time, so only the newest of the older failures are checked.
  const found = exact.ok ? exact : await askJournals(data, { ...query, endedSinceMs: undefined });
  const older = found.ok ? found.value.filter(({ changedAtMs }) => changedAtMs >= sinceMs) : [];
  if (older.length > 0)
    printNote(
      `Skipped runs that failed in this period but started before it; retry them by ID or with --ended-since: ${older.map(({ runId }) => runId).join(' ')}`,
    );
}

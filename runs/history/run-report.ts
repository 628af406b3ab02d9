/**
 * The report of one run: its state, its remaining budget, the progress of each step, and the input
 * of the step that failed.
 */

import {
  type Budget,
  failure,
  hostWaitError,
  hostWaitIn,
  type Json,
  type KeyValue,
  keepNewest,
  type Result,
  type RunId,
  sourcePositionOf,
  stackOf,
  success,
  thrownStatusOf,
  thrownValueOf,
  type Usage,
  type WaitReason,
  whyFailed,
} from '../../contracts/index.ts';
import { type JournalReader, loadValue, type StoredValue } from '../../store/index.ts';
import type { Wait } from '../engine/plans/plan-waits.ts';
import { applyNotes } from './call-report.ts';
import type { GuardIntervention } from './guard-interventions.ts';
import { type LoadedRun, loadForReport } from './load-run.ts';
import { CallInputs } from './recording.ts';
import {
  type CallRecord,
  missingActorCodeIn,
  type RunRecord,
  usageOfStep,
  waitsIn,
} from './run-record.ts';
import type { RunSummary } from './run-summary.ts';
import type { RunTable } from './run-table.ts';
import { reportStep, type StepReport, versionOf } from './step-report.ts';
import { reportWorkflow, type WorkflowReport } from './workflow-report.ts';

/** A run's budget, its usage, and what remains. */
export interface BudgetReport {
  readonly budget: Budget;
  readonly used: Usage;
  readonly attempts: number;
  readonly run: RunSummary;
  /** Why the run failed, if it did. */
  readonly error: string | null;
  /** The remaining amount of each budgeted quantity, never below 0. */
  readonly left: Readonly<Record<string, number>>;
}

/** The full report of one run. */
export interface RunReport extends BudgetReport {
  readonly steps: readonly StepReport[];
  /** The code of `error`, if that has paused the run. */
  readonly pauseCode?: string;
  /** Set if the run executes workflow code. */
  readonly workflow?: WorkflowReport;
  /** The latest decisions of guards other than passes, if there are any. */
  readonly guards?: readonly GuardIntervention[];
  /** The call that failed and its input. `input` is null if it cannot be reconstructed. */
  readonly failed: {
    readonly step: string;
    readonly item: number | null;
    readonly skill: string;
    readonly input: Json;
  } | null;
  /** The output of a successful run, if it was requested. */
  readonly output?: Json;
  /** What the workflow or tool of a failed run threw, in the form that `decodeValue` reads. */
  readonly thrown?: unknown;
  /** Where the sandboxed code of a failed run threw, with positions in its source files. */
  readonly stack?: string;
  /** The source position at which its error was thrown. */
  readonly thrownAt?: string;
  /** The HTTP status of that error, if it has one. */
  readonly thrownStatus?: number;
  /** The input of the run. */
  readonly input: Json;
  /** The run and the step that this run was forked from, or null if it is not a fork. */
  readonly forkOf: { readonly run: RunId; readonly from: string } | null;
  /** The labels, in the form `team=a`. */
  readonly labels: readonly string[];
  /**
   * What the run is waiting for. `nats`: a call with side effects is waiting for its start to be
   * replicated.
   */
  readonly waits: readonly (Wait | { readonly kind: 'nats'; readonly untilMs: null })[];
  /** The run has failed or was cancelled, and is being compensated. */
  readonly isUndoing: boolean;
  /** The names of the signals that no step has consumed yet. */
  readonly signals: readonly string[];
}

/** The options of a run report. */
export interface ReportOptions {
  readonly withOutput?: boolean;
  /** If retention has deleted the first run of a workflow, reports its latest continuation instead. */
  readonly orContinuation?: boolean;
  /** Restricts the report to this tenant. A run of another tenant is not found. */
  readonly tenant?: string;
}

/** Returns why a call waits now, if this node has it queued. */
export type CurrentWaits = (
  place: { readonly runId: RunId; readonly step: string; readonly call: number },
  record: CallRecord,
) => WaitReason | undefined;

/**
 * Builds the report of a run, given its run ID or correlation ID. Fails with RUN_NOT_FOUND or an
 * error of the journal.
 */
export async function reportRun(
  id: string,
  journal: JournalReader,
  runs: RunTable,
  { withOutput = false, orContinuation, tenant }: ReportOptions = {},
  notes?: KeyValue,
  waits?: CurrentWaits,
): Promise<Result<RunReport>> {
  let found = await runs.find(id);
  if (orContinuation && found.ok && !found.value) found = await runs.newestInChain(id);
  if (!found.ok) return found;
  // The tenant is checked first, so that no work is done for a caller who may not see the run.
  if (tenant !== undefined && found.value?.tenant !== tenant)
    return failure('RUN_NOT_FOUND', { runId: id });
  if (!found.value) return failure('RUN_NOT_FOUND', { runId: id });
  const made = await reportOf(found.value, journal, runs, notes, waits);
  if (!made.ok) return made;
  const { value: where, ...report } = made.value;
  if (report.workflow?.continuedAs) {
    const continuedAs = await runs.retainedSuccessor(
      found.value.runId,
      report.workflow.continuedAs,
    );
    report.workflow = { ...report.workflow, continuedAs };
  }
  if (!withOutput || !where) return success({ ...report, run: found.value });
  const output = await loadValue(where, journal);
  return output.ok ? success({ ...report, run: found.value, output: output.value }) : output;
}

/** `value` refers to the stored output. */
type CachedReport = RunReport & { readonly value?: StoredValue };

const CACHED_MAX = 100;
const CACHED_INPUT_MAX = 10_000;
/**
 * Caches recent reports of successful runs. Only a new event can change one, and that also changes
 * its cache key.
 */
const cache = new WeakMap<RunTable, Map<string, CachedReport>>();

async function reportOf(
  run: RunSummary,
  journal: JournalReader,
  runs: RunTable,
  notes: KeyValue | undefined,
  waits: CurrentWaits | undefined,
): Promise<Result<CachedReport>> {
  const known = cache.getOrInsertComputed(runs, () => new Map<string, CachedReport>());
  const key = `${run.runId} ${run.changedAtMs}`;
  const before = known.get(key);
  if (before) return success(before);
  const loaded = await loadForReport(run.runId, journal, true, {
    withoutResults: true,
    withoutSources: true,
  });
  if (!loaded.ok) return loaded;
  if (!loaded.value) return failure('RUN_NOT_FOUND', { runId: run.runId });
  const { definition, past } = loaded.value;
  const { record } = past;
  if (notes && !record.outcome) await applyNotes(record, notes);
  if (waits && !record.outcome) applyCurrentWaits(record, waits);
  const { attempts, usage: used, outcome } = record;
  const progress = record.workflow
    ? await reportWorkflow(loaded.value, record.workflow, journal)
    : await reportPlan(loaded.value);
  const { budget = record.started.budget } = record;
  const thrown = outcome?.ok === false ? thrownValueOf(outcome.error) : undefined;
  const stack = outcome?.ok === false ? stackOf(outcome.error) : undefined;
  const thrownAt = outcome?.ok === false ? sourcePositionOf(outcome.error) : undefined;
  const thrownStatus = outcome?.ok === false ? thrownStatusOf(outcome.error) : undefined;
  const missingCode = outcome ? undefined : missingActorCodeIn(record);
  const report: CachedReport = {
    // The index has this code only while the run is suspended.
    run: missingCode ? { ...run, code: run.code ?? 'TOOL_MISSING' } : run,
    budget,
    used,
    attempts,
    left: leftOf(record, run),
    input: definition.input,
    error:
      outcome?.ok === false
        ? whyFailed(outcome)
        : ((record.paused?.spent ?? missingCode)?.message ?? null),
    ...(!outcome && record.paused?.spent ? { pauseCode: record.paused.spent.code } : {}),
    ...progress,
    ...(record.guardDecisions && { guards: record.guardDecisions }),
    ...(thrown !== undefined && { thrown }),
    ...(stack !== undefined && { stack }),
    ...(thrownAt !== undefined && { thrownAt }),
    ...(thrownStatus !== undefined && { thrownStatus }),
    ...(outcome?.ok && !outcome.continuedAs ? { value: outcome.value } : {}),
    forkOf: record.started.forkOf ?? null,
    labels: Object.entries(record.labels).map((pair) => pair.join('=')),
    isUndoing: record.undoing !== undefined && !outcome,
  };
  const isSmall = JSON.stringify(definition.input).length <= CACHED_INPUT_MAX;
  if (run.state === 'succeeded' && outcome?.ok && isSmall)
    keepNewest(known, key, report, CACHED_MAX);
  return success(report);
}

function applyCurrentWaits({ started: { runId }, steps }: RunRecord, waits: CurrentWaits): void {
  for (const [step, { state, called }] of steps)
    for (const [call, record] of state === 'running' ? called : []) {
      const reason = waits({ runId, step, call }, record);
      if (!reason) continue;
      const { waitsFor, error, isDelayed } = record;
      const hostWait = isDelayed && hostWaitIn(error);
      if (hostWait) called.set(call, { ...record, error: hostWaitError({ ...hostWait, reason }) });
      else if (waitsFor?.kind === 'tool')
        called.set(call, { ...record, waitsFor: { ...waitsFor, reason } });
    }
}

async function reportPlan(
  loaded: LoadedRun,
): Promise<Pick<RunReport, 'steps' | 'failed' | 'waits' | 'signals'>> {
  const { record } = loaded.past;
  const inputs = new CallInputs(loaded);
  return {
    steps: inputs.steps.map((step) => {
      const report = reportStep(step, loaded.definition, record);
      const started = record.steps.get(step.id);
      return started ? { ...report, used: usageOfStep(started) } : report;
    }),
    failed: await failedIn(loaded, inputs),
    waits: record.outcome || record.undoing ? [] : waitsIn(record),
    signals: [...record.signals].flatMap(([name, values]) => (values.length > 0 ? name : [])),
  };
}

/** Returns what is left of the budget since it was last renewed. */
function leftOf(
  { started, budget = started.budget, attempts, usage, baseline: forgiven, workedMs }: RunRecord,
  { elapsedMs }: RunSummary,
): Readonly<Record<string, number>> {
  const spent: Readonly<Record<string, number>> = {
    wallMs: (elapsedMs ?? workedMs) - forgiven.workedMs,
    attempts: attempts - forgiven.attempts,
    cpuMs: usage.cpuMs - forgiven.usage.cpuMs,
    egressBytes: usage.egressBytes - forgiven.usage.egressBytes,
    tokens: usage.tokens - forgiven.usage.tokens,
    cost: (usage.cost ?? 0) - (forgiven.usage.cost ?? 0),
  };
  return Object.fromEntries(
    Object.entries(budget).flatMap(([name, most]) =>
      typeof most === 'number' ? [[name, Math.max(0, most - (spent[name] ?? 0))]] : [],
    ),
  );
}

async function failedIn(
  { definition, past }: LoadedRun,
  inputs: CallInputs,
): Promise<RunReport['failed']> {
  const { outcome } = past.record;
  if (!outcome || outcome.ok || outcome.step === undefined) return null;
  const { item = null } = outcome;
  const step = inputs.steps.find(({ id }) => id === outcome.step);
  if (!step) return null;
  if (past.record.started.imported) return { step: step.id, item, skill: step.skill, input: null };
  const given = await inputs.of(step, item ?? 0);
  const { skill: wanted, input } = given.ok ? given.value : { skill: step.skill, input: null };
  return { step: step.id, item, skill: versionOf(wanted, definition), input };
}

/** One run on one screen: how it stands, what it may still spend, what each step did, and what a failed one was given. */

import {
  type Budget,
  failure,
  type Json,
  keepNewest,
  type Plan,
  type Result,
  type RunId,
  success,
  type Usage,
  whyFailed,
} from '../../contracts/index.ts';
import { type JournalReader, loadValue, type StoredValue } from '../../store/index.ts';
import type { RunDefinition } from '../engine/run-args.ts';
import type { Wait } from '../engine/waits.ts';
import { dependenciesOf } from '../plan/plan-graph.ts';
import { type LoadedRun, loadForReport } from './load-run.ts';
import { CallInputs } from './recording.ts';
import type { RunIndex } from './run-index.ts';
import { type RunRecord, waitsIn } from './run-record.ts';
import type { RunSummary } from './run-summary.ts';

/** What a run may spend, has spent and has left. */
export interface BudgetReport {
  readonly budget: Budget;
  readonly used: Usage;
  readonly attempts: number;
  readonly run: RunSummary;
  /** Why the run failed, if it did. */
  readonly error: string | null;
  /** Per budgeted figure; never below 0. */
  readonly left: Readonly<Record<string, number>>;
}

/** One step of a run. */
export interface StepReport {
  readonly step: string;
  readonly skill: string;
  /** `left out`: there was nothing for it to do. */
  readonly state:
    | 'not begun'
    | 'left out'
    | 'running'
    | 'waiting'
    | 'cut off'
    | 'succeeded'
    | 'failed';
  readonly calls: number;
  readonly done: number;
  /** Of those that are done so many have failed, and the run went on. */
  readonly failed: number;
  readonly attempts: number;
  readonly elapsedMs: number | null;
  /** Of its calls so many have the value of a rule of the operator, and of which. */
  readonly replaced: number;
  readonly rules: readonly string[];
  /** Steps that it waits for. */
  readonly needs: readonly string[];
}

/** All that is asked of one run. */
export interface RunReport extends BudgetReport {
  readonly steps: readonly StepReport[];
  /** Where it failed, and what the skill was given there; `input` is null where that cannot be told. */
  readonly failed: {
    readonly step: string;
    readonly item: number | null;
    readonly skill: string;
    readonly input: Json;
  } | null;
  /** Of a run that succeeded, when it is asked for. */
  readonly output?: Json;
  /** What the whole run was given. */
  readonly input: Json;
  /** The run that it does once more, and from which step; null: none. */
  readonly forkOf: { readonly run: RunId; readonly from: string } | null;
  /** `team=a`. */
  readonly labels: readonly string[];
  /** What it waits for; `nats`: what may change something outside does not begin before the cluster knows of it. */
  readonly waits: readonly (Wait | { readonly kind: 'nats'; readonly untilMs: null })[];
  /** It has failed, or was cancelled, and takes back what it did. */
  readonly isUndoing: boolean;
  /** Signals that came and that no step has taken yet. */
  readonly signals: readonly string[];
}

/** What is told of a run beside how it stands, and to whom. */
export interface ReportWish {
  readonly withOutput?: boolean;
  /** For others it is not there. */
  readonly tenant?: string;
}

/** By its ID or its correlation ID. Failures: RUN_NOT_FOUND, and those of the journal. */
export async function reportRun(
  id: string,
  journal: JournalReader,
  runs: RunIndex,
  { withOutput = false, tenant }: ReportWish = {},
): Promise<Result<RunReport>> {
  const found = await runs.find(id);
  if (!found.ok) return found;
  // Nothing is done for somebody who has no such run.
  if (tenant !== undefined && found.value?.tenant !== tenant)
    return failure('RUN_NOT_FOUND', { runId: id });
  if (!found.value) return failure('RUN_NOT_FOUND', { runId: id });
  const made = await reportOf(found.value, journal, runs);
  if (!made.ok) return made;
  const { value: where, ...report } = made.value;
  if (!withOutput || !where) return success({ ...report, run: found.value });
  const output = await loadValue(where, journal);
  return output.ok ? success({ ...report, run: found.value, output: output.value }) : output;
}

/** `value`: where its output is. */
type Made = RunReport & { readonly value?: StoredValue };

const REMEMBERED_MAX = 100;
const REMEMBERED_INPUT_MAX = 10_000;
/** Of runs that have succeeded, the last that somebody looked at: nothing changes them but an event that the index knows. */
const remembered = new WeakMap<RunIndex, Map<string, Made>>();

async function reportOf(
  run: RunSummary,
  journal: JournalReader,
  runs: RunIndex,
): Promise<Result<Made>> {
  const known = remembered.get(runs) ?? new Map<string, Made>();
  remembered.set(runs, known);
  const key = `${run.runId} ${run.changedAtMs}`;
  const before = known.get(key);
  if (before) return success(before);
  const recalled = await loadForReport(run.runId, journal, true);
  if (!recalled.ok) return recalled;
  if (!recalled.value) return failure('RUN_NOT_FOUND', { runId: run.runId });
  const { definition, past } = recalled.value;
  const { record } = past;
  const { attempts, usage: used, outcome } = record;
  const inputs = new CallInputs(recalled.value);
  const { budget = record.started.budget } = record;
  const report: Made = {
    run,
    budget,
    used,
    attempts,
    left: leftOf(record, run),
    input: definition.input,
    error: outcome?.ok === false ? whyFailed(outcome) : (record.paused?.spent?.message ?? null),
    steps: inputs.steps.map((step) => reportStep(step, definition, record)),
    failed: await failedIn(recalled.value, inputs),
    ...(outcome?.ok ? { value: outcome.value } : {}),
    forkOf: record.started.forkOf ?? null,
    labels: Object.entries(record.started.labels ?? {}).map((pair) => pair.join('=')),
    waits: outcome || record.undoing ? [] : waitsIn(record),
    isUndoing: record.undoing !== undefined && !outcome,
    signals: [...record.signals].flatMap(([name, values]) => (values.length > 0 ? name : [])),
  };
  const isSmall = JSON.stringify(definition.input).length <= REMEMBERED_INPUT_MAX;
  if (run.state === 'succeeded' && outcome?.ok && isSmall)
    keepNewest(known, key, report, REMEMBERED_MAX);
  return success(report);
}

/** Since the run began, or was last told to go on. */
function leftOf(
  { started, budget = started.budget, attempts, usage, forgiven, workedMs }: RunRecord,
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

/** With the version that the run has, whatever there is now. */
function versionOf(wanted: string, { skills }: Pick<RunDefinition, 'skills'>): string {
  const skill = skills.get(wanted);
  return !skill || skill.peer ? wanted : `${skill.manifest.name}@${skill.manifest.version}`;
}

function reportStep(
  { id: step, skill: wanted, ...rest }: Plan['steps'][number],
  definition: Pick<RunDefinition, 'skills'>,
  { steps, outcome }: RunRecord,
): StepReport {
  const skill = versionOf(wanted, definition);
  const needs = dependenciesOf({ id: step, skill: wanted, ...rest });
  const record = steps.get(step);
  if (!record) {
    const nothing = {
      calls: 0,
      done: 0,
      failed: 0,
      attempts: 0,
      elapsedMs: null,
      rules: [],
      replaced: 0,
    };
    return { step, skill, needs, state: 'not begun', ...nothing };
  }
  const called = [...record.called.values()];
  const open = called.filter(({ state }) => state !== 'done' && state !== 'failed');
  const waits = open.length > 0 && open.every(({ state }) => state === 'waiting');
  const now = outcome ? 'cut off' : waits ? 'waiting' : 'running';
  return {
    state: record.calls === 0 ? 'left out' : record.state === 'running' ? now : record.state,
    step,
    skill,
    needs,
    calls: Math.max(record.calls, called.length),
    done: called.filter(({ state }) => state === 'done').length,
    failed: called.filter(({ hasFailed }) => hasFailed).length,
    rules: [...new Set(called.flatMap(({ rule }) => rule ?? []))],
    replaced: called.filter(({ rule }) => rule !== undefined).length,
    attempts: called.reduce((sum, { attempt }) => sum + attempt, 0),
    elapsedMs: record.endedAtMs === undefined ? null : record.endedAtMs - record.startedAtMs,
  };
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

/** The parts of a run report that are different for workflow code, whose steps are its commands. */
import { isRunId, type Json, type RunId } from '../../contracts/index.ts';
import { type JournalReader, loadValue } from '../../store/index.ts';
import type { Wait } from '../engine/plans/plan-waits.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import { FIRST_LABEL, PARENT_LABEL } from '../workflow/definition.ts';
import { gateSignal } from './admission-record.ts';
import type { LoadedRun } from './load-run.ts';
import { type RunRecord, waitsIn } from './run-record.ts';
import { reportStep, type StepReport } from './step-report.ts';
import { isPastFailure, type WorkflowRecord } from './workflow-record.ts';

/** The facts that only a run of workflow code has. */
export interface WorkflowReport {
  /** The number of calls, children and timers so far. A report lists at most 200 of them as steps. */
  readonly commands: number;
  /** The number of waits that the report leaves out. It lists at most 100. */
  readonly omittedWaits: number;
  /** The run that started this one as its child. */
  readonly parent: RunId | null;
  /** The first run of the workflow, if this run is a continuation. */
  readonly firstRun: RunId | null;
  /** The run as which this one has continued. Only the last run has the workflow's output. */
  readonly continuedAs: RunId | null;
  /** The run has been asked to cancel, and its code is cleaning up. */
  readonly isCancelling: boolean;
  /** The code made further calls after the failure that ended the run, so a retry may be refused. */
  readonly isPastFailure: boolean;
  /** What has happened that the author may not have meant. Absent if nothing has. */
  readonly warnings?: readonly string[];
  /** The names of the packages that the run uses, including its own. */
  readonly skills: readonly string[];
}

const STEPS_MAX = 200;
const WAITS_MAX = 100;
const SIGNALS_MAX = 20;
/** A long run shows this many of its first steps, and of its open and its failed ones. */
const FIRST_STEPS = 10;
const NOTABLE_STEPS = 50;
/** The waits that a person can end are listed first. */
const WAIT_ORDER: readonly string[] = ['signal', 'approval', 'event', 'child', 'peer', 'time'];

/** Returns the fields of a run report that describe the progress of the code. */
export async function reportWorkflow(
  { definition, past: { record } }: LoadedRun,
  history: WorkflowRecord,
  journal: JournalReader,
) {
  const { outcome, started } = record;
  const failedStep = outcome?.ok === false ? outcome.step : undefined;
  const steps = commandSteps(record, history, shownSteps(record, failedStep), definition);
  const failed = steps.find(({ step }) => step === failedStep);
  const waits = outcome ? [] : waitsOf(record, history);
  const related = (label: string) => {
    const run = started.labels[label];
    return isRunId(run) ? run : null;
  };
  const unhandled = history.inputs.slice(history.activated);
  // A run does not succeed before it has passed each unread signal-with-start on.
  const signals = unhandled.flatMap(({ cause }) =>
    cause.type === 'run.signalled' && !cause.isUpdate && !(cause.start && outcome?.ok)
      ? cause.name
      : [],
  );
  return {
    steps,
    failed: failed
      ? {
          step: failed.step,
          item: null,
          skill: failed.skill,
          input: await inputOf(failed.step, history, journal),
        }
      : null,
    waits: waits.slice(0, WAITS_MAX),
    signals: history.continued ? [] : [...new Set([...history.unread, ...signals])],
    workflow: {
      commands: history.commands.size,
      omittedWaits: Math.max(0, waits.length - WAITS_MAX),
      parent: related(PARENT_LABEL),
      firstRun: related(FIRST_LABEL),
      continuedAs: (outcome?.ok && outcome.continuedAs) || null,
      isCancelling: history.cancellation !== undefined && !outcome,
      isPastFailure: isPastFailure(history, outcome),
      ...(history.warnings.size > 0 && { warnings: [...history.warnings] }),
      skills: [...new Set([...definition.skills.values()].map(({ manifest }) => manifest.name))],
    } satisfies WorkflowReport,
  };
}

/** Chooses the steps to list: those that explain the run's state, then its first and its latest. */
function shownSteps({ steps }: RunRecord, failedStep: string | undefined): ReadonlySet<string> {
  const all = [...steps.keys()];
  const inState = (state: string) => all.filter((id) => steps.get(id)?.state === state);
  const byPriority = new Set([
    ...(failedStep === undefined ? [] : [failedStep]),
    ...inState('running').slice(0, NOTABLE_STEPS),
    ...inState('failed').slice(-NOTABLE_STEPS),
    ...all.slice(0, FIRST_STEPS),
    ...all.slice(-STEPS_MAX).reverse(),
  ]);
  return new Set([...byPriority].slice(0, STEPS_MAX));
}

/** Code declares no dependencies, so a step `needs` the results that arrived just before it. */
function commandSteps(
  record: RunRecord,
  { commands, inputs }: WorkflowRecord,
  shown: ReadonlySet<string>,
  definition: RunDefinition,
): readonly StepReport[] {
  const inputsAfter = Map.groupBy(inputs, (input) => input.commands);
  const errors = new Map(
    inputs.flatMap(({ cause }) =>
      cause.type === 'step.failed' ? [[cause.step, cause.error]] : [],
    ),
  );
  const signals = [...latestSignals(inputs)];
  const steps: StepReport[] = [];
  let latestInputs: WorkflowRecord['inputs'] = [];
  for (const [step, { seq, via, target, at, line = '', code }] of commands) {
    latestInputs = inputsAfter.get(seq - 1) ?? latestInputs;
    if (!shown.has(step)) continue;
    const report = reportStep(
      { id: step, skill: via === 'timer' ? 'sleep' : target },
      definition,
      record,
    );
    const error = report.state === 'failed' ? errors.get(step) : undefined;
    const { waitsFor } = record.steps.get(step)?.called.get(0) ?? {};
    const isCancelled = error?.code === 'RUN_CANCELLED';
    const receivedSignals =
      via === 'timer' && (isCancelled || report.state === 'cut off')
        ? signals.flatMap(([name, issued]) => (issued >= seq ? name : [])).slice(-SIGNALS_MAX)
        : [];
    steps.push({
      ...report,
      ...(via === 'skill' || via === 'timer' ? {} : { skill: target }),
      // A step that the code no longer needed, such as the timer of a race, has not failed.
      ...(isCancelled && { state: 'cut off' }),
      ...(receivedSignals.length > 0 && { receivedSignals }),
      needs: latestInputs.flatMap(({ cause }) =>
        'step' in cause && shown.has(cause.step) ? cause.step : [],
      ),
      via,
      ...(at && { source: { at, line } }),
      ...(code && { code, state: 'failed' }),
      ...(error && { code: error.code }),
      ...(waitsFor?.kind === 'child' && { child: waitsFor.run }),
    });
  }
  return steps;
}

/** Maps each signal that the code received before any cancellation to the number of commands at its last arrival. */
function latestSignals(inputs: WorkflowRecord['inputs']): ReadonlyMap<string, number> {
  const latest = new Map<string, number>();
  for (const { cause, commands } of inputs) {
    if (cause.type === 'run.cancelling') break;
    if (cause.type === 'run.signalled' && Number.isFinite(commands))
      latest.set(cause.name, commands);
  }
  return latest;
}

function waitsOf(record: RunRecord, { awaited = [] }: WorkflowRecord): readonly Wait[] {
  const { waitsAt } = record.admission;
  if (waitsAt) return [{ kind: 'signal', name: gateSignal(waitsAt), untilMs: null }];
  const signals = awaited.map((name) => ({ kind: 'signal', name, untilMs: null }) as const);
  return [...signals, ...waitsIn(record)].sort(
    (a, b) =>
      WAIT_ORDER.indexOf(a.kind) - WAIT_ORDER.indexOf(b.kind) ||
      (a.untilMs ?? 0) - (b.untilMs ?? 0),
  );
}

/** Returns null if the journal no longer has the command. */
async function inputOf(
  step: string,
  { commands }: WorkflowRecord,
  journal: JournalReader,
): Promise<Json> {
  const command = await loadValue(commands.get(step)?.stored ?? { value: null }, journal);
  return command.ok ? ((Object(command.value) as { readonly input?: Json }).input ?? null) : null;
}

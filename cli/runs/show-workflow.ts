/** The lines of `skein runs show` that are different for a run of workflow code. */
import { shownStateOf, waitOfTimer } from '../../api/console/timed-waits.ts';
import { CODE_LABEL, printable } from '../../contracts/index.ts';
import type { RunReport } from '../../runs/index.ts';
import { COLUMNS, dim, formatDuration } from '../shared/output.ts';
import { type Row, table, truncate } from '../shared/table.ts';

type Step = RunReport['steps'][number];

/** Returns the fields that name the run's relatives, its unread signals, and whether it is being cancelled. */
export function workflowFields({ workflow, signals }: RunReport): string[][] {
  if (!workflow) return [];
  const { parent, firstRun, continuedAs, isCancelling, omittedWaits, warnings = [] } = workflow;
  return [
    ...(omittedWaits > 0 ? [['waiting', `for ${omittedWaits} more`]] : []),
    ...(signals.length > 0 ? [['unread', `signal ${printable(signals.join(', '))}`]] : []),
    ...warnings.map((text) => ['warning', printable(text)]),
    ...(isCancelling ? [['status', 'cleaning up; cancel it again to end it at once']] : []),
    ...(parent ? [['parent', parent]] : []),
    ...(firstRun ? [['first run', firstRun]] : []),
    ...(continuedAs ? [['continued', `as ${continuedAs}`]] : []),
  ];
}

const SOURCE_LINES_MAX = 200;

/** Returns the numbered lines of the code that a run was submitted with, if it was. */
export function sourceLines({ labels, input }: RunReport): readonly string[] {
  if (!labels.includes(`${CODE_LABEL}=true`)) return [];
  const lines = String(Object(input).source)
    .trimEnd()
    .split(/\r\n|[\n\r\u2028\u2029]/);
  const numbered = lines
    .slice(0, SOURCE_LINES_MAX)
    .map(
      (line, at) => `${dim(String(at + 1).padStart(3))}  ${printable(line.replaceAll('\t', '  '))}`,
    );
  const more = lines.length - numbered.length;
  return ['', dim('SOURCE'), ...numbered, ...(more > 0 ? [dim(`… ${more} more in --json`)] : [])];
}

/** A step ID ends with the sequence number of its command. */
const numberOf = ({ step }: Step): number => Number(step.slice(step.lastIndexOf('-') + 1));

function calleeOf({ via, skill, child }: Step): string {
  if (child) return `child ${child}`;
  if (via === 'runs' || via === 'labels') return printable(skill);
  return via === 'timer' || via === 'callback' ? via : `${via} ${printable(skill)}`;
}

function callLines({ progress, lastError }: RunReport['steps'][number]): readonly string[] {
  const at = progress && `${new Date(progress.atMs).toISOString().slice(0, 19)}Z`;
  return [
    ...(progress ? [`progress at ${at}: ${JSON.stringify(progress.value)}`] : []),
    ...(lastError ? [`last error: ${lastError.message}`] : []),
  ];
}

/** Lists the steps in the order of their commands, and marks where the report has left some out. */
export function commandLines(
  { steps, run, workflow }: RunReport,
  stateLabel: (state: string) => string,
): readonly string[] {
  if (steps.length === 0) return [dim('The workflow has made no calls.')];
  const rows = steps.flatMap((step, at): Row[] => {
    const before = steps[at - 1];
    const omitted = numberOf(step) - (before ? numberOf(before) : 0) - 1;
    const wait = waitOfTimer(step);
    const state = shownStateOf(step, { state: run.state, workflow });
    const row = [
      truncate(step.step, 18),
      truncate(wait ? printable(wait) : calleeOf(step), 26),
      state === 'failed' ? truncate(step.code ?? 'failed', 15) : stateLabel(state),
      step.attempts === 0 || step.via === 'timer' ? '' : String(step.attempts),
      step.elapsedMs === null ? '' : formatDuration(step.elapsedMs),
    ];
    const { source } = step;
    // The steps of a loop or a fan-out show their line once.
    const isNew = source && source.at !== before?.source?.at;
    const place = isNew && `${source.at.replace(/:\d+$/, '')}  ${source.line}`;
    return [
      ...(omitted > 0 ? [dim(`… ${omitted} more`)] : []),
      row,
      ...(place ? [dim(truncate(`  ${printable(place)}`, COLUMNS))] : []),
      ...callLines(step).map((line) => truncate(`  ${printable(line)}`, COLUMNS)),
    ];
  });
  return table(rows, {
    header: ['step', 'calls', 'state', 'attempts', 'duration'],
    gap: 1,
    right: [3, 4],
  });
}

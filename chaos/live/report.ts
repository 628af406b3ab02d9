/**
 * Formats the results of an experiment: statistics, a Markdown report, and a chart of latency
 * against faults.
 */
import { markdownText, printable, xmlText } from '../../contracts/index.ts';
import { describeScope } from '../plans/fault-schedule.ts';
import type { Answer, ExperimentReport, FaultRecord, Sample } from './results.ts';

/** Statistics of the asks or runs in one phase of an experiment. */
export interface PhaseStats {
  readonly count: number;
  readonly answered: number;
  readonly failed: number;
  readonly unknown: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

export type Phase = 'before' | 'during' | 'after';
/** The phases of an experiment, relative to its faults. */
export const PHASES: readonly Phase[] = ['before', 'during', 'after'];

/** Returns the number of operations that some samples stand for. */
export const countOf = (samples: readonly Sample[]): number =>
  samples.reduce((sum, { count = 1 }) => sum + count, 0);

/** Returns the operations that a report has statistics for. It has turns only if it has judged some. */
export const operationsIn = ({
  samples,
}: Pick<ExperimentReport, 'samples'>): readonly Sample['what'][] =>
  samples.some(({ what }) => what === 'turn') ? ['run', 'turn', 'ask'] : ['run', 'ask'];

/** Returns the outcome counts and latency percentiles of one phase. */
export function statsOf(
  { samples, begunMs, healedMs }: Pick<ExperimentReport, 'samples' | 'begunMs' | 'healedMs'>,
  what: Sample['what'],
  phase: Phase,
): PhaseStats {
  // What is still in progress at the first fault may fail because of it.
  const phaseOf = ({ atMs, elapsedMs }: Sample): Phase =>
    atMs + elapsedMs <= begunMs ? 'before' : atMs < healedMs ? 'during' : 'after';
  const own = samples.filter((sample) => sample.what === what && phaseOf(sample) === phase);
  const withAnswer = (wanted: Answer) => own.filter(({ answer }) => answer === wanted);
  const count = (wanted: Answer): number => countOf(withAnswer(wanted));
  const byLatency = withAnswer('answered').sort((a, b) => a.elapsedMs - b.elapsedMs);
  const at = (share: number): number | null => {
    let rank = Math.floor(share * countOf(byLatency));
    for (const { count = 1, elapsedMs } of byLatency) {
      rank -= count;
      if (rank < 0) return elapsedMs;
    }
    return null;
  };
  return {
    count: countOf(own),
    answered: count('answered'),
    failed: count('failed'),
    unknown: count('unknown'),
    p50Ms: at(0.5),
    p99Ms: at(0.99),
  };
}

/** Returns the three worst runs: unsuccessful ones first, then the slowest. */
export const worstRuns = ({ samples }: Pick<ExperimentReport, 'samples'>): readonly Sample[] =>
  samples
    .filter(({ what }) => what === 'run')
    .sort(
      (a, b) =>
        Number(a.answer === 'answered') - Number(b.answer === 'answered') ||
        b.elapsedMs - a.elapsedMs,
    )
    .slice(0, 3);

const ms = (value: number | null): string =>
  value === null
    ? '-'
    : value >= 1_000
      ? `${(value / 1_000).toFixed(1)} s`
      : `${value.toFixed(0)} ms`;
/** Formats a recovery time. It reads "immediately after" if the first check already passed. */
export const describeRecovery = (value: number): string =>
  value < IMMEDIATE_MS ? 'immediately after' : `${ms(value)} after`;
const IMMEDIATE_MS = 50;
const seconds = (value: number): string => (value / 1_000).toFixed(1);

/** Replaces the schedule's node names in `target` with the cluster's. */
export const targetIn = ({ nodes }: Pick<ExperimentReport, 'nodes'>, target: string): string =>
  target.replace(/n-\d+/g, (planned) => nodes[planned] ?? planned);

/** Formats the success rate as a percentage. */
export const successRateOf = ({ answered, count }: PhaseStats): string =>
  count === 0 ? '-' : `${((100 * answered) / count).toFixed(answered === count ? 0 : 2)} %`;

/** Renders the report as Markdown. `again` lists the commands that reproduce the experiment. */
export function markdownOf(report: ExperimentReport, again: readonly string[]): string {
  const { title, seed, verdict, reasons, faults, hits, recoveredAfterMs, confirmed } = report;
  const { begunMs } = report;
  const rows = operationsIn(report).flatMap((what) =>
    PHASES.map((phase) => {
      const found = statsOf(report, what, phase);
      const { count, failed, unknown, p50Ms, p99Ms } = found;
      const name = { run: 'runs', turn: 'actor turns', ask: 'asks between nodes' }[what];
      return `| ${name} | ${phase} | ${count} | ${successRateOf(found)} | ${failed} | ${unknown} | ${ms(p50Ms)} | ${ms(p99Ms)} |`;
    }),
  );
  const hitRows = Object.entries(hits).flatMap(([node, found]) =>
    Object.entries(found).map(
      ([what, count]) => `| ${markdownText(node)} | ${markdownText(what)} | ${count} |`,
    ),
  );
  return [
    `# ${markdownText(title)}: ${verdict}`,
    '',
    `Seed ${seed}, started ${new Date(report.startedAtMs).toISOString()}.`,
    ...reasons.map((reason) => `- ${markdownText(reason)}`),
    '',
    recoveredAfterMs === null
      ? 'Recovery was not confirmed.'
      : `The cluster recovered ${describeRecovery(recoveredAfterMs)} the last fault. Rollback confirmed by: ${markdownText(confirmed.join(', ')) || 'no node'}.`,
    '',
    ...alertsIn(report).map((line) => `- ${markdownText(line)}`),
    '',
    '![latency over time](report.svg)',
    '',
    '| operation | phase | count | answered | failed | unknown | p50 | p99 |',
    '| --- | --- | --: | --: | --: | --: | --: | --: |',
    ...rows,
    '',
    '## Faults',
    '',
    '| from, s | to, s | fault | target | attributes |',
    '| --: | --: | --- | --- | --- |',
    ...faults.map(
      (fault) =>
        `| ${seconds(fault.atMs - begunMs)} | ${seconds(fault.untilMs - begunMs)} | ${fault.fault} | ${markdownText(targetIn(report, fault.target))} | ${markdownText(attributesOf(fault))} |`,
    ),
    '',
    ...(hitRows.length === 0
      ? ['No node recorded a fault hit.']
      : ['| node | fault effect | count |', '| --- | --- | --: |', ...hitRows]),
    '',
    '## Worst runs',
    '',
    ...worstRuns(report).map(
      ({ runId, answer, elapsedMs, code, isRefused }) =>
        `- ${answer}${code ? ` (${code})` : ''} after ${ms(elapsedMs)}: ${isRefused ? 'never started' : `\`npx skein trace ${runId}\``}`,
    ),
    '',
    '## To reproduce',
    '',
    ...again.map((command) => `    ${printable(command)}`),
    '',
  ].join('\n');
}

/** Lists the alerts, each with its delay after the start of the faults. */
export const alertsIn = ({
  alerts,
  begunMs,
}: Pick<ExperimentReport, 'alerts' | 'begunMs'>): readonly string[] =>
  alerts.map(({ atMs, what }) => `alert after ${seconds(atMs - begunMs)} s: ${what}`);

/** Formats the scope and the attributes of a fault. */
export const attributesOf = ({
  attributes,
  scope,
}: Pick<FaultRecord, 'attributes' | 'scope'>): string =>
  [
    ...describeScope(scope),
    ...Object.entries(attributes).map(([name, value]) => `${name} ${value}`),
  ].join(', ');

// Chart

const WIDTH = 960;
const LEFT = 56;
const RIGHT = 12;
const TOP = 28;
const PLOT = 260;
const LANE = 16;
const CHARACTER_WIDTH = 7;
/** A label within this distance of the right edge is placed to the left of its line. */
const LABEL_MARGIN = 90;
const LANES_MAX = 12;
const COLOURS: Readonly<Record<Answer, string>> = {
  answered: '#2a7f62',
  failed: '#c8372d',
  unknown: '#d98a00',
};
/** Colours for dark mode. */
const DARK =
  '<style>@media (prefers-color-scheme: dark) { text { fill: #c3cdda } rect[fill="#fff"] { fill: #191f28 } line { stroke: #3a4453 } circle { fill-opacity: 1 } [fill="#2a7f62"] { fill: #68cf95 } [fill="#c8372d"] { fill: #ff8b80 } }</style>';
const MARKS_MS = [1, 10, 100, 1_000, 10_000, 60_000];
const DOTS_MAX = 4_000;

/**
 * Renders an SVG chart of latency over time. Each fault is a bar below the plot and a shaded band
 * in it.
 */
export function chartOf(report: ExperimentReport): string {
  const { samples, faults, begunMs, healedMs, recoveredAfterMs } = report;
  const endMs = samples.reduce((last, { atMs }) => Math.max(last, atMs), Math.max(1, healedMs));
  const fromMs = samples.reduce((first, { atMs }) => Math.min(first, atMs), begunMs);
  const x = (atMs: number): number =>
    LEFT + ((atMs - fromMs) / (endMs - fromMs)) * (WIDTH - LEFT - RIGHT);
  const highest = Math.log10(60_000);
  const y = (elapsedMs: number): number =>
    TOP + PLOT - (Math.log10(Math.min(60_000, Math.max(1, elapsedMs))) / highest) * PLOT;
  const lanes = lanesOf(faults).slice(0, LANES_MAX);
  const height = TOP + PLOT + 30 + lanes.length * LANE + 24;
  // Only successful samples are thinned out.
  const every = Math.ceil(samples.length / DOTS_MAX);
  const shown = samples.filter(({ answer }, at) => answer !== 'answered' || at % every === 0);
  const text = (atX: number, atY: number, words: string, more = ''): string =>
    `<text x="${atX.toFixed(1)}" y="${atY.toFixed(1)}" ${more}>${xmlText(words)}</text>`;
  const line = (atMs: number, words: string, row = 1): string => {
    const isLate = x(atMs) > WIDTH - LABEL_MARGIN;
    const place = isLate ? 'text-anchor="end" fill="#555"' : 'fill="#555"';
    return `<line x1="${x(atMs).toFixed(1)}" x2="${x(atMs).toFixed(1)}" y1="${TOP}" y2="${TOP + PLOT}" stroke="#555" stroke-dasharray="3 3"/>${text(x(atMs) + (isLate ? -3 : 3), TOP + 12 * row, words, place)}`;
  };
  const bar = ({ atMs, untilMs }: FaultRecord, top: number, tall: number, fill: string): string =>
    `<rect x="${x(atMs).toFixed(1)}" y="${top}" width="${Math.max(1.5, x(untilMs) - x(atMs)).toFixed(1)}" height="${tall}" fill="${fill}"/>`;
  /** Labels a bar with its target if the text fits. */
  const named = (fault: FaultRecord, atY: number): readonly string[] => {
    const words = targetIn(report, fault.target);
    const barWidth = x(fault.untilMs) - x(fault.atMs);
    return barWidth < words.length * CHARACTER_WIDTH
      ? []
      : [text(x(fault.atMs) + 4, atY, words, 'fill="#fff" font-size="9"')];
  };
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="11">`,
    DARK,
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    text(LEFT, 16, `${report.title}: ${report.verdict}`, 'font-size="14" font-weight="bold"'),
    ...(['answered', 'failed', 'unknown'] as const).map(
      (answer, at) =>
        `<circle cx="${WIDTH - 250 + at * 80}" cy="12" r="4" fill="${COLOURS[answer]}"/>${text(WIDTH - 242 + at * 80, 16, answer)}`,
    ),
    ...faults.map((fault) => bar(fault, TOP, PLOT, 'rgba(90,90,160,0.07)')),
    ...MARKS_MS.map(
      (mark) =>
        `<line x1="${LEFT}" x2="${WIDTH - RIGHT}" y1="${y(mark).toFixed(1)}" y2="${y(mark).toFixed(1)}" stroke="#ddd"/>${text(LEFT - 6, y(mark) + 4, ms(mark), 'text-anchor="end"')}`,
    ),
    ...shown.map(
      ({ atMs, elapsedMs, answer, what }) =>
        `<circle cx="${x(atMs).toFixed(1)}" cy="${y(elapsedMs).toFixed(1)}" r="${answer === 'answered' ? (what === 'ask' ? 1.2 : 2) : 3}" fill="${COLOURS[answer]}" fill-opacity="${answer === 'answered' ? 0.5 : 0.9}"/>`,
    ),
    ...(faults.length === 0 ? [] : [line(begunMs, 'faults start')]),
    ...(report.verdict === 'under way' ? [] : [line(healedMs, 'faults end')]),
    ...(recoveredAfterMs === null ? [] : [line(healedMs + recoveredAfterMs + 1, 'recovered', 2)]),
    ...lanes.flatMap(([name, of], at) => {
      const top = TOP + PLOT + 24 + at * LANE;
      return [
        ...of.map((fault) => bar(fault, top, LANE - 5, '#5a5aa0')),
        ...mergeSimultaneous(of).flatMap((fault) => named(fault, top + 9)),
        text(x(of[0]?.atMs ?? 0) - 4, top + 9, name, 'text-anchor="end" fill="#333"'),
      ];
    }),
    ...ticksTo(endMs - begunMs).map((atMs) =>
      text(x(begunMs + atMs), TOP + PLOT + 14, `${atMs / 1_000} s`, 'text-anchor="middle"'),
    ),
    text(
      WIDTH - RIGHT,
      height - 8,
      'large dots: runs and actor turns, small dots: asks',
      'text-anchor="end" fill="#777"',
    ),
    '</svg>',
    '',
  ].join('\n');
}

const STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1_800, 3_600];
const TICKS_MAX = 8;

function ticksTo(endMs: number): readonly number[] {
  const step = 1_000 * (STEPS_S.find((each) => endMs / 1_000 / each <= TICKS_MAX) ?? 7_200);
  return Array.from({ length: Math.floor((0.8 * endMs) / step) + 1 }, (_, at) => at * step);
}

/** Merges faults that have the same start and end into one record with all their targets. */
function mergeSimultaneous(faults: readonly FaultRecord[]): readonly FaultRecord[] {
  const spans = new Map<string, FaultRecord>();
  for (const fault of faults) {
    const span = `${fault.atMs} ${fault.untilMs}`;
    const known = spans.get(span);
    spans.set(span, known ? { ...known, target: `${known.target}, ${fault.target}` } : fault);
  }
  return [...spans.values()];
}

/** Returns one lane per fault name, in order of first injection. */
function lanesOf(faults: readonly FaultRecord[]): readonly (readonly [string, FaultRecord[]])[] {
  const lanes = new Map<string, FaultRecord[]>();
  for (const fault of faults) lanes.set(fault.fault, [...(lanes.get(fault.fault) ?? []), fault]);
  return [...lanes];
}

/** `skein runs`: lists, shows and follows runs. */

import { guardDecisionText } from '../../api/console/guard-decisions.ts';
import {
  CALLER_ID_LABEL,
  cursorAfter,
  diagnosisOf,
  failure,
  nearest,
  parseCursor,
  printable,
  RETRY_ADVICE,
  skeinError,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { laterRunIn, shownStateOf } from '../../runs/history/run-states.ts';
import type { RunReport, RunState, RunSummary, RunTotals } from '../../runs/index.ts';
import { askJournals, askNode } from '../shared/ask-node.ts';
import { addressed } from '../shared/hints.ts';
import {
  bold,
  dim,
  formatDuration,
  type GlobalOptions,
  green,
  printHint,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { clientOf, withNodeNames } from '../shared/running.ts';
import { printTable, type Row, table, truncate } from '../shared/table.ts';
import type { DrawnStep } from './picture.ts';
import { noteUnknownNames, type SelectionOptions, selectionOf } from './run-selection.ts';
import { CLEANING_UP, outcomeText, type ShownState } from './run-states.ts';
import { commandLines, sourceLines, workflowFields } from './show-workflow.ts';
import { signalCommandLine } from './signal-hint.ts';
import { gateOf, waitText } from './wait-text.ts';

export interface RunsOptions extends SelectionOptions {
  readonly cursor?: string;
  readonly count?: boolean;
}

const COLOUR: Readonly<Record<ShownState, (text: string) => string>> = {
  succeeded: green,
  failed: red,
  cancelled: dim,
  running: bold,
  waiting: bold,
  paused: bold,
  interrupted: red,
};
const STATE_WIDTH = 18;
/** How much of a node ID is shown. */
const NODE_WIDTH = 10;

/** Prints the number of matching runs. Its JSON also has their numbers by state and by error code. */
async function countRuns(options: RunsOptions): Promise<number> {
  const { data, json } = options;
  const body = { kind: 'run-statistics', ...selectionOf(options) };
  const found = await askNode<readonly RunTotals[]>(data, {
    path: '/v1/queries',
    body,
    isReadOnly: true,
  });
  if (!found.ok) return reportError(found.error, json);
  const { states = {}, codes = {} } = found.value[0] ?? {};
  const runs = Object.values(states).reduce((sum, each) => sum + each, 0);
  if (json) printJson({ runs, states, codes });
  else printLine(String(runs));
  return 0;
}

export async function runsCommand(options: RunsOptions): Promise<number> {
  if (options.count) return countRuns(options);
  const { data, json, limit } = options;
  const after = options.cursor === undefined ? undefined : parseCursor(options.cursor);
  if (options.cursor !== undefined && !after) {
    const problem = {
      found: options.cursor.slice(0, 100),
      expected: 'the cursor that `skein runs` printed',
    };
    return reportError(
      failure('ARGUMENT_INVALID', { argument: '--cursor', ...problem }).error,
      json,
    );
  }
  const selection = { ...selectionOf(options), after };
  const filter = { ...selection, limit, ...(!json && { withLabels: true }) };
  const isFiltered = Object.values(selection).some((each) => each !== undefined);
  const runs = await askJournals(data, { kind: 'runs', ...filter });
  if (!runs.ok) return reportError(runs.error, json);
  if (!json && runs.value.length === 0) await noteUnknownNames(options);
  if (json) printJson(runs.value);
  else if (runs.value.length === 0)
    printHint(
      isFiltered
        ? 'No matching runs.'
        : `No runs in ${data}. To start one: skein run hello --input '{"name":"Ada"}'`,
    );
  else {
    // The node column is only useful if there are several nodes.
    const hasSeveralNodes = new Set(runs.value.map(({ node }) => node)).size > 1;
    const named = hasSeveralNodes ? await withNodeNames(runs.value, data) : runs.value;
    const notes = await notesOf(runs.value, data);
    const rows = named.flatMap((run): Row[] => {
      const row = summaryRow(run, hasSeveralNodes);
      const note = notes.get(run.runId);
      return note ? [row, dim(`  ${truncate(note, 78)}`)] : [row];
    });
    const header = [
      'started',
      'run',
      'state',
      'duration',
      ...(hasSeveralNodes ? ['node'] : []),
      'workflow',
    ];
    printTable(rows, { header, gap: 1, right: [3], fit: 'truncate' });
    const last = runs.value[limit - 1];
    if (last) {
      printNote(
        `Showing ${after ? 'the next' : 'the newest'} ${limit} runs. Use --limit to see more.`,
      );
      printNote(`For the next page, add --cursor ${cursorAfter(last)}`);
    }
  }
  return 0;
}

/** Only the newest runs of each unfinished state get a note, and only while a node is running. */
const NOTES_SHOWN = 20;
const UNFINISHED: readonly RunState[] = ['waiting', 'running', 'paused'];

async function notesOf(
  runs: readonly RunSummary[],
  data: string,
): Promise<ReadonlyMap<string, string>> {
  const noted = UNFINISHED.flatMap((wanted) =>
    runs.filter(({ state }) => state === wanted).slice(0, NOTES_SHOWN),
  );
  const texts = noted.map(async ({ runId, state }) => {
    const query = { kind: 'run', run: runId };
    const report = await clientOf(data).post<RunReport>('/v1/queries', query);
    if (report.ok && report.value.workflow?.isCancelling) return [runId, CLEANING_UP] as const;
    const all = report.ok && state === 'waiting' ? report.value.waits : [];
    const [first] = all.map(
      (wait) => `waiting ${waitText(wait, report.ok ? report.value.signals : [])}`,
    );
    const more = all.length > 1 ? `, and ${all.length - 1} more` : '';
    return [runId, first === undefined ? '' : `${first}${more}`] as const;
  });
  return new Map(await Promise.all(texts));
}

function summaryRow(
  { runId, plan, startedAtMs, state, code, elapsedMs, changedAtMs, node, labels }: RunSummary,
  hasSeveralNodes: boolean,
): Row {
  // The duration includes time spent waiting.
  const duration = elapsedMs === null ? '' : formatDuration(changedAtMs - startedAtMs);
  const nodeCell = hasSeveralNodes ? [node.slice(0, NODE_WIDTH)] : [];
  return [
    shortTime(startedAtMs),
    runId,
    COLOUR[shownStateOf({ state, code })](truncate(outcomeText({ state, code }), STATE_WIDTH)),
    duration,
    ...nodeCell,
    printable([plan, ...callerIdIn(labels)].join(' ')),
  ];
}

/** Returns the caller's ID of a run, if it has one. */
function callerIdIn(labels: readonly string[] = []): readonly string[] {
  const prefix = `${CALLER_ID_LABEL}=`;
  return labels.flatMap((label) => (label.startsWith(prefix) ? label.slice(prefix.length) : []));
}

/** Shows each run. An ID that resembles one of `subcommands` is reported as a typo. */
export async function showRuns(
  ids: readonly string[],
  subcommands: readonly string[],
  options: GlobalOptions,
): Promise<number> {
  const [first = ''] = ids;
  const expected = nearest(first, subcommands);
  if (expected !== undefined) {
    const wrong = { argument: 'runs', found: first.slice(0, 60), expected };
    return reportError(skeinError('ARGUMENT_INVALID', wrong), options.json);
  }
  let exitCode = 0;
  for (const id of ids) exitCode = (await showCommand(id, options)) || exitCode;
  return exitCode;
}

/** `id` is a run ID or a correlation ID. `picture` is the path of an SVG file. */
export async function showCommand(
  id: string,
  { data, json, picture }: GlobalOptions & { readonly picture?: string },
): Promise<number> {
  const report = await askJournals(data, { kind: 'run', run: id });
  if (!report.ok) return reportError(report.error, json);
  if (json) printJson(report.value);
  else for (const line of reportLines(report.value)) printLine(line);
  if (picture === undefined) return 0;
  const { run } = report.value;
  const { drawTo } = await import('./picture.ts');
  const drawn = drawTo(
    picture,
    `${run.plan}: ${shownStateOf(run)}`,
    report.value.steps.map((step) => drawnStep(step, report.value.failed?.step)),
  );
  return drawn.ok ? 0 : reportError(drawn.error, json);
}

const DRAWN: Readonly<Record<RunReport['steps'][number]['state'], DrawnStep['colour']>> = {
  succeeded: 'good',
  failed: 'bad',
  'cut off': 'bad',
  running: 'busy',
  waiting: 'busy',
  'not begun': 'faint',
  'left out': 'faint',
};

/** `--json` keeps the original names of these states. */
const STATE_LABELS: Readonly<Record<string, string>> = {
  'cut off': 'aborted',
  'not begun': 'not started',
  'left out': 'skipped',
};
const stepState = (state: string): string => STATE_LABELS[state] ?? state;

/** `failed` is the step whose failure triggered the compensation. */
function drawnStep(
  { step, needs: own, state, calls, elapsedMs }: RunReport['steps'][number],
  failed: string | undefined,
): DrawnStep {
  const isFirst = step.startsWith('undo:') && own.length === 0 && failed !== undefined;
  const needs = isFirst ? [failed] : own;
  const many = calls > 1 ? `, ${calls} calls` : '';
  const took = elapsedMs === null || state === 'left out' ? '' : ` in ${formatDuration(elapsedMs)}`;
  return { id: step, needs, about: `${stepState(state)}${took}${many}`, colour: DRAWN[state] };
}

const VALUE_LENGTH = 300;
const FRAME = /^ +at .*/gm;

function reportLines(report: RunReport): readonly string[] {
  const { run, error, failed, steps, waits, workflow } = report;
  // The labels that relate the runs of workflows are shown as fields of their own.
  const labels = report.labels.filter(
    (label) => !/^skein\/(parent|depth|first|id|request)=/.test(label),
  );
  const { runId, plan, correlationId, startedAtMs, node } = run;
  const state = shownStateOf(run);
  const place = failed?.item == null ? failed?.step : `${failed.step}[${failed.item}]`;
  const input = failed && truncate(JSON.stringify(failed.input), VALUE_LENGTH);
  const fields = [
    ['run', runId],
    ...callerIdIn(report.labels).map((id) => ['id', printable(id)]),
    ['trace', correlationId],
    ['started', `${shortTime(startedAtMs)} on ${node}`],
  ];
  if (labels.length > 0)
    fields.push([
      'labels',
      printable(
        labels.map((label) => (/\s/.test(label) ? JSON.stringify(label) : label)).join(' '),
      ),
    ]);
  if (error !== null) fields.push(['error', red(printable(error))]);
  const { known } = diagnosisOf(
    run.code ?? report.pauseCode ?? '',
    error ?? '',
    report.thrownStatus,
  );
  if (known)
    fields.push(
      ['cause', `${known.cause} ${RETRY_ADVICE[known.retry]} (${known.id})`],
      ['next', addressed(known.next)],
    );
  for (const [index, frame] of (report.stack?.match(FRAME) ?? []).entries())
    fields.push([index === 0 ? 'stack' : '', printable(frame.trim())]);
  const { via = 'skill' } = steps.find(({ step }) => step === failed?.step) ?? {};
  if (failed)
    fields.push(['failed at', printable(`step ${place}, ${via} ${failed.skill}, input ${input}`)]);
  for (const wait of waits) {
    fields.push(['waiting', waitText(wait, report.signals)]);
    if (wait.kind === 'signal' && wait.question)
      fields.push(['question', printable(wait.question)]);
  }
  if (report.isUndoing) fields.push(['status', 'compensating completed steps']);
  fields.push(...workflowFields(report));
  for (const each of report.guards ?? [])
    fields.push(['guard', printable(`${each.guard} in ${each.step} ${guardDecisionText(each)}`)]);
  const stepRows = steps.map((step) => [
    truncate(`${step.step} (${step.skill})`, 30),
    stepState(step.state),
    step.calls === 0 ? '' : `${step.done} of ${step.calls}`,
    step.attempts === 0 ? '' : String(step.attempts),
    step.elapsedMs === null ? '' : formatDuration(step.elapsedMs),
  ]);
  return [
    `${bold(truncate(printable(plan), 60))}  ${COLOUR[state](workflow?.continuedAs ? 'continued as new' : state)}`,
    ...table(fields, { widths: [9], fit: 'wrap' }),
    '',
    ...(workflow
      ? commandLines(report, stepState)
      : table(stepRows, {
          header: ['step', 'state', 'calls', 'attempts', 'duration'],
          right: [2, 3, 4],
        })),
    ...steps
      .filter(({ failed: some }) => some > 0)
      .map(({ step, failed: some, calls }) =>
        addressed(
          wrap(`${step}: ${some} of ${calls} failed; skein runs show ${runId} --step ${step}`, 2),
        ),
      ),
    ...steps
      .filter(({ replaced }) => replaced > 0)
      .map(({ step, replaced, calls, rules }) =>
        wrap(
          `${step}: ${replaced} of ${calls} used the fallback value of rule ${rules.join(', ')}`,
          2,
        ),
      ),
    ...sourceLines(report),
    '',
    ...table(usageRows(report), { widths: [9] }),
    ...nextLines(report).map(addressed),
  ];
}

const USAGE = [
  ['time', 'ms', 'wallMs'],
  ['attempts', '', 'attempts'],
  ['cpu', 'ms', 'cpuMs'],
  ['network', 'bytes', 'egressBytes'],
  ['models', 'tokens', 'tokens'],
  ['cost', '', 'cost'],
] as const;

/** Lists the run's usage and what is left of its budget. */
function usageRows({ run, budget, used, attempts, left }: RunReport): readonly Row[] {
  const spent = { ...used, attempts, wallMs: run.elapsedMs };
  return USAGE.flatMap(([name, unit, key]) => {
    const value = spent[key];
    const most = budget[key];
    if (!value && most === undefined) return [];
    // Costs can be fractions of a cent.
    const rounded = (amount: number): number =>
      key === 'cost' ? Number(amount.toFixed(4)) : Math.round(amount);
    const rest = most === undefined ? '' : `, ${rounded(left[key] ?? most)} of ${most} left`;
    const figure = value === null ? 'still running' : `${rounded(value ?? 0)} ${unit}`.trimEnd();
    return [[name, `${figure}${rest}`]];
  });
}

/** Suggests commands to run next. */
function nextLines(report: RunReport): readonly string[] {
  const { run, steps, waits, signals, failed, workflow, error } = report;
  const { state, runId, code } = run;
  if (workflow?.continuedAs)
    return ['', dim(`skein runs follow ${workflow.continuedAs}   # wait for the result`)];
  const undone = steps.filter(({ step }) => step.startsWith('undo:'));
  const isUndone = undone.length > 0 && undone.every((step) => step.state === 'succeeded');
  if (isUndone || workflow?.isPastFailure)
    return ['', dim(`skein fork ${runId} --from ${steps[0]?.step}   # run it again`)];
  const later = code === 'RUN_CANCELLED' && laterRunIn(error ?? '');
  if (later)
    return [
      '',
      dim('To execute this input anyway, start the workflow again.'),
      dim(`skein runs show ${later}   # see the later run that the debounce kept`),
    ];
  if (code === 'WORKFLOW_THREW')
    return [
      '',
      dim(
        `skein runs retry ${runId} --new-code   # continue after you have saved or deployed a fix`,
      ),
    ];
  // A retry would execute the same source with the same results.
  if (code === 'CODE_THREW') return [];
  if (code === 'ANSWER_REVOKED')
    return ['', dim(`skein fork ${runId}   # re-execute from the revoked result`)];
  if (code === 'UNDO_FAILED')
    return ['', dim(`skein runs retry ${runId}   # resume the compensation`)];
  if (code === 'TOOL_MISSING' && !waits.some((each) => each.kind === 'tool' && each.untilMs))
    return [
      '',
      dim('The run continues once the tool or the actor method is deployed. After a rollback:'),
      dim(`  skein runs upgrade ${runId}   # move it to the deployed code`),
    ];
  if (code === 'EFFECT_UNKNOWN')
    return [
      '',
      dim('Check whether the side effect happened. If it did not, execute it now:'),
      dim(`  skein runs retry ${runId}`),
      dim('If it did, continue with its result:'),
      dim(`  skein runs retry ${runId} --output JSON`),
    ];
  const next: Partial<Record<RunState, string | readonly string[]>> = {
    failed: [
      `skein runs retry ${runId}   # retry from the failed step`,
      ...(failed?.skill.includes(':')
        ? [`skein fork ${runId}   # start again with the peer's current skills`]
        : [
            `skein runs retry ${runId} --new-code   # retry with the current code`,
            `skein replay ${runId}   # replay without side effects`,
          ]),
    ],
    paused: [
      `skein runs resume ${runId}   # resume it`,
      `skein runs cancel ${runId}   # cancel it`,
    ],
    interrupted: 'skein up   # start a node to resume it',
    running: `skein runs follow ${runId}   # follow its progress`,
  };
  const lines = waits.flatMap((wait) => {
    if (wait.kind === 'signal' && signals.includes(wait.name)) return [];
    if (gateOf(wait))
      return [
        `skein runs --workflow ${printable(run.plan)}   # see the runs that share its limits`,
        `skein runs signal ${runId} skein/${gateOf(wait)}   # bypass the limit`,
      ];
    if (wait.kind === 'signal') return `${signalCommandLine(runId, wait.name)}   # send the signal`;
    if (wait.kind === 'peer') return 'skein peers   # check which peers are reachable';
    return wait.kind === 'approval'
      ? `skein approvals show ${wait.approval}   # review the request`
      : [];
  });
  lines.push(...[next[state] ?? []].flat());
  return lines.length === 0 ? [] : ['', ...lines.map((line) => dim(line))];
}

/** Follows a run to its end, and prints its result like `skein run`. */
export async function followCommand(
  id: string,
  options: GlobalOptions & { readonly out?: string; readonly quiet?: boolean },
): Promise<number> {
  const { data, json, quiet = false } = options;
  const { followAcrossRestarts, noteOnInterrupt, showAnswer } = await import('./run.ts');
  const { progressPrinter } = await import('./progress.ts');
  const { StreamPrinter } = await import('./stream-printer.ts');
  const { clock } = realPorts;
  const client = clientOf(data);
  const stream = new StreamPrinter((text) => process.stderr.write(text));
  const printLine = (line: string): void => {
    stream.endLine();
    printNote(line);
  };
  const printProgress = progressPrinter(() => clock.monotonicMs(), printLine);
  const onEvent: typeof printProgress = (event) => {
    if (json || quiet) return;
    if (event.type === 'run.started') stream.follow(client, event.runId);
    printProgress(event);
  };
  const follow = (forward: typeof onEvent) => client.follow(id, forward);
  const answer = await followAcrossRestarts(client, follow, noteOnInterrupt(onEvent));
  await stream.finish();
  return answer.ok ? showAnswer(answer.value, options) : reportError(answer.error, json);
}

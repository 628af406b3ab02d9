/** `skein runs`: what ran, how one run stands, and what can be done with it: follow, cancel, pause, resume, retry. */
import { ControlClient } from '../../api/control/client.ts';
import {
  failure,
  type Json,
  nearest,
  printable,
  type Result,
  skeinError,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunFilter, RunReport, RunState, RunSummary } from '../../runs/index.ts';
import { askJournals, askNode } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  folded,
  type GlobalOptions,
  green,
  milliseconds,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { clientOf, whatRuns, withNodeNames } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';
import type { DrawnStep } from './picture.ts';

export interface RunsOptions
  extends GlobalOptions,
    Omit<RunFilter, 'sinceMs' | 'untilMs' | 'longer'> {
  /** Unix epoch. */
  readonly since?: number;
  readonly until?: number;
  /** Milliseconds. */
  readonly longer?: number;
}

const COLOUR: Readonly<Record<RunState, (text: string) => string>> = {
  succeeded: green,
  failed: red,
  running: bold,
  waiting: bold,
  paused: bold,
  interrupted: red,
};
const RUN_WIDTH = 20;
const STATE_WIDTH = 18;
const PLAN_WIDTH = 17;
/** As much of its ID as is shown. */
const NODE_WIDTH = 10;

export async function runsCommand(options: RunsOptions): Promise<number> {
  const { data, json, limit, state, plan, skill, label, tenant } = options;
  const { since: sinceMs, until: untilMs, longer: thanMs } = options;
  const atMs = realPorts.clock.wallMs();
  const longer = thanMs === undefined ? undefined : { thanMs, atMs };
  const filter = {
    limit,
    state,
    plan,
    skill,
    label,
    tenant,
    sinceMs,
    untilMs,
    longer,
  } as RunFilter;
  const isFiltered = [state, plan, skill, label, tenant, sinceMs, untilMs, longer].some(
    (each) => each !== undefined,
  );
  const runs = await askJournals(data, { kind: 'runs', ...filter });
  if (!runs.ok) return reportError(runs.error, json);
  if (json) printJson(runs.value);
  else if (runs.value.length === 0)
    printLine(isFiltered ? 'no run is like that' : `no run is known on ${data}: skein run hello`);
  else {
    // Which node has a run says something where there are several.
    const isOfSeveral = new Set(runs.value.map(({ node }) => node)).size > 1;
    printLine(dim(lineOf(['began', 'run', 'state', 'took', 'plan', 'node'], isOfSeveral)));
    const named = isOfSeveral ? await withNodeNames(runs.value, data) : runs.value;
    const waits = await waitsOf(runs.value, data);
    for (const run of named) {
      printLine(summaryLine(run, isOfSeveral));
      const text = waits.get(run.runId);
      if (text) printLine(dim(`${' '.repeat(15)}${cut(text, 64)}`));
    }
    if (runs.value.length === limit) printNote(`the newest ${limit}; --limit shows more`);
  }
  return 0;
}

/** Of the newest that wait; without a node nobody is asked. */
const WAITS_SHOWN = 20;

async function waitsOf(
  runs: readonly RunSummary[],
  data: string,
): Promise<ReadonlyMap<string, string>> {
  const waiting = runs.filter(({ state }) => state === 'waiting').slice(0, WAITS_SHOWN);
  const texts = waiting.map(async ({ runId }) => {
    const query = { kind: 'run', run: runId };
    const report = await clientOf(data).post<RunReport>('/v1/queries', query);
    const all = report.ok ? report.value.waits : [];
    const [first] = all.map(
      (wait) => `waits ${waitText(wait, report.ok ? report.value.signals : [])}`,
    );
    const more = all.length > 1 ? `, and ${all.length - 1} more` : '';
    return [runId, first === undefined ? '' : `${first}${more}`] as const;
  });
  return new Map(await Promise.all(texts));
}

const lineOf = (
  [began = '', run = '', state = '', took = '', plan = '', node = '']: readonly string[],
  isOfSeveral: boolean,
): string => {
  const head = `${began.padEnd(14)} ${run.padEnd(RUN_WIDTH)}`;
  if (!isOfSeveral) return `${head} ${state.padEnd(STATE_WIDTH)} ${took.padStart(7)} ${plan}`;
  const name = cut(plan, PLAN_WIDTH - NODE_WIDTH).padEnd(PLAN_WIDTH - NODE_WIDTH);
  return `${head} ${state.padEnd(STATE_WIDTH - 1)} ${took.padStart(7)} ${name} ${node.slice(0, NODE_WIDTH)}`;
};

function summaryLine(
  { runId, plan, startedAtMs, state, code, elapsedMs, changedAtMs, node }: RunSummary,
  isOfSeveral: boolean,
): string {
  // With the time in which it waited.
  const took = elapsedMs === null ? '' : milliseconds(changedAtMs - startedAtMs);
  const end = cut(code ?? state, STATE_WIDTH - 1);
  const name = cut(printable(plan), PLAN_WIDTH);
  const line = lineOf([shortTime(startedAtMs), runId, end, took, name, node], isOfSeveral);
  return line.replace(end, COLOUR[state](end));
}

const cut = (text: string, width: number): string =>
  text.length <= width ? text : `${text.slice(0, width - 1)}…`;

/** `wishes`: what may stand in the place of the first instead. */
export async function showRuns(
  ids: readonly string[],
  wishes: readonly string[],
  options: GlobalOptions,
): Promise<number> {
  const [first = ''] = ids;
  const expected = nearest(first, wishes);
  if (expected !== undefined) {
    const wrong = { argument: 'runs', found: first.slice(0, 60), expected };
    return reportError(skeinError('ARGUMENT_INVALID', wrong), options.json);
  }
  let exitCode = 0;
  for (const id of ids) exitCode = (await showCommand(id, options)) || exitCode;
  return exitCode;
}

/** By its ID or its correlation ID. `picture`: an SVG file. */
export async function showCommand(
  id: string,
  { data, json, picture }: GlobalOptions & { readonly picture?: string },
): Promise<number> {
  const report = await askJournals(data, { kind: 'run', run: id });
  if (!report.ok) return reportError(report.error, json);
  if (json) printJson(report.value);
  else for (const line of reportLines(report.value)) printLine(line);
  if (picture === undefined) return 0;
  const { plan, state } = report.value.run;
  const { drawTo } = await import('./picture.ts');
  const drawn = drawTo(
    picture,
    `${plan}: ${state}`,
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

/** `failed`: what made the run take back what it did. */
function drawnStep(
  { step, needs: own, state, calls, elapsedMs }: RunReport['steps'][number],
  failed: string | undefined,
): DrawnStep {
  const isFirst = step.startsWith('undo:') && own.length === 0 && failed !== undefined;
  const needs = isFirst ? [failed] : own;
  const many = calls > 1 ? `, ${calls} calls` : '';
  const took = elapsedMs === null || state === 'left out' ? '' : ` in ${milliseconds(elapsedMs)}`;
  return { id: step, needs, about: `${state}${took}${many}`, colour: DRAWN[state] };
}

const VALUE_LENGTH = 300;

function reportLines(report: RunReport): readonly string[] {
  const { run, error, failed, steps, waits, labels } = report;
  const { runId, plan, state, correlationId, startedAtMs, node } = run;
  const row = (name: string, value: string): string => `${name.padEnd(11)}${folded(value, 11)}`;
  const place = failed?.item == null ? failed?.step : `${failed.step}[${failed.item}]`;
  const given = failed && cut(JSON.stringify(failed.input), VALUE_LENGTH);
  return [
    `${bold(cut(printable(plan), 60))}  ${COLOUR[state](state)}`,
    row('run', runId),
    row('trace', correlationId),
    row('began', `${shortTime(startedAtMs)} on ${node}`),
    ...(labels.length > 0 ? [row('labels', labels.join(' '))] : []),
    ...(error === null ? [] : [row('why', red(printable(error)))]),
    ...(failed ? [row('there', `step ${place}, skill ${failed.skill}, was given ${given}`)] : []),
    ...waits.map((wait) => row('waits', waitText(wait, report.signals))),
    ...waits.flatMap((wait) =>
      wait.kind === 'signal' && wait.question ? row('asks', printable(wait.question)) : [],
    ),
    ...(report.isUndoing ? [row('now', 'it takes back what it did')] : []),
    '',
    dim(stepLine(['step', 'state', 'calls', 'attempts', 'took'])),
    ...steps.map((step) => {
      const took = step.elapsedMs === null ? '' : milliseconds(step.elapsedMs);
      const calls = step.calls === 0 ? '' : `${step.done} of ${step.calls}`;
      const attempts = step.attempts === 0 ? '' : String(step.attempts);
      const name = `${step.step} (${step.skill})`;
      return stepLine([cut(name, 30), step.state, calls, attempts, took]);
    }),
    ...steps
      .filter(({ failed: some }) => some > 0)
      .map(({ step, failed: some, calls }) =>
        folded(`${step}: ${some} of ${calls} failed; skein runs show ${runId} --step ${step}`, 2),
      ),
    ...steps
      .filter(({ replaced }) => replaced > 0)
      .map(({ step, replaced, calls, rules }) =>
        folded(`${step}: ${replaced} of ${calls} have the value of rule ${rules.join(', ')}`, 2),
      ),
    '',
    ...spentLines(report),
    ...nextLines(report),
  ];
}

/** What a run waits for, after "waits". `signals`: those that are there. */
export function waitText(
  wait: RunReport['waits'][number],
  signals: readonly string[] = [],
): string {
  if (wait.kind === 'nats')
    return 'for NATS, which is away: what may change something outside begins when it is back';
  if (wait.kind === 'peer')
    return `for peer ${wait.peer} since ${shortTime(wait.sinceMs)}: ${printable(wait.reason)}`;
  if (wait.kind === 'signal' && signals.includes(wait.name))
    return `no more for signal ${wait.name}: it is here, and is taken when the run goes on`;
  const until = wait.untilMs === null ? '' : ` until ${shortTime(wait.untilMs)}`;
  if (wait.kind === 'time') return until.trim();
  const what = wait.kind === 'signal' ? `signal ${wait.name}` : `approval ${wait.approval}`;
  return `for ${what}${until}`;
}

const stepLine = ([step = '', state = '', calls = '', attempts = '', took = '']: string[]) =>
  `${step.padEnd(30)} ${state.padEnd(10)} ${calls.padStart(14)} ${attempts.padStart(9)} ${took.padStart(10)}`;

const FIGURES = [
  ['worked', 'ms', 'wallMs'],
  ['attempts', '', 'attempts'],
  ['processor', 'ms', 'cpuMs'],
  ['network', 'bytes', 'egressBytes'],
  ['models', 'tokens', 'tokens'],
  ['money', '', 'cost'],
] as const;

/** What it has used, and of what it may how much is left. */
function spentLines({ run, budget, used, attempts, left }: RunReport): readonly string[] {
  const spent = { ...used, attempts, wallMs: run.elapsedMs };
  return FIGURES.flatMap(([name, unit, key]) => {
    const value = spent[key];
    const most = budget[key];
    if (!value && most === undefined) return [];
    // Money comes in parts of a cent.
    const rounded = (amount: number): number =>
      key === 'cost' ? Number(amount.toFixed(4)) : Math.round(amount);
    const rest = most === undefined ? '' : `, ${rounded(left[key] ?? most)} of ${most} left`;
    const figure = value === null ? 'not over yet' : `${rounded(value ?? 0)} ${unit}`.trimEnd();
    return [`${name.padEnd(11)}${figure}${rest}`];
  });
}

/** What a person may want next. */
function nextLines({ run, steps, waits, signals, failed }: RunReport): readonly string[] {
  const { state, runId, code } = run;
  const undone = steps.filter(({ step }) => step.startsWith('undo:'));
  if (undone.length > 0 && undone.every((step) => step.state === 'succeeded'))
    return ['', dim(`skein fork ${runId} --from ${steps[0]?.step}   does it anew`)];
  if (code === 'ANSWER_REVOKED')
    return ['', dim(`skein fork ${runId}   does it anew from the wrong answer on`)];
  if (code === 'UNDO_FAILED')
    return ['', dim(`skein runs retry ${runId}   goes on taking back what it did`)];
  if (code === 'EFFECT_UNKNOWN')
    return [
      '',
      dim('See outside whether it was done. If it was not,'),
      dim(`skein runs retry ${runId}`),
      dim('does it now; if it was,'),
      dim(`skein runs retry ${runId} --output JSON`),
      dim('goes on with what it gave.'),
    ];
  const next: Partial<Record<RunState, string | readonly string[]>> = {
    failed: [
      `skein runs retry ${runId}   goes on from there`,
      ...(failed?.skill.includes(':')
        ? [`skein fork ${runId}   begins it anew, with what the peer has now`]
        : [
            `skein runs retry ${runId} --new-skills   with mended skills`,
            `skein replay ${runId}   repeats it here, asking nobody`,
          ]),
    ],
    paused: [`skein runs resume ${runId}   lets it go on`, `skein runs cancel ${runId}   ends it`],
    interrupted: 'skein up   goes on with it',
    running: `skein runs follow ${runId}   shows how it ends`,
  };
  const lines = waits.flatMap((wait) => {
    if (wait.kind === 'signal' && signals.includes(wait.name)) return [];
    if (wait.kind === 'signal') return `skein runs signal ${runId} ${wait.name} JSON   sends it`;
    if (wait.kind === 'peer') return 'skein peers   says who answers now';
    return wait.kind === 'approval' ? `skein approvals show ${wait.approval}   says for what` : [];
  });
  lines.push(...[next[state] ?? []].flat());
  return lines.length === 0 ? [] : ['', ...lines.map((line) => dim(line))];
}

/** Shows a run to its end, and gives its value as `skein run` does. */
export async function followCommand(
  id: string,
  options: GlobalOptions & { readonly out?: string; readonly quiet?: boolean },
): Promise<number> {
  const { data, json, quiet = false } = options;
  const { overRestarts, sayWhenLeft, showAnswer } = await import('./run.ts');
  const { progressPrinter } = await import('./progress.ts');
  const { clock } = realPorts;
  const onEvent =
    json || quiet ? () => undefined : progressPrinter(() => clock.monotonicMs(), printNote);
  const client = clientOf(data);
  const follow = (hear: typeof onEvent) => client.follow(id, hear);
  const answer = await overRestarts(client, follow, sayWhenLeft(onEvent));
  return answer.ok ? showAnswer(answer.value, options) : reportError(answer.error, json);
}

/** Sends what a step `signal` waits for. */
export async function signalCommand(
  id: string,
  name: string,
  given: string | undefined,
  { data, json }: GlobalOptions,
): Promise<number> {
  const value = await (await import('./run.ts')).readInput(given, 'value');
  if (!value.ok) return reportError(value.error, json);
  const sent = { by: userName(), ...(value.value === undefined ? {} : { value: value.value }) };
  const path = `/v1/runs/${encodeURIComponent(id)}/signal`;
  const body = { name, ...sent };
  const told = await askNode<unknown>(data, { path, body });
  if (!told.ok) return reportError(told.error, json);
  await sayWhoKnows(data);
  if (json) printJson({ run: id, signal: name });
  else printLine(`${id} has the signal ${name}`);
  return 0;
}

/** What is told to the node that has a run. */
export type RunWish = 'cancel' | 'pause' | 'resume' | 'retry';

const DONE: Readonly<Record<RunWish, string>> = {
  cancel: 'is cancelled',
  pause: 'stands still as soon as its calls are done; `skein runs resume` lets it go on',
  resume: 'goes on',
  retry: 'goes on from where it failed',
};

/** What people say while the cluster is away a node that goes on with the run elsewhere has not heard. */
async function sayWhoKnows(data: string): Promise<void> {
  const client = new ControlClient(data, () => undefined);
  const status = await client.get<{
    readonly isNatsAnswering?: boolean;
    readonly cluster?: unknown;
  }>('/v1/status');
  if (!status.ok) return;
  const { isNatsAnswering, cluster } = status.value;
  const { isConnected } = Object(cluster) as { readonly isConnected?: boolean };
  if (isNatsAnswering === false || isConnected === false)
    printNote(
      folded(
        'NATS is away. Until it is back only the node of the run knows this: should that node end now, another may go on without it until the first is there again',
        0,
      ),
    );
}

export interface SteerOptions extends GlobalOptions {
  readonly output?: string;
  readonly newSkills?: boolean;
  /** Unix epoch. */
  readonly since?: number;
  readonly until?: number;
  readonly plan?: string;
}

/** Each by itself: one that cannot be steered keeps none of the others from it. */
export async function steerCommand(
  wish: RunWish,
  ids: readonly string[],
  options: SteerOptions,
): Promise<number> {
  const { json, output } = options;
  const { readInput } = await import('./run.ts');
  const value = await readInput(output, '--output');
  if (!value.ok) return reportError(value.error, json);
  const given = value.value === undefined ? {} : { output: value.value as Json };
  const wanted = ids.length > 0 ? success(ids) : await failedRuns(options);
  if (!wanted.ok) return reportError(wanted.error, json);
  const goesOn = wish === 'resume' || wish === 'retry';
  const isAway = goesOn && (await whatRuns(options.data, clientOf(options.data))) === undefined;
  const done = isAway ? `${DONE[wish]}, once a node runs there: skein up` : DONE[wish];
  let exitCode = 0;
  let count = 0;
  const left = new Map<string, number>();
  for (const id of wanted.value) {
    const told = await steerOne(wish, id, options, given);
    // Of many those that were taken back, or go on already, are nobody's to retry.
    if (!told.ok && ids.length === 0 && told.error.code === 'RUN_CONFLICT') {
      const { state } = told.error.details as { readonly state: string };
      left.set(state, (left.get(state) ?? 0) + 1);
      continue;
    }
    if (!told.ok) {
      exitCode = reportError(told.error, json);
      continue;
    }
    count++;
    if (json) printJson({ run: id, done: wish });
    else printLine(`${id} ${done}`);
  }
  for (const [state, runs] of left) printNote(`left alone, since they are ${state}: ${runs}`);
  if (count > 0) await sayWhoKnows(options.data);
  return exitCode;
}

const MANY = 1_000;

/** Those that may be tried again without a look. Failure: ARGUMENT_INVALID without `--since`. */
async function failedRuns({
  data,
  since: sinceMs,
  until: untilMs,
  plan,
}: SteerOptions): Promise<Result<readonly string[]>> {
  if (sinceMs === undefined) {
    const expected = 'run IDs, or --since 12h for all that failed since';
    return failure('ARGUMENT_INVALID', { argument: 'ids', found: 'none', expected });
  }
  const filter = {
    state: 'failed',
    sinceMs,
    limit: MANY,
    ...(untilMs === undefined ? {} : { untilMs }),
    ...(plan === undefined ? {} : { plan }),
  } as const;
  const found = await askJournals(data, { kind: 'runs', ...filter });
  if (!found.ok) return found;
  const isUnknown = ({ code }: RunSummary) => code === 'EFFECT_UNKNOWN';
  const unknown = found.value.filter(isUnknown).map(({ runId }) => runId);
  if (unknown.length > 0)
    printNote(`left alone, since nobody knows what they did: ${unknown.join(' ')}`);
  const rest = found.value.filter((run) => !isUnknown(run) && run.code !== 'RUN_CANCELLED');
  if (rest.length === 0) printNote('no run is left to be tried again');
  return success(rest.map(({ runId }) => runId));
}

async function steerOne(
  wish: RunWish,
  id: string,
  { data, newSkills = false }: SteerOptions,
  given: { readonly output?: Json },
): Promise<Result<unknown>> {
  const by = userName();
  const how = { by, skills: newSkills, ...given };
  const body = wish === 'retry' ? how : wish === 'resume' ? {} : { by };
  const path = `/v1/runs/${encodeURIComponent(id)}/${wish}`;
  return askNode<unknown>(data, { path, body });
}

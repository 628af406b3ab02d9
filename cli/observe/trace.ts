/** `skein trace`: what happened in one request, and where its time went; `skein traces`: those that are worth a look. */
import {
  failure,
  isCorrelationId,
  printable,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { firstFailure, runIn, timeIn } from '../../telemetry/work.ts';
import { readStdin } from '../runs/run.ts';
import { askJournals, sayWhoIsMissing } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  folded,
  type GlobalOptions,
  milliseconds,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { clientOf, withNodeNames } from '../shared/running.ts';
import { summarise, waterfall, workLines } from './waterfall.ts';

export interface TraceOptions extends GlobalOptions {
  /** Every span, with the machinery. */
  readonly all?: boolean;
  /** Sentences instead of a picture. */
  readonly explain?: boolean;
}

export async function traceCommand(wanted: string, options: TraceOptions): Promise<number> {
  const spans = wanted === '-' ? await spansOfInput() : await spansOfNode(wanted, options.data);
  if (!spans.ok) return reportError(spans.error, options.json);
  const [first] = spans.value;
  // A node that is away may have it.
  if (!first && wanted !== '-') await sayWhoIsMissing(options.data);
  if (!first)
    return reportError(failure('TRACE_NOT_FOUND', { correlationId: wanted }).error, options.json);
  const summary = summarise(spans.value);
  if (options.json) printJson({ correlationId: first.traceId, ...summary, tree: spans.value });
  else {
    const named = await withNodeNames(spans.value, options.data);
    if (!options.explain || !runIn(named)) showTrace(named, options.all);
    else for (const sentence of explanation(named)) printLine(folded(sentence, 0));
    const next = nextStep(named);
    if (next) printNote(next);
  }
  return 0;
}

/** `all`: also the machinery. A trace of no run is nothing else. */
export function showTrace(spans: readonly SpanRecord[], all = false): void {
  const run = runIn(spans);
  if (all || !run) {
    const { spans: count, orphans } = summarise(spans);
    printLine(`${bold(`trace ${spans[0]?.traceId}`)}: ${count} spans, ${orphans} orphans`);
    for (const line of waterfall(spans)) printLine(line);
    return;
  }
  const { 'skein.run': id = '', 'skein.node': node = '' } = run.attributes;
  printLine(`${bold(`trace ${run.traceId}`)}  ${dim(`began ${shortTime(run.startMs)}`)}`);
  printLine(dim(`${id}${node === '' ? '' : ` on ${node}`}`));
  printLine();
  const lines = workLines(spans);
  for (const line of lines) printLine(line);
  if (lines.length > 0) printLine();
  for (const sentence of explanation(spans)) printLine(folded(sentence, 0));
}

/** What can be done about a run that failed, or waits. */
function nextStep(spans: readonly SpanRecord[]): string | undefined {
  const { error, attributes = {} } = runIn(spans) ?? {};
  const id = String(attributes['skein.run'] ?? '');
  if (id === '') return undefined;
  if (error) return `skein runs show ${id} says what it was given, and how it goes on`;
  const waits = spans.flatMap((span) =>
    span.attributes['skein.open'] ? String(span.attributes['skein.wait'] ?? '') : [],
  );
  const why = waits.find((each) => each !== '') ?? '';
  const [, signal] = /^for the signal (.*)$/.exec(why) ?? [];
  const [, approval] = /^for people, who decide on (.*)$/.exec(why) ?? [];
  if (approval) return `skein approvals show ${approval} says for what, and how to decide`;
  return signal && `skein runs signal ${id} ${signal} JSON lets it go on`;
}

/** Of a run's time, in percent: less is not worth a word. */
const WORTH_PERCENT = 5;
const CAUSES_MAX = 3;

/** How the run ended, where its time went and what failed first. */
function explanation(spans: readonly SpanRecord[]): readonly string[] {
  const run = runIn(spans) as SpanRecord;
  const { 'skein.plan': plan, 'skein.error': code } = run.attributes;
  const took = run.endMs - run.startMs;
  const name = plan === undefined ? 'It' : `"${printable(String(plan))}"`;
  const isOpen = run.attributes['skein.open'] === true;
  const end = run.error === null ? 'succeeded after' : `failed with ${code ?? 'an error'} after`;
  const stands = run.attributes['skein.stopped']
    ? 'is not over: its node does not run, and goes on with it when it does'
    : `${isOpen ? 'has been under way for' : end} ${milliseconds(took)}`;
  const causes = timeIn(spans)
    .map(({ what, ms }) => ({ what, ms, percent: Math.round((100 * ms) / Math.max(took, 0.001)) }))
    .filter(({ percent }) => percent >= WORTH_PERCENT)
    .slice(0, CAUSES_MAX)
    .map(({ what, ms, percent }) => `${milliseconds(ms)} (${percent} %) ${printable(what)}`);
  const failed = firstFailure(spans);
  const { 'skein.step': step, 'skein.call': call = 0 } = failed?.attributes ?? {};
  const of = step === undefined ? '' : ` of ${call === 0 ? '' : `call ${call} of `}step ${step}`;
  const when = failed && milliseconds(failed.endMs - run.startMs);
  return [
    `${name} ${stands}.`,
    ...(causes.length > 0 ? [`Its time went to: ${causes.join('; ')}.`] : []),
    failed
      ? `First to fail, ${when} after the start, was ${failed.name}${of}: ${red(printable(failed.error ?? ''))}`
      : 'Nothing failed.',
    ...faultsMeanwhile(spans),
  ];
}

/** Whoever looks for a cause should know that somebody made one. */
function faultsMeanwhile(spans: readonly SpanRecord[]): readonly string[] {
  const all = spans.flatMap(({ attributes, thread }) => {
    const faults = attributes['skein.faults'];
    return faults === undefined ? [] : [`${thread.split('/', 1)}: ${printable(String(faults))}`];
  });
  return all.length === 0
    ? []
    : [`Meanwhile faults were injected on purpose into ${[...new Set(all)].join('; ')}.`];
}

/** As people paste it: with blanks, a comma, in capitals. */
const pasted = (id: string): string =>
  id
    .trim()
    .replace(/[\s.,;:)]+$/, '')
    .toLowerCase();

async function spansOfNode(text: string, dataDir: string): Promise<Result<readonly SpanRecord[]>> {
  const given = pasted(text).replace(/^[0-9a-f]{16}$/, 'run-$&');
  const run = given.startsWith('run-')
    ? await askJournals(dataDir, { kind: 'budget', runId: given as RunId })
    : undefined;
  if (run?.ok === false) return run;
  const wanted = run?.value.run.correlationId ?? given;
  if (!isCorrelationId(wanted)) {
    const expected =
      'the ID of a run, a correlation ID of 32 hex characters, or - for the output of skein run --json';
    return failure('ARGUMENT_INVALID', {
      argument: 'id',
      found: JSON.stringify(wanted.slice(0, 80)),
      expected,
    });
  }
  const spans = await clientOf(dataDir).get<readonly SpanRecord[]>(`/v1/traces/${wanted}`);
  if (spans.ok || spans.error.code !== 'NODE_UNREACHABLE') return spans;
  return (await import('../shared/temporary-node.ts')).askStopped(dataDir, {
    kind: 'trace',
    trace: wanted,
  });
}

async function spansOfInput(): Promise<Result<readonly SpanRecord[]>> {
  const { checkSpans } = await import('./span-schema.ts');
  const invalid = (found: string) =>
    failure('ARGUMENT_INVALID', {
      argument: '-',
      found,
      expected: 'the output of skein run --json',
    });
  try {
    const document = JSON.parse(await readStdin()) as { readonly spans?: unknown } | null;
    const checked = checkSpans(document?.spans);
    return checked.ok
      ? success(checked.value as readonly SpanRecord[])
      : invalid(`${checked.mismatch.pointer} ${checked.mismatch.found}`);
  } catch {
    return invalid('no JSON');
  }
}

export interface TracesOptions extends GlobalOptions {
  readonly errors?: boolean;
  /** The longest first. */
  readonly slow?: boolean;
  readonly skill?: string;
  /** Of the wall clock. */
  readonly since?: number;
  readonly until?: number;
  readonly limit: number;
}

/** Runs that are looked at for the slowest. */
const NEWEST = 1_000;

/** By the runs that there were: each has one. */
export async function tracesCommand(options: TracesOptions): Promise<number> {
  const { data, json, errors, slow, skill, since, until, limit } = options;
  const atMs = realPorts.clock.wallMs();
  const filter = {
    ...(errors ? { state: 'failed' as const } : {}),
    ...(skill === undefined ? {} : { skill }),
    ...(since === undefined ? {} : { sinceMs: since }),
    ...(until === undefined ? {} : { untilMs: until }),
  };
  const found = await askJournals(data, { kind: 'runs', ...filter, limit: slow ? NEWEST : limit });
  if (!found.ok) return reportError(found.error, json);
  // While it waits, or lies failed until somebody retries it, nothing is slow.
  const tookOf = ({ elapsedMs, startedAtMs, changedAtMs, state }: (typeof found.value)[number]) =>
    elapsedMs ?? (state === 'running' ? atMs : changedAtMs) - startedAtMs;
  const runs = slow
    ? found.value.toSorted((a, b) => tookOf(b) - tookOf(a)).slice(0, limit)
    : found.value;
  if (json) printJson(runs);
  else if (runs.length === 0) printLine('no run is like that');
  else printLine(dim(`${'began'.padEnd(14)} ${'trace'.padEnd(32)} ${'took'.padStart(8)} of`));
  for (const run of json ? [] : runs) {
    const { startedAtMs, correlationId, code, plan, state } = run;
    const took = milliseconds(tookOf(run)).padStart(8);
    const end = code === null ? (state === 'succeeded' ? '' : `${state} `) : `${code} `;
    const of = `${end}${printable(plan)}`.slice(0, 23);
    const line = `${shortTime(startedAtMs)} ${correlationId} ${took} `;
    printLine(`${line}${state === 'failed' ? red(of) : of}`);
  }
  if (!json && runs.length > 0) printNote('skein trace ID shows what happened in one of them');
  return 0;
}

/** `skein trace` shows one trace and where its time went. `skein traces` lists recent ones. */

import { isUnknownRoute } from '../../api/control/protocol.ts';
import {
  counted,
  DEFAULT_TENANT,
  failure,
  isCorrelationId,
  printable,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { shownStateOf, withPlainStates } from '../../runs/history/run-states.ts';
import type { WholeTrace } from '../../runtime/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { exportedTraceIdOf, partKindOf } from '../../telemetry/span-attributes.ts';
import { partNameOf, partsOfTrace } from '../../telemetry/trace-parts.ts';
import { firstFailure, runIn, timeBreakdown } from '../../telemetry/trace-summary.ts';
import { outcomeText } from '../runs/run-states.ts';
import { askJournals, warnOfMissingNodes } from '../shared/ask-node.ts';
import { readStdin } from '../shared/input.ts';
import { warnOfDeadMembers } from '../shared/missing-nodes.ts';
import {
  bold,
  dim,
  formatDuration,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { clientOf, withNodeNames } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { asTraceId, pastedId } from './pasted-id.ts';
import { summarise, waterfall, workLines } from './waterfall.ts';
import { partSummary, showWholeTrace, troubleElsewhere } from './whole-trace.ts';

export interface TraceOptions extends GlobalOptions {
  /** Shows every span, including internal ones. */
  readonly all?: boolean;
  /** Shows only the summary. */
  readonly explain?: boolean;
}

export async function traceCommand(wanted: string, options: TraceOptions): Promise<number> {
  const found = wanted === '-' ? await spansOfInput() : await spansOfNode(wanted, options.data);
  if (!found.ok) return reportError(found.error, options.json);
  const { spans, whole } = found.value;
  const [first] = spans;
  // The trace may be on a node that is down.
  if (!first && wanted !== '-') await warnOfMissingNodes(options.data);
  const hasTurns = whole?.spans.some((span) => partKindOf(span) === 'turn');
  if (wanted !== '-' && (!first || hasTurns)) await warnOfDeadMembers(options.data, 'actor turns');
  if (!first)
    return reportError(failure('TRACE_NOT_FOUND', { correlationId: wanted }).error, options.json);
  const root = spans.find(partKindOf);
  const traceId = root ? exportedTraceIdOf(root) : first.traceId;
  const parts = partsOfTrace(whole?.spans ?? spans);
  if (options.json) {
    const outline = {
      traceId,
      parts: parts.map(partSummary),
      isTruncated: whole?.isTruncated === true,
    };
    printJson({ correlationId: first.traceId, ...summarise(spans), tree: spans, ...outline });
    return 0;
  }
  const named = await withNodeNames(spans, options.data);
  const isBrief = options.explain && (root || runIn(named));
  if (isBrief) {
    const own = runIn(named) ? explanation(named) : turnExplanation(named);
    const others = whole ? troubleElsewhere(whole, first.traceId) : [];
    for (const sentence of [...own, ...others]) printLine(wrap(sentence, 0));
  } else showTrace(named, options.all);
  const hasMore = parts.some(
    ({ span, linkedTrace }) =>
      span.traceId !== first.traceId ||
      linkedTrace ||
      (!runIn(spans) && 'skein.run' in span.attributes),
  );
  if (whole && hasMore && !isBrief) {
    printLine();
    showWholeTrace(whole);
  } else if (!whole && traceId !== first.traceId)
    printNote(`For everything in its trace: skein trace ${traceId}`);
  const next = nextStep(named);
  if (next) printNote(next);
  return 0;
}

/** `all` includes internal spans. */
export function showTrace(spans: readonly SpanRecord[], all = false): void {
  const run = runIn(spans);
  const part = run ?? spans.find(partKindOf);
  if (all || !part) {
    const { spans: count, orphans } = summarise(spans);
    printLine(
      `${bold(`trace ${spans[0]?.traceId}`)}: ${counted(count, 'span')}, ${counted(orphans, 'orphan')}`,
    );
    for (const line of waterfall(spans)) printLine(line);
    return;
  }
  const {
    'skein.run': id,
    'skein.node': node,
    'skein.tenant': tenant = DEFAULT_TENANT,
  } = part.attributes;
  const traceId = exportedTraceIdOf(part);
  printLine(`${bold(`trace ${traceId}`)}  ${dim(`started ${shortTime(part.startMs)}`)}`);
  const place = run && `${id ?? ''}${node === undefined ? '' : ` on ${node}`}`;
  const owner = (!run || tenant !== DEFAULT_TENANT) && `tenant ${tenant}`;
  printLine(dim([place, owner].filter(Boolean).join(', ')));
  if (traceId !== part.traceId) printLine(dim(`correlation ID ${part.traceId}`));
  printLine();
  const lines = workLines(spans);
  for (const line of lines) printLine(line);
  if (!run) return;
  if (lines.length > 0) printLine();
  for (const sentence of explanation(spans)) printLine(wrap(sentence, 0));
}

/** Suggests a command for a run that has failed or is waiting. */
function nextStep(spans: readonly SpanRecord[]): string | undefined {
  const { error, attributes = {} } = runIn(spans) ?? {};
  const id = String(attributes['skein.run'] ?? '');
  if (id === '') return undefined;
  if (error) return `For the failed step's input and next steps: skein runs show ${id}`;
  const waits = spans.flatMap((span) =>
    span.attributes['skein.open'] ? String(span.attributes['skein.wait'] ?? '') : [],
  );
  const why = waits.find((each) => /^for (the signal|approval) /.test(each)) ?? '';
  const [, signal] = /^for the signal (\w[\w.:/@-]*)(?: or |$)/.exec(why) ?? [];
  const [, approval] = /^for approval (.*)$/.exec(why) ?? [];
  if (approval) return `To review the approval request: skein approvals show ${approval}`;
  return signal && `To send the signal: skein runs signal ${id} ${signal} JSON`;
}

/** Smaller shares of a run's time are left out of the summary. */
const MIN_PERCENT = 5;
const CAUSES_MAX = 3;

/** Summarises how the run ended, where its time went and what failed first. */
function explanation(spans: readonly SpanRecord[]): readonly string[] {
  const run = runIn(spans) as SpanRecord;
  const { 'skein.plan': plan, 'skein.error': code } = run.attributes;
  const took = run.endMs - run.startMs;
  const name = plan === undefined ? 'It' : `"${printable(String(plan))}"`;
  const isOpen = run.attributes['skein.open'] === true;
  const end = run.error === null ? 'succeeded after' : `failed with ${code ?? 'an error'} after`;
  const state = run.attributes['skein.stopped']
    ? 'is interrupted, and will resume when its node restarts'
    : `${isOpen ? 'has been running for' : end} ${formatDuration(took)}`;
  const causes = timeBreakdown(spans)
    .map(({ what, ms }) => ({ what, ms, percent: Math.round((100 * ms) / Math.max(took, 0.001)) }))
    .filter(({ percent }) => percent >= MIN_PERCENT)
    .slice(0, CAUSES_MAX)
    .map(({ what, ms, percent }) => `${formatDuration(ms)} (${percent} %) ${printable(what)}`);
  const failed = firstFailure(spans);
  const { 'skein.step': step, 'skein.call': call = 0 } = failed?.attributes ?? {};
  const of = step === undefined ? '' : ` of ${call === 0 ? '' : `call ${call} of `}step ${step}`;
  const when = failed && formatDuration(failed.endMs - run.startMs);
  return [
    `${name} ${state}.`,
    ...(causes.length > 0 ? [`Time spent: ${causes.join('; ')}.`] : []),
    failed
      ? `First failure, after ${when}: ${failed.name}${of}: ${red(printable(failed.error ?? ''))}`
      : 'Nothing failed in this run.',
    ...faultsMeanwhile(spans),
  ];
}

/** Summarises how the turns of one correlation ID ended, or else its request. */
function turnExplanation(spans: readonly SpanRecord[]): readonly string[] {
  const parts = spans.filter(partKindOf);
  const part = parts.find((span) => partKindOf(span) === 'turn') ?? (parts[0] as SpanRecord);
  const { error, attributes, startMs, endMs } = part;
  const what = `The ${partKindOf(part)} ${printable(partNameOf(part))}`;
  const took = formatDuration(endMs - startMs);
  const failed = error === null ? parts.find((span) => span.error !== null) : undefined;
  const code = attributes['skein.error'] ?? 'an error';
  return [
    error === null
      ? `${what} succeeded after ${took}.`
      : `${what} failed with ${code} after ${took}: ${red(printable(error))}`,
    ...(failed
      ? [
          `The ${partKindOf(failed)} ${printable(partNameOf(failed))} failed: ${red(printable(failed.error ?? ''))}`,
        ]
      : []),
  ];
}

/** Mentions injected faults, which may be the cause that the reader is looking for. */
function faultsMeanwhile(spans: readonly SpanRecord[]): readonly string[] {
  const all = spans.flatMap(({ attributes, thread }) => {
    const faults = attributes['skein.faults'];
    return faults === undefined ? [] : [`${thread.split('/', 1)}: ${printable(String(faults))}`];
  });
  return all.length === 0
    ? []
    : [`Faults were being injected at the time: ${[...new Set(all)].join('; ')}.`];
}

interface Found {
  /** The spans of one correlation ID. */
  readonly spans: readonly SpanRecord[];
  /** Set if the ID was that of a whole trace, and a running node has answered. */
  readonly whole?: WholeTrace | undefined;
}

const alone = (spans: Result<readonly SpanRecord[]>): Result<Found> =>
  spans.ok ? success({ spans: spans.value }) : spans;

/** A trace ID stands for the first run of its trace, or else for its first turn or request. */
function firstOf({ spans }: WholeTrace): readonly SpanRecord[] {
  const parts = partsOfTrace(spans);
  const first =
    parts.find(({ kind }) => kind === 'run') ??
    parts.find(({ kind }) => kind === 'turn') ??
    parts[0];
  return spans.filter(({ traceId }) => traceId === first?.span.traceId);
}

async function spansOfNode(text: string, dataDir: string): Promise<Result<Found>> {
  const id = pastedId(text);
  const given = id.replace(/^[0-9a-f]{16}$/, 'run-$&');
  const run = given.startsWith('run-')
    ? await askJournals(dataDir, { kind: 'budget', runId: given as RunId })
    : undefined;
  if (run?.ok === false) {
    const traceId = asTraceId(id);
    const trace = traceId === undefined ? undefined : await spansOfNode(traceId, dataDir);
    return trace?.ok && trace.value.spans.length > 0 ? trace : run;
  }
  const wanted = run?.value.run.correlationId ?? given;
  if (!isCorrelationId(wanted)) {
    const expected =
      'a run ID, a trace ID or correlation ID of 32 hex characters, or - to read the output of skein run --json';
    return failure('ARGUMENT_INVALID', {
      argument: 'id',
      found: JSON.stringify(wanted.slice(0, 80)),
      expected,
    });
  }
  const client = clientOf(dataDir);
  const spans = await client.get<readonly SpanRecord[]>(`/v1/traces/${wanted}`);
  if (!spans.ok && spans.error.code === 'NODE_UNREACHABLE') {
    const { askStopped } = await import('../shared/temporary-node.ts');
    return alone(await askStopped(dataDir, { kind: 'trace', trace: wanted }));
  }
  const root = spans.ok ? spans.value.find(partKindOf) : undefined;
  if (!spans.ok || (root && exportedTraceIdOf(root) !== wanted)) return alone(spans);
  const whole = await client.post<WholeTrace>('/v1/traces', { id: wanted });
  // What one correlation ID has is worth showing without the rest, which a node of release 454d930a cannot find.
  if (!whole.ok)
    return spans.value.length > 0 || isUnknownRoute(whole.error) ? alone(spans) : whole;
  const own = spans.value.length > 0 ? spans.value : firstOf(whole.value);
  return success({ spans: own, whole: whole.value });
}

async function spansOfInput(): Promise<Result<Found>> {
  const { checkSpans } = await import('./span-schema.ts');
  const invalid = (found: string) =>
    failure('ARGUMENT_INVALID', {
      argument: '-',
      found,
      expected: 'the output of skein run --json',
    });
  const text = await readStdin();
  if (!text.ok) return text;
  try {
    const document = JSON.parse(text.value) as { readonly spans?: unknown } | null;
    const checked = checkSpans(document?.spans);
    return checked.ok
      ? success({ spans: checked.value as readonly SpanRecord[] })
      : invalid(`${checked.mismatch.pointer} ${checked.mismatch.found}`);
  } catch {
    return invalid('invalid JSON');
  }
}

export interface TracesOptions extends GlobalOptions {
  readonly errors?: boolean;
  /** Sorts by duration, longest first. */
  readonly slow?: boolean;
  readonly skill?: string;
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly until?: number;
  readonly limit: number;
}

/** How many recent runs `--slow` considers. */
const NEWEST = 1_000;

/** Lists traces by listing runs, each of which has one. */
export async function tracesCommand(options: TracesOptions): Promise<number> {
  const { data, json, errors, slow, skill, since, until, limit } = options;
  const atMs = realPorts.clock.wallMs();
  const filter = {
    ...(errors ? withPlainStates({ states: ['failed'] }) : {}),
    ...(skill === undefined ? {} : { skill }),
    ...(since === undefined ? {} : { sinceMs: since }),
    ...(until === undefined ? {} : { untilMs: until }),
  };
  const found = await askJournals(data, { kind: 'runs', ...filter, limit: slow ? NEWEST : limit });
  if (!found.ok) return reportError(found.error, json);
  // Time spent waiting, or failed before a retry, does not count.
  const tookOf = ({ elapsedMs, startedAtMs, changedAtMs, state }: (typeof found.value)[number]) =>
    elapsedMs ?? (state === 'running' ? atMs : changedAtMs) - startedAtMs;
  const runs = slow
    ? found.value.toSorted((a, b) => tookOf(b) - tookOf(a)).slice(0, limit)
    : found.value;
  if (json) printJson(runs);
  else if (runs.length === 0) printLine('No matching traces.');
  else {
    const rows = runs.map((run) => {
      const { startedAtMs, correlationId, plan, state } = run;
      const what = `${state === 'succeeded' ? '' : `${outcomeText(run)} `}${printable(plan)}`;
      return [
        shortTime(startedAtMs),
        correlationId,
        formatDuration(tookOf(run)),
        shownStateOf(run) === 'failed' ? red(what) : what,
      ];
    });
    printTable(rows, {
      header: ['started', 'trace', 'duration', 'run'],
      gap: 1,
      right: [2],
      fit: 'truncate',
    });
    printNote('To inspect one: skein trace ID');
  }
  if (errors && !json) printNote('For the failed turns of actors: skein failures');
  return 0;
}

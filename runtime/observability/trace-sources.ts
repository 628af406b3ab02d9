/** The sources of exported spans: the journal for runs, and a queue in memory for turns and requests. */
import {
  type Clock,
  type CorrelationId,
  type Journal,
  keepNewest,
  type Log,
  type RecordedEvent,
} from '../../contracts/index.ts';
import {
  exportedUntil,
  type RunIndex,
  spansIn,
  TRACE_ENDED,
  TRACE_PROGRESSED,
  traceIn,
} from '../../runs/index.ts';
import {
  callerOf,
  type ExportConfig,
  exportedSpans,
  isSampled,
  OF_TURN,
  runIn,
  type SpanExport,
  type SpanRecord,
  withGaps,
} from '../../telemetry/index.ts';
import type { Source } from './export-source.ts';
import type { SpanQueue } from './span-queue.ts';

export interface TraceSourceParts {
  readonly journal: Journal;
  readonly runs: Pick<RunIndex, 'find' | 'correlated'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly spans?: SpanExport | undefined;
}

/** A cursor into the journal. */
interface TraceCursor {
  readonly sequence: number;
  /** Older traces predate the first export and are skipped. */
  readonly sinceMs: number;
}

const PAGE = 1_000;

const isMark = ({ type }: RecordedEvent): boolean =>
  type === TRACE_ENDED || type === TRACE_PROGRESSED;

/** Reads the spans of one run at a time, when it has finished or has been open for a while. */
export function runTracesOf(
  parts: TraceSourceParts,
  config: ExportConfig,
): Source<TraceCursor, SpanRecord> {
  const { journal, runs, clock } = parts;
  const usual = new RunDurations();
  let marks: readonly RecordedEvent[] = [];
  const spansOf = async (mark: RecordedEvent): Promise<readonly SpanRecord[]> => {
    const id = mark.stream.slice(mark.stream.indexOf('/') + 1) as CorrelationId;
    // The node of a turn exports its spans.
    const found = await traceIn(journal, runs, id, undefined, true);
    const all = found.filter((span) => !(OF_TURN in span.attributes));
    const run = runIn(all);
    const isChosen = isSampled(config, id, run && callerOf(run));
    // Tail sampling also keeps every run that has failed or was slow.
    const isNotable =
      mark.type === TRACE_ENDED &&
      run &&
      (usual.isSlow(run) || run.error !== null || 'skein.retried' in run.attributes);
    if (!isChosen && !isNotable) return [];
    const stream = await journal.read(mark.stream);
    const isUnsent = unsentAt(mark, stream.ok ? stream.value : [], isChosen);
    return exportedSpans(withGaps(all), parts.spans).filter(isUnsent);
  };
  return {
    name: 'traces',
    start: { sequence: 0, sinceMs: clock.wallMs() },
    next: async (place) => {
      const mark = marks.find(({ sequence }) => sequence > place.sequence);
      if (mark) return { items: await spansOf(mark), place: { ...place, sequence: mark.sequence } };
      const page = await journal.follow('trace/', place.sequence, PAGE);
      if (!page.ok || page.value.sequence === place.sequence) return undefined;
      marks = page.value.events.filter((event) => isMark(event) && event.atMs >= place.sinceMs);
      const isEmpty = marks.length === 0;
      return { items: [], place: isEmpty ? { ...place, sequence: page.value.sequence } : place };
    },
  };
}

/**
 * Selects the spans between a mark of a trace and the previous one that was exported. A stored span counts from when
 * it was stored, and one that follows from the event history from when it ended.
 */
function unsentAt(
  mark: RecordedEvent,
  stream: readonly RecordedEvent[],
  isChosen: boolean,
): (span: SpanRecord) => boolean {
  const before = stream.filter(({ sequence }) => sequence < mark.sequence);
  const sentAt = before.findLastIndex((each) =>
    isChosen ? isMark(each) : each.type === TRACE_ENDED,
  );
  const idsIn = (events: readonly RecordedEvent[]) =>
    new Set(spansIn(events).map(({ spanId }) => spanId));
  const [stored, unsent] = [idsIn(stream), idsIn(before.slice(sentAt + 1))];
  const sent = before[sentAt];
  const fromMs = sent ? exportedUntil(sent) : -Infinity;
  const untilMs = mark.type === TRACE_ENDED ? Infinity : exportedUntil(mark);
  return ({ spanId, endMs, attributes }) =>
    !attributes['skein.open'] &&
    (stored.has(spanId) ? unsent.has(spanId) : endMs > fromMs && endMs <= untilMs);
}

const TURNS_AT_ONCE = 512;

/** Takes the turns and requests that have been queued. */
export function turnTracesOf(
  { log, spans }: TraceSourceParts,
  queue: SpanQueue,
): Source<true, SpanRecord> {
  return {
    name: 'traces of turns',
    start: true,
    isInMemory: true,
    next: async (place) => {
      const taken = queue.take(TURNS_AT_ONCE);
      if (taken.length > 0)
        return { items: taken.flatMap((each) => exportedSpans(each, spans)), place };
      const dropped = queue.takeDropped();
      if (dropped > 0)
        log.warn('spans of turns were dropped, because the export did not keep up', { dropped });
      return undefined;
    },
  };
}

const PLANS_MAX = 1_000;
const SLOW_FACTOR = 3;
const WEIGHT = 0.1;

/** Tracks a moving average of the run duration of each plan. */
class RunDurations {
  readonly #ofPlan = new Map<string, number>();

  isSlow({ startMs, endMs, attributes }: SpanRecord): boolean {
    const plan = String(attributes['skein.plan']);
    const tookMs = endMs - startMs;
    const usualMs = this.#ofPlan.get(plan) ?? tookMs;
    keepNewest(this.#ofPlan, plan, usualMs + (tookMs - usualMs) * WEIGHT, PLANS_MAX);
    return tookMs > usualMs * SLOW_FACTOR;
  }
}

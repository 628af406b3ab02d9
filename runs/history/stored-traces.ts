/**
 * Persists traces. When a run finishes or suspends, its spans are collected from all nodes and
 * written to the journal of the node that executed it. They are deleted together with its event
 * history.
 */

import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { RunId } from '../../contracts/index.ts';
import {
  type Clock,
  type CorrelationId,
  type Journal,
  type JournalEvent,
  type Json,
  type Log,
  type RecordedEvent,
  reasonOf,
  type Timers,
} from '../../contracts/index.ts';
import type { JournalReader } from '../../store/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { readRun } from './load-run.ts';
import { OpenTraces } from './open-traces.ts';
import { withoutRoutineSpans } from './routine-spans.ts';
import type { RunTable } from './run-table.ts';
import { spansOfRun } from './run-trace.ts';

export const traceStream = (correlationId: CorrelationId): string => `trace/${correlationId}`;

/** The type of the event that marks a trace's run as finished. */
export const TRACE_ENDED = 'trace.ended';
/** The type of the event after which the finished spans of an open run are exported. */
export const TRACE_PROGRESSED = 'trace.progressed';
const SPANS = 'trace.spans';

/** Returns the time up to which an event of one of these two types has the spans of a history exported. */
export const exportedUntil = ({ body, atMs }: RecordedEvent): number =>
  typeof body === 'number' ? body : atMs;

/**
 * A run's last spans end shortly after it does. The delay also batches runs that finish together.
 */
const AFTER_MS = 500;
/** The number of spans in one event, which makes about 10 KiB. */
const EVENT_SPANS = 250;

/** Packing this many traces blocks the node for a few milliseconds. */
const TRACES_TOGETHER = 32;

export interface StoredTracesParts {
  readonly journal: Journal;
  readonly timers: Timers;
  readonly log: Log;
  /** Set if traces are exported. */
  readonly exportClock?: Clock | undefined;
  /** Also stores the short turns of runs' own actors, because the runtime's spans are exported. */
  readonly keepsRoutineSpans?: boolean | undefined;
  /** Also stores spans with their run in the cluster. It is not waited for, because the cluster may be unreachable. */
  readonly share?: ((runId: RunId, spans: readonly JournalEvent[]) => void) | undefined;
  /**
   * Collects the spans of traces from this node and the others, which then drop them from memory.
   */
  readonly collect: (
    correlationIds: readonly CorrelationId[],
  ) => Promise<ReadonlyMap<CorrelationId, readonly SpanRecord[]>>;
}

interface Due {
  readonly isOver: boolean;
  readonly runId: RunId | undefined;
  readonly progressedMs?: number | undefined;
}

/** Writes traces to the journal. */
export class StoredTraces {
  readonly #parts: StoredTracesParts;
  /** The traces to write, and whether the run of each has finished. */
  readonly #due = new Map<CorrelationId, Due>();
  /** The traces whose spans may have left memory without having reached the journal. */
  readonly #inTransit = new Map<string, Promise<void>>();
  readonly #open: OpenTraces | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(parts: StoredTracesParts) {
    const { exportClock: clock, timers } = parts;
    this.#parts = parts;
    const onProgress = (id: CorrelationId, runId: RunId, progressedMs: number): void =>
      this.#schedule(id, { isOver: false, runId, progressedMs });
    this.#open = clock && new OpenTraces({ clock, timers, onProgress });
  }

  /** Notes that a run has started or resumed. */
  executing(correlationId: CorrelationId, runId: RunId): void {
    this.#open?.executing(correlationId, runId);
  }

  /** Schedules the trace of a run that has finished or suspended to be written. */
  add(correlationId: CorrelationId, isOver: boolean, runId?: RunId): void {
    if (isOver) this.#open?.finished(correlationId);
    else this.#open?.suspended(correlationId);
    this.#schedule(correlationId, { ...this.#due.get(correlationId), isOver, runId });
  }

  /** Writes what is left, when the node's runs have stopped. */
  close(): Promise<void> {
    this.#open?.close();
    return this.settle();
  }

  #schedule(correlationId: CorrelationId, due: Due): void {
    if (this.#due.size === 0) this.#parts.timers.after(AFTER_MS, () => void this.settle());
    this.#due.set(correlationId, due);
  }

  /** Settles when all scheduled traces are written. */
  settle(): Promise<void> {
    const due = [...this.#due];
    if (due.length === 0) return this.#writing;
    this.#due.clear();
    const logFailure = (thrown: unknown): void =>
      this.#parts.log.debug('traces not stored', { reason: reasonOf(thrown) });
    const write = async (): Promise<void> => {
      const traces = await this.#parts.collect(due.map(([correlationId]) => correlationId));
      const writes: Promise<void>[] = [];
      for (const [id, run] of due) {
        const written = this.#write(id, run, traces.get(id) ?? []).catch(logFailure);
        if (writes.push(written) % TRACES_TOGETHER === 0)
          await new Promise<void>((resolve) => this.#parts.timers.immediate(resolve));
      }
      await Promise.all(writes);
    };
    const writing: Promise<void> = this.#writing
      .then(write)
      .catch(logFailure)
      .finally(() => {
        for (const [id] of due) if (this.#inTransit.get(id) === writing) this.#inTransit.delete(id);
      });
    for (const [id] of due) this.#inTransit.set(id, writing);
    this.#writing = writing;
    return writing;
  }

  /** Settles when the journal has every span of the trace that was taken from memory. */
  async written(correlationId: string): Promise<void> {
    await this.#inTransit.get(correlationId);
  }

  async #write(
    correlationId: CorrelationId,
    { isOver, runId, progressedMs }: Due,
    all: readonly SpanRecord[],
  ): Promise<void> {
    const { journal, log, share, keepsRoutineSpans } = this.#parts;
    const ended = all.filter(({ attributes }) => !attributes['skein.open']);
    const spans = keepsRoutineSpans ? ended : withoutRoutineSpans(ended);
    const events: JournalEvent[] = Array.from(
      { length: Math.ceil(spans.length / EVENT_SPANS) },
      (_, at) => ({
        type: SPANS,
        body: packed(spans.slice(at * EVENT_SPANS, (at + 1) * EVENT_SPANS)),
      }),
    );
    if (runId && events.length > 0) share?.(runId, [...events]);
    if (isOver) events.push({ type: TRACE_ENDED, body: null });
    else if (progressedMs !== undefined)
      events.push({ type: TRACE_PROGRESSED, body: progressedMs });
    if (events.length === 0) return;
    const written = await journal.append(traceStream(correlationId), events);
    // The run itself is still recorded in its event history.
    if (!written.ok) log.debug('trace not stored', { correlationId, error: written.error.message });
  }
}

function packed(spans: readonly SpanRecord[]): Json {
  const bytes = Buffer.from(JSON.stringify(spans));
  // The defaults allocate tables and buffers for an input of megabytes.
  const sizes = { pledgedSrcSize: bytes.length, chunkSize: 2_048 };
  return zstdCompressSync(bytes, sizes).toString('base64');
}

/**
 * Reads a trace from a journal: the spans derived from the event history, and the stored ones.
 * Unreadable parts are omitted; a query for the run reports why. Open spans end at `nowMs`, which
 * defaults to the time of the last event.
 */
export async function traceIn(
  journal: JournalReader,
  runs: Pick<RunTable, 'find' | 'correlated'>,
  id: string,
  nowMs?: number,
  isExported = false,
): Promise<readonly SpanRecord[]> {
  const run = await runs.find(id);
  const known = run.ok ? run.value : undefined;
  const all = known && (await runs.correlated(known.correlationId));
  const derived: (readonly SpanRecord[])[] = [];
  // The requested run comes first.
  const others = all?.ok ? all.value.map((each) => each.run) : [];
  for (const each of new Set(known ? [known.runId, ...others] : [])) {
    const events = await readRun(journal, each);
    const record = events.ok ? events.value : [];
    derived.push(spansOfRun(record, nowMs ?? record.at(-1)?.atMs ?? 0, isExported));
  }
  const stored = await spanEventsIn(journal, (known?.correlationId ?? id) as CorrelationId);
  return [...derived.flat(), ...spansIn(stored)];
}

/** Returns the events with the stored spans of a trace, or none if they cannot be read. */
export async function spanEventsIn(
  journal: JournalReader,
  correlationId: CorrelationId,
): Promise<readonly JournalEvent[]> {
  const stored = await journal.read(traceStream(correlationId));
  return stored.ok
    ? stored.value.flatMap(({ type, body }) => (type === SPANS ? { type, body } : []))
    : [];
}

/** Unpacks the spans in the events of a trace. */
export const spansIn = (events: readonly JournalEvent[]): readonly SpanRecord[] =>
  events.flatMap(({ type, body }) => (type === SPANS ? unpacked(body) : []));

const unpacked = (body: Json): readonly SpanRecord[] =>
  JSON.parse(zstdDecompressSync(Buffer.from(body as string, 'base64')).toString());

/**
 * Traces that outlive their node: when a run has ended, or only waits, the spans that all nodes have of it go into the journal of the node that
 * carried it out, beside its record, and are forgotten with it.
 */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import {
  type CorrelationId,
  type Journal,
  type JournalEvent,
  type Json,
  type Log,
  reasonOf,
  type Timers,
} from '../../contracts/index.ts';
import type { JournalReader } from '../../store/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { readRun } from './load-run.ts';
import type { RunIndex } from './run-index.ts';
import { spansOfRun } from './run-trace.ts';

export const traceStream = (correlationId: CorrelationId): string => `trace/${correlationId}`;

/** Of the event that says that the run of a trace is over. */
export const TRACE_ENDED = 'trace.ended';
const SPANS = 'trace.spans';

/** The last spans of a run end a moment after it; runs that end together are seen to together. */
const AFTER_MS = 500;
/** Of one event: about 10 KiB. */
const EVENT_SPANS = 250;

export interface KeptTracesParts {
  readonly journal: Journal;
  readonly timers: Timers;
  readonly log: Log;
  /** What this node and those that it asked have of a trace, and no longer need to keep in memory. */
  readonly collect: (
    correlationIds: readonly CorrelationId[],
  ) => Promise<ReadonlyMap<CorrelationId, readonly SpanRecord[]>>;
}

/** Writes traces down. */
export class KeptTraces {
  readonly #parts: KeptTracesParts;
  /** Whether its run is over. */
  readonly #due = new Map<CorrelationId, boolean>();
  #writing: Promise<void> = Promise.resolve();

  constructor(parts: KeptTracesParts) {
    this.#parts = parts;
  }

  /** Nothing is done for the run any more, or for now. */
  add(correlationId: CorrelationId, isOver: boolean): void {
    if (this.#due.size === 0) this.#parts.timers.after(AFTER_MS, () => void this.settle());
    this.#due.set(correlationId, isOver);
  }

  /** Settles when all that is due is written. */
  settle(): Promise<void> {
    const due = [...this.#due];
    if (due.length === 0) return this.#writing;
    this.#due.clear();
    const write = async (): Promise<void> => {
      const traces = await this.#parts.collect(due.map(([correlationId]) => correlationId));
      await Promise.all(due.map(([id, isOver]) => this.#write(id, isOver, traces.get(id) ?? [])));
    };
    this.#writing = this.#writing.then(write).catch((thrown: unknown) => {
      this.#parts.log.debug('some traces were not kept', { reason: reasonOf(thrown) });
    });
    return this.#writing;
  }

  async #write(
    correlationId: CorrelationId,
    isOver: boolean,
    all: readonly SpanRecord[],
  ): Promise<void> {
    const { journal, log } = this.#parts;
    const spans = all.filter(({ attributes }) => !attributes['skein.open']);
    const events: JournalEvent[] = Array.from(
      { length: Math.ceil(spans.length / EVENT_SPANS) },
      (_, at) => ({
        type: SPANS,
        body: packed(spans.slice(at * EVENT_SPANS, (at + 1) * EVENT_SPANS)),
      }),
    );
    if (isOver) events.push({ type: TRACE_ENDED, body: null });
    if (events.length === 0) return;
    const written = await journal.append(traceStream(correlationId), events);
    // The run itself is on its own record.
    if (!written.ok)
      log.debug('a trace was not kept', { correlationId, error: written.error.message });
  }
}

const packed = (spans: readonly SpanRecord[]): Json =>
  zstdCompressSync(JSON.stringify(spans)).toString('base64');

/**
 * What a journal has of a trace: the run, as its record tells it, and what was kept of the rest. None where it cannot be read: whoever asks about
 * the run itself is told why. `nowMs`: what is under way has lasted until then; default: until it was last written to.
 */
export async function traceIn(
  journal: JournalReader,
  runs: Pick<RunIndex, 'find' | 'correlated'>,
  id: string,
  nowMs?: number,
): Promise<readonly SpanRecord[]> {
  const run = await runs.find(id);
  const known = run.ok ? run.value : undefined;
  const all = known && (await runs.correlated(known.correlationId));
  const told: (readonly SpanRecord[])[] = [];
  // The one that was asked for comes first.
  const others = all?.ok ? all.value.map((each) => each.run) : [];
  for (const each of new Set(known ? [known.runId, ...others] : [])) {
    const events = await readRun(journal, each);
    const record = events.ok ? events.value : [];
    told.push(spansOfRun(record, nowMs ?? record.at(-1)?.atMs ?? 0));
  }
  const kept = await journal.read(traceStream((known?.correlationId ?? id) as CorrelationId));
  return [
    ...told.flat(),
    ...(kept.ok
      ? kept.value.flatMap(({ type, body }) => (type === SPANS ? unpacked(body) : []))
      : []),
  ];
}

const unpacked = (body: Json): readonly SpanRecord[] =>
  JSON.parse(zstdDecompressSync(Buffer.from(body as string, 'base64')).toString());

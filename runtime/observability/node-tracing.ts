/** Connects the parts that record, store and find a node's traces. */
import type { MemberReport } from '../../cluster/index.ts';
import { type Journal, type RunId, traceKeyOf } from '../../contracts/index.ts';
import { type RunTable, StoredTraces, spansIn, traceIn } from '../../runs/index.ts';
import { readSpanFiles, runIn, type SpanRecord } from '../../telemetry/index.ts';
import type { NodeBase } from '../services/node-services.ts';
import { deduplicateSpans, startTraces, type Trace } from './node-traces.ts';
import { SpanQueue } from './span-queue.ts';
import { TurnTraces } from './turn-traces.ts';
import { type TracingApi, type WholeTraceParts, wholeTrace } from './whole-trace.ts';

type SpanEvents = Parameters<typeof spansIn>[0];

export interface NodeTracingParts extends Pick<WholeTraceParts, 'searchRuns'> {
  readonly members: () => readonly MemberReport[];
  readonly journal: Journal;
  readonly index: RunTable;
  /** The spans that a cluster stores with its runs. */
  readonly shared: SharedSpans | undefined;
}

interface SharedSpans {
  readonly addSpans: (run: RunId, spans: SpanEvents) => Promise<unknown>;
  readonly spansOf: (run: RunId) => Promise<SpanEvents>;
}

/** The traces of a node. */
export interface NodeTracing extends TracingApi {
  readonly trace: Trace;
  readonly runs: StoredTraces;
  /** Undefined if tracing is off. */
  readonly turns: TurnTraces | undefined;
  /** Undefined unless traces are exported. */
  readonly queue: SpanQueue | undefined;
}

export function openTracing(
  {
    options: { dataDir, exportSpans = 'application' },
    ports: { clock, timers },
    main,
    opened,
  }: NodeBase,
  { members, journal, index, shared, searchRuns }: NodeTracingParts,
): NodeTracing {
  const { system, spans: live } = main;
  const exported = opened.otlp?.traces
    ? { config: opened.otlp, queue: new SpanQueue() }
    : undefined;
  const turns = main.isTracing
    ? new TurnTraces({ dataDir, clock, timers, live, exported })
    : undefined;
  const inFiles = async (wanted: Parameters<typeof readSpanFiles>[1]) =>
    dataDir === 'memory' ? [] : readSpanFiles(dataDir, wanted);
  const kept = async (id: string): Promise<readonly SpanRecord[]> => {
    await runs.written(id);
    const own = await traceIn(journal, index, id, clock.wallMs());
    const found = shared && (await index.find(id));
    const run = found?.ok ? found.value?.runId : undefined;
    const ofCluster = run ? spansIn((await shared?.spansOf(run)) ?? []) : [];
    const ofTurns = await inFiles({ id, sinceMs: runIn(own)?.startMs ?? 0 });
    return deduplicateSpans([...own, ...ofCluster, ...ofTurns]);
  };
  const traces = startTraces({
    system,
    members,
    live: { ...live, flush: async () => void (await Promise.all([live.flush(), turns?.settle()])) },
    kept,
    turnsOf: (id) => inFiles({ id, start: traceKeyOf(id) }),
  });
  const runs: StoredTraces = new StoredTraces({
    journal: opened.stores.journal,
    timers,
    log: system.log,
    collect: traces.collect,
    share: shared && ((run, spans) => void shared.addSpans(run, spans)),
    exportClock: exported && clock,
    keepsRoutineSpans: exported && exportSpans !== 'application',
  });
  return {
    trace: traces.trace,
    whole: (id, tenant) => wholeTrace({ ...traces, searchRuns }, id, tenant),
    addRequests: (spans) => turns?.addRequests(spans),
    runs,
    turns,
    queue: exported?.queue,
  };
}

/**
 * Sets up OpenTelemetry tracing for one thread. IDs come from the `Random` interface, and finished
 * spans are delivered in batches. Worker threads send theirs to the span store on the main thread.
 */
import { TraceFlags, trace } from '@opentelemetry/api';
import {
  type ReadableSpan,
  type Sampler,
  SamplingDecision,
  type SpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { type Clock, idSourceOf, type Random, type Timers } from '../contracts/index.ts';
import { recordOf, type SpanRecord } from './span-record.ts';
import { HOST_CALL } from './trace-summary.ts';

/** The dependencies of a thread's tracing, and the receiver of its spans. */
export interface TracingOptions {
  readonly thread: string;
  readonly random: Random;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly onSpans: (spans: readonly SpanRecord[]) => void;
}

/** The tracing of one thread. */
export interface Tracing {
  /** Delivers the buffered spans immediately. */
  readonly flush: () => void;
  readonly stop: () => void;
}

const BATCH_SPANS = 64;
/** Each batch wakes the main thread. A reader of spans flushes first. */
const BATCH_MS = 20;
const OPEN_MAX = 1_000;

/** Collects finished spans for a moment, or until the batch is full. */
class Batcher implements SpanProcessor {
  readonly #options: TracingOptions;
  #batch: SpanRecord[] = [];
  /** Spans of host calls that have not ended. */
  readonly #open = new Set<ReadableSpan>();

  constructor(options: TracingOptions) {
    this.#options = options;
  }

  onStart(span: ReadableSpan): void {
    if (!span.name.startsWith(HOST_CALL)) return;
    this.#open.add(span);
    const [oldest] = this.#open;
    if (this.#open.size > OPEN_MAX && oldest) this.#open.delete(oldest);
  }

  onEnd(span: ReadableSpan): void {
    this.#open.delete(span);
    if (this.#batch.length === 0) this.#options.timers.after(BATCH_MS, () => this.flush());
    this.#batch.push(recordOf(span, this.#options.thread));
    if (this.#batch.length >= BATCH_SPANS) this.flush();
  }

  /** Also reports the open host calls, so that a trace can be viewed while it is running. */
  flushAll(): void {
    const { thread, clock } = this.#options;
    const endMs = clock.wallMs();
    for (const span of this.#open) {
      const { attributes, ...record } = recordOf(span, thread);
      this.#batch.push({ ...record, endMs, attributes: { ...attributes, 'skein.open': true } });
    }
    this.flush();
  }

  flush(): void {
    const spans = this.#batch;
    this.#batch = [];
    if (spans.length > 0) this.#options.onSpans(spans);
  }

  async forceFlush(): Promise<void> {
    this.flush();
  }

  async shutdown(): Promise<void> {
    this.flush();
  }
}

const { RECORD, RECORD_AND_SAMPLED } = SamplingDecision;

/** Tracing that records nothing. */
export const NO_TRACING: Tracing = { flush: () => undefined, stop: () => undefined };

/**
 * Runs per second in which every actor message is traced. Tracing a message costs more than sending
 * it.
 */
const SAMPLED_RUNS_PER_SECOND = 10;

/**
 * Calls, waits and delegations are always recorded. The sampled flag only decides whether the actor
 * messages between them are traced too. It is set when a run starts and propagates to every node.
 */
function rateLimitedSampler(clock: Clock): Sampler {
  let [second, begun] = [0, 0];
  const begins = (): boolean => {
    const now = Math.floor(clock.monotonicMs() / 1_000);
    if (now !== second) [second, begun] = [now, 0];
    return begun++ < SAMPLED_RUNS_PER_SECOND;
  };
  return {
    shouldSample: (context) => {
      const parent = trace.getSpanContext(context);
      const isSampled = parent ? (parent.traceFlags & TraceFlags.SAMPLED) !== 0 : begins();
      return { decision: isSampled ? RECORD_AND_SAMPLED : RECORD };
    },
    toString: () => `the first ${SAMPLED_RUNS_PER_SECOND} runs of each second`,
  };
}

/** Starts collecting this thread's spans, unless OTEL_SDK_DISABLED is set. */
export function startTracing(options: TracingOptions): Tracing {
  if (process.env.OTEL_SDK_DISABLED?.toLowerCase() === 'true') return NO_TRACING;
  const batcher = new Batcher(options);
  const provider = new TracerProvider({
    idGenerator: idSourceOf(options.random),
    sampler: rateLimitedSampler(options.clock),
    spanProcessors: [batcher],
  });
  trace.setGlobalTracerProvider(provider);
  return {
    flush: () => batcher.flushAll(),
    stop: () => {
      batcher.flush();
      trace.disable();
    },
  };
}

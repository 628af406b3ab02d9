/**
 * Traces actor turns and the gateway's requests. A node can execute tens of thousands of turns a second, so it decides
 * when each has ended whether to store it for `skein trace`, and whether to export it. Any other turn costs only that
 * decision.
 */
import { handlerName, type TurnReport } from '../../cluster/index.ts';
import { type Clock, type Timers, TokenBucket, traceparentFields } from '../../contracts/index.ts';
import {
  CALLER_TRACE,
  callerOf,
  type ExportConfig,
  isSampled,
  LINK,
  OF_TURN,
  type SpanRecord,
  spanFiles,
} from '../../telemetry/index.ts';
import type { LiveSpans } from './node-traces.ts';
import type { SpanQueue } from './span-queue.ts';

export interface TurnTracesParts {
  readonly dataDir: string | 'memory';
  readonly clock: Clock;
  readonly timers: Timers;
  readonly live: LiveSpans;
  /** Undefined unless traces are exported. */
  readonly exported: { readonly config: ExportConfig; readonly queue: SpanQueue } | undefined;
}

/** The spans below a turn come from other threads, which deliver them in batches. */
const SETTLE_MS = 500;
/** Together these rates fit the 16 MiB that a file takes in ten minutes. Failures have their own, so that load hides none. */
const SUCCESSES = { perSecond: 10, burst: 500 };
const FAILURES = { perSecond: 10, burst: 500 };
const ERROR_LENGTH = 1_000;

interface Decision {
  readonly isStored: boolean;
  readonly isExported: boolean;
}

export class TurnTraces {
  readonly #parts: TurnTracesParts;
  readonly #store: ReturnType<typeof spanFiles> | undefined;
  readonly #successes: TokenBucket;
  readonly #failures: TokenBucket;
  #ended: (Decision & { readonly root: SpanRecord; readonly isOfRun: boolean })[] = [];
  #settling: Promise<void> = Promise.resolve();

  constructor(parts: TurnTracesParts) {
    const { dataDir, clock } = parts;
    this.#parts = parts;
    this.#store = dataDir === 'memory' ? undefined : spanFiles(dataDir, clock);
    this.#successes = new TokenBucket(SUCCESSES, clock.monotonicMs());
    this.#failures = new TokenBucket(FAILURES, clock.monotonicMs());
  }

  readonly addTurn = (turn: TurnReport): void => {
    const { correlationId, callerTrace, error, isStep: isOfRun = false } = turn;
    if (turn.isInternal) return;
    const decision = this.#decide(correlationId, callerTrace?.traceparent, error !== undefined);
    if (!decision.isStored && !decision.isExported && !isOfRun) return;
    if (this.#ended.length === 0) this.#parts.timers.after(SETTLE_MS, () => void this.settle());
    this.#ended.push({ ...decision, isOfRun, root: spanOfTurn(turn) });
  };

  /** An actor call that has succeeded is not stored, because its turn says more. */
  addRequests(requests: readonly SpanRecord[]): void {
    for (const request of requests) {
      const [{ traceId, attributes, error }, caller] = [request, callerOf(request)];
      const decision =
        error === null && 'skein.kind' in attributes
          ? { isStored: false, isExported: this.#isSampled(traceId, caller) }
          : this.#decide(traceId, caller, error !== null);
      this.#keep(decision, request, []);
    }
  }

  /** Settles when the turns that have ended are stored and queued for export. */
  settle(): Promise<void> {
    const { live } = this.#parts;
    const ended = this.#ended;
    if (ended.length === 0) return this.#settling;
    this.#ended = [];
    const settled = live.flush().then(() => {
      for (const { root, isOfRun, ...decision } of ended) {
        const below = live.takeTurn(root.spanId);
        // The run stores these spans with its own, whatever the load.
        if (isOfRun) live.add([root, ...below]);
        this.#keep(decision, root, below);
      }
    });
    this.#settling = Promise.all([this.#settling, settled]).then(() => undefined);
    return this.#settling;
  }

  #decide(correlationId: string, caller: string | undefined, hasFailed: boolean): Decision {
    const bucket = hasFailed ? this.#failures : this.#successes;
    const hasBudget = bucket.take(this.#parts.clock.monotonicMs());
    return {
      isStored: hasBudget && this.#store !== undefined,
      isExported: (hasFailed && hasBudget) || this.#isSampled(correlationId, caller),
    };
  }

  #isSampled(correlationId: string, caller: string | undefined): boolean {
    const { exported } = this.#parts;
    return exported !== undefined && isSampled(exported.config, correlationId, caller);
  }

  #keep({ isStored, isExported }: Decision, root: SpanRecord, below: readonly SpanRecord[]): void {
    if (isStored) this.#store?.(root, below);
    if (isExported) this.#parts.exported?.queue.add([root, ...below]);
  }
}

function spanOfTurn(turn: TurnReport): SpanRecord {
  const { spanId, tenant, kind, method, version, error, link } = turn;
  const caller = turn.callerTrace?.traceparent;
  return {
    traceId: turn.correlationId,
    spanId,
    parentSpanId: caller === undefined ? null : traceparentFields(caller).spanId,
    name: `turn ${kind}.${handlerName(method, turn.cause)}`,
    startMs: turn.startedAtMs,
    endMs: turn.startedAtMs + turn.elapsedMs,
    thread: 'main',
    attributes: {
      [OF_TURN]: spanId,
      'skein.kind': kind,
      'skein.key': turn.key,
      'skein.method': method,
      'skein.trigger': turn.cause,
      'skein.attempt': turn.attempt,
      ...(tenant !== null && { 'skein.tenant': tenant }),
      ...(version !== undefined && { 'skein.version': version }),
      ...(error && { 'skein.error': error.code }),
      ...(caller !== undefined && { [CALLER_TRACE]: caller }),
      ...(link !== undefined && { [LINK]: link }),
    },
    error: error?.message.slice(0, ERROR_LENGTH) ?? null,
  };
}

/** The metrics of model calls. */
import type { Clock, Json, Result } from '../../contracts/index.ts';
import type { TokenUse } from '../../sandbox/index.ts';
import { counterOf, histogramOf, type Metrics } from '../../telemetry/index.ts';
import type { NodeModels } from './models/rerank.ts';

export function tokenCounter(metrics: Metrics | undefined): (use: TokenUse) => void {
  const tokens = metrics && counterOf(metrics.meter, 'skein_llm_tokens_total');
  return ({ model, inputTokens, outputTokens }) => {
    tokens?.add(inputTokens, { model, direction: 'input' });
    tokens?.add(outputTokens, { model, direction: 'output' });
  };
}

export interface MeasureParts {
  readonly metrics: Metrics | undefined;
  readonly clock: Clock;
  /** The configured models. Calls of any other name reach no provider, and are not counted. */
  readonly names: readonly string[];
  /** Receives each call for the objectives, which do not depend on metrics. */
  readonly onCall?: (code: string, seconds: number) => void;
}

/** Prometheus sees no increase in the first sample of a series, so these start at 0. */
const USUAL_CODES = ['OK', 'SERVICE_FAILED', 'SERVICE_BUSY', 'SERVICE_REFUSED'];

/** Wraps `models` so that each call is counted and timed. */
export function withCallMetrics(models: NodeModels, parts: MeasureParts): NodeModels {
  const { metrics, clock, names, onCall } = parts;
  const calls = metrics && counterOf(metrics.meter, 'skein_llm_calls_total');
  const durations = metrics && histogramOf(metrics.meter, 'skein_llm_call_duration_seconds');
  for (const model of names) for (const code of USUAL_CODES) calls?.add(0, { model, code });
  const measure = async (
    model: string,
    signal: AbortSignal | undefined,
    call: () => Promise<Result<Json>>,
  ): Promise<Result<Json>> => {
    if (!names.includes(model)) return call();
    const startedMs = clock.monotonicMs();
    const result = await call();
    const code = result.ok ? 'OK' : signal?.aborted ? 'CANCELLED' : result.error.code;
    const seconds = (clock.monotonicMs() - startedMs) / 1_000;
    calls?.add(1, { model, code });
    durations?.record(seconds, { model });
    onCall?.(code, seconds);
    return result;
  };
  return {
    price: (model) => models.price(model),
    complete: (asked, signal, onText) =>
      measure(asked.model, signal, () => models.complete(asked, signal, onText)),
    embed: (asked, signal) => measure(asked.model, signal, () => models.embed(asked, signal)),
    rerank: (asked, signal) => measure(asked.model, signal, () => models.rerank(asked, signal)),
  };
}

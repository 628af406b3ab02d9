/** Gathers everything in one trace, whose runs, turns and requests each have a correlation ID of their own. */
import {
  DEFAULT_TENANT,
  invariant,
  isInTrace,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { RunFilter, RunSummary } from '../../runs/index.ts';
import {
  exportedTraceIdOf,
  partKindOf,
  type SpanRecord,
  TURNS_FOUND_MAX,
} from '../../telemetry/index.ts';
import { deduplicateSpans, type Traces } from './node-traces.ts';

/** The spans of a trace. The `traceId` of each is its correlation ID. */
export interface WholeTrace {
  readonly traceId: string;
  readonly spans: readonly SpanRecord[];
  /** A limit was reached, so the trace may have further runs, turns or requests. */
  readonly isTruncated: boolean;
}

/** What a node offers to its gateway and to the CLI. */
export interface TracingApi {
  readonly whole: (id: string, tenant?: string) => Promise<Result<WholeTrace>>;
  /** Takes the spans of a gateway's requests. */
  readonly addRequests: (spans: readonly SpanRecord[]) => void;
}

/** The field is optional only for programs that implement the type of a node themselves. */
export function tracingOf({ tracing }: { readonly tracing?: TracingApi }): TracingApi {
  invariant(tracing, 'a running node traces its work');
  return tracing;
}

export interface WholeTraceParts extends Pick<Traces, 'trace' | 'turnsOf'> {
  readonly searchRuns: (filter: RunFilter) => Promise<Result<readonly RunSummary[]>>;
}

const RUNS_MAX = 25;

/**
 * Returns the trace that has `id` as its ID, or as the correlation ID of a part. With `tenant`, it has only that
 * tenant's parts: any caller can name any trace. Fails as the search for runs does.
 */
export async function wholeTrace(
  { trace, turnsOf, searchRuns }: WholeTraceParts,
  id: string,
  tenant?: string,
): Promise<Result<WholeTrace>> {
  const isVisible = ({ attributes }: SpanRecord): boolean =>
    tenant === undefined || (attributes['skein.tenant'] ?? DEFAULT_TENANT) === tenant;
  const own = await trace(id);
  const named = own.find(partKindOf);
  const traceId = named && isVisible(named) ? exportedTraceIdOf(named) : id;
  const filter = { traceId, order: 'oldest', limit: RUNS_MAX + 1 } as const;
  const runs = await searchRuns({ ...filter, ...(tenant !== undefined && { tenant }) });
  if (!runs.ok) return runs;
  // A node of release 454d930a ignores the filter.
  const ids = runs.value.map((run) => run.correlationId).filter((each) => isInTrace(each, traceId));
  const others = [traceId, ...ids.slice(0, RUNS_MAX)].filter((each) => each !== id);
  const found = await Promise.all([turnsOf(traceId), ...others.map((each) => trace(each))]);
  const all = deduplicateSpans([...own, ...found.flat()]);
  const shown = Map.groupBy(all, (span) => span.traceId)
    .values()
    .filter((spans) => {
      const roots = spans.filter(partKindOf);
      return roots.some((root) => exportedTraceIdOf(root) === traceId) && roots.every(isVisible);
    });
  const spans = [...shown].flat();
  const turns = spans.filter((span) => partKindOf(span) && partKindOf(span) !== 'run');
  const isTruncated = ids.length > RUNS_MAX || turns.length >= TURNS_FOUND_MAX;
  return success({ traceId, spans, isTruncated });
}

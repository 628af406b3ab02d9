/** Outlines a whole trace as the tree of its runs, turns and requests. All functions are pure. */
import { traceparentFields } from '../contracts/index.ts';
import { callerOf, LINK, type PartKind, partKindOf } from './span-attributes.ts';
import type { SpanRecord } from './span-record.ts';

/** A run, a turn or a request. */
export interface TracePart {
  readonly kind: PartKind;
  /** The workflow or plan, `KIND/KEY.METHOD` for a turn or an actor call, or the method and the route of a request. */
  readonly name: string;
  /** The number of parts above it. */
  readonly depth: number;
  readonly span: SpanRecord;
  /** For a reminder or a continuation, the earlier trace that has caused it. */
  readonly linkedTrace: string | undefined;
}

/** Returns the name under which a part is shown. */
export function partNameOf(span: SpanRecord): string {
  const { attributes: of, name } = span;
  const kind = partKindOf(span);
  if (kind === 'run') return String(of['skein.plan'] ?? name);
  return 'skein.kind' in of ? `${of['skein.kind']}/${of['skein.key']}.${of['skein.method']}` : name;
}

function parentIdOf(span: SpanRecord): string | null {
  const caller = callerOf(span);
  return caller === undefined ? span.parentSpanId : traceparentFields(caller).spanId;
}

/** Returns the parts in depth-first order, each below the part that has caused it. */
export function partsOfTrace(spans: readonly SpanRecord[]): readonly TracePart[] {
  const byId = new Map(spans.map((span) => [span.spanId, span]));
  const causeOf = (root: SpanRecord): SpanRecord | undefined => {
    // A caller chooses its `traceparent`, so the parents can form a cycle.
    const seen = new Set([root]);
    let above = byId.get(parentIdOf(root) ?? '');
    while (above && !partKindOf(above) && !seen.has(above)) {
      seen.add(above);
      above = byId.get(above.parentSpanId ?? '');
    }
    return above && !seen.has(above) ? above : undefined;
  };
  const roots = [...byId.values()].filter(partKindOf).toSorted((a, b) => a.startMs - b.startMs);
  const caused = Map.groupBy(roots, causeOf);
  const parts = new Map<SpanRecord, TracePart>();
  const visit = (span: SpanRecord, depth: number): void => {
    const kind = partKindOf(span);
    if (!kind || parts.has(span)) return;
    const link = span.attributes['skein.trigger'] === 'reminder' && span.attributes[LINK];
    const linkedTrace = typeof link === 'string' ? traceparentFields(link).traceId : undefined;
    parts.set(span, { kind, name: partNameOf(span), depth, span, linkedTrace });
    for (const each of caused.get(span) ?? []) visit(each, depth + 1);
  };
  for (const root of [...(caused.get(undefined) ?? []), ...roots]) visit(root, 0);
  return [...parts.values()];
}

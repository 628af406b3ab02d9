/**
 * Every turn of a run's own actor has a span, and so has its wait in the mailbox. They outnumber all other spans of a
 * workflow, and a short one adds nothing to the spans that follow from the run's history.
 */
import type { SpanRecord } from '../../telemetry/index.ts';

/** A turn or a wait that takes longer shows that the node was busy. */
const ROUTINE_MS = 10;

const RUN_ACTOR = /\/runs\/run-[^/]+$/;

function isRoutine({ name, startMs, endMs, error, attributes }: SpanRecord): boolean {
  if (error !== null || !RUN_ACTOR.test(String(attributes['skein.actor']))) return false;
  // This request lasts as long as the incarnation.
  return name === 'ask start' || endMs - startMs <= ROUTINE_MS;
}

/** Leaves out the routine spans of runs' actors, except the ancestors of other spans. */
export function withoutRoutineSpans(spans: readonly SpanRecord[]): readonly SpanRecord[] {
  const dropped = new Map(spans.filter(isRoutine).map((span) => [span.spanId, span]));
  for (const span of spans.filter(({ spanId }) => !dropped.has(spanId))) {
    let parent = dropped.get(span.parentSpanId ?? '');
    for (; parent; parent = dropped.get(parent.parentSpanId ?? '')) dropped.delete(parent.spanId);
  }
  return spans.filter(({ spanId }) => !dropped.has(spanId));
}

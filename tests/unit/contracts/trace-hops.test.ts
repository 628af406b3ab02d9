/** The count of hops in `tracestate`. */
import { expect, it } from 'vitest';
import { beginTurnTrace } from '../../../cluster/virtual-actors/turn-trace.ts';
import {
  callerOrLink,
  causedBy,
  handlesFailure,
  isTraceHeaders,
  markedAsHandler,
  TRACE_HOPS_MAX,
  withoutHops,
} from '../../../contracts/index.ts';
import { activeTrace, inTraceOf } from '../../../contracts/tracing/active-trace.ts';
import { traceOfContinuation } from '../../../runs/history/run-trace.ts';

const SPAN = { correlationId: 'c'.repeat(32), spanId: 'b'.repeat(16) };
const traceparent = `00-${'a'.repeat(32)}-${SPAN.spanId}-01`;
const after = (hops, context) => (hops === 0 ? context : after(hops - 1, causedBy(SPAN, context)));

it("counts beside other vendors' members, and passes only those to another party", () => {
  const context = after(3, { traceparent, tracestate: 'a=b,myskein=7' });
  expect(context).toEqual({ traceparent, tracestate: 'skein=3,a=b,myskein=7' });
  expect(withoutHops(context)).toEqual({ traceparent, tracestate: 'a=b,myskein=7' });
  expect(withoutHops(after(3, { traceparent }))).toEqual({ traceparent });
});

it.each([
  ['members', Array.from({ length: 32 }, (_, at) => `k${at}=v`)],
  ['characters', Array.from({ length: 4 }, (_, at) => `k${at}=${'v'.repeat(124)}`)],
])('keeps a state valid that has no room for more %s', (_, members) => {
  const context = after(2, { traceparent, tracestate: members.join(',') });
  expect(isTraceHeaders(context)).toBe(true);
  expect(context.tracestate).toBe(['skein=2', ...members.slice(0, -1)].join(','));
});

it('links to the caller instead of continuing its trace after the limit', () => {
  const last = after(TRACE_HOPS_MAX, { traceparent });
  expect(callerOrLink(last)).toEqual({ callerTrace: last });
  expect(callerOrLink(after(1, last))).toEqual({ callerTrace: undefined, traceLink: traceparent });
});

it("ends the trace of a failure handler's run, continuation and turn too, and keeps the mark", () => {
  const ended = after(TRACE_HOPS_MAX + 1, markedAsHandler({ traceparent }));
  const ids = { generateTraceId: () => 'd'.repeat(32), generateSpanId: () => 'e'.repeat(16) };
  const turn = beginTurnTrace({ callerTrace: ended }, ids);
  for (const { callerTrace, traceLink } of [
    callerOrLink(ended),
    traceOfContinuation({ context: SPAN }, ended),
    { ...turn, traceLink: turn.link },
  ]) {
    expect(traceLink).toBe(traceparent);
    expect(isTraceHeaders(callerTrace) && handlesFailure(callerTrace)).toBe(true);
    expect(callerTrace.traceparent).not.toContain('a'.repeat(32));
    expect(callerOrLink(after(1, callerTrace)).traceLink).toBeUndefined();
  }
});

it("passes a handler's context to the requests of a served tool, and no other context", async () => {
  const later = () => Promise.resolve().then(activeTrace);
  const marked = markedAsHandler({ traceparent });
  expect(await inTraceOf(marked, later)).toEqual(marked);
  expect(await inTraceOf(marked, () => inTraceOf({ traceparent }, later))).toBeUndefined();
  expect(activeTrace()).toBeUndefined();
});

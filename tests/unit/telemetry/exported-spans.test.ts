import { expect, it } from 'vitest';
import {
  causedBy,
  inTraceOfCaller,
  isInTrace,
  newCorrelationId,
  outgoingHeaders,
} from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { exportedSpans, isSampled, partsOfTrace } from '../../../telemetry/index.ts';

const [OWN, TRACE] = ['c'.repeat(32), 'a'.repeat(32)];
const span = (spanId, parentSpanId, name, attributes = {}, endMs = 1) => ({
  traceId: OWN,
  spanId,
  parentSpanId,
  name,
  startMs: 0,
  endMs,
  thread: 'main',
  attributes,
  error: null,
});
const RUN = [
  span('r', null, 'run', { 'skein.plan': 'order', 'skein.traceparent': `00-${TRACE}-caller-01` }),
  span('s', 'r', 'step 3', { 'skein.step': '3', 'skein.via': 'skill', 'skein.target': 'geocode' }),
  span('a', 's', 'attempt 2'),
  span('k', 'a', 'ask invoke'),
  span('w', 'k', 'wait', { 'skein.wait': 'for the policy' }),
  span('q', 'k', 'wait', { 'skein.wait': 'for a free slot' }, 500),
  span('b', 'k', 'sandbox call geocode'),
  span('h', 'b', 'host call http.request', { 'skein.detail': 'https://maps.example/v1/7?q=1' }),
];
const outline = (which) =>
  exportedSpans(RUN, which).map(({ name, parentSpanId }) => `${parentSpanId} > ${name}`);

it("leaves out the runtime's spans, and keeps their children in the tree", () => {
  expect(outline(undefined)).toEqual([
    'caller > run order',
    'r > skill geocode',
    's > attempt geocode',
    'a > wait',
    'a > http.request maps.example',
  ]);
  for (const each of exportedSpans(RUN))
    expect(each).toMatchObject({ traceId: TRACE, attributes: { 'skein.correlation_id': OWN } });
});

it('exports every span on request, under the new names or the earlier ones', () => {
  expect(outline('all')).toHaveLength(RUN.length);
  expect(outline('all')).toContain('b > http.request maps.example');
  expect(exportedSpans(RUN, 'legacy').map(({ name }) => name)).toEqual(RUN.map(({ name }) => name));
});

it('samples every part of a trace that began in Skein as its root, although requests go out as sampled', () => {
  const config = { ratio: 0.5, isParentBased: true };
  for (const [digit, expected] of [
    ['1', true],
    ['f', false],
  ]) {
    const root = digit.repeat(32);
    const child = causedBy({ correlationId: root, spanId: 'b'.repeat(16) }, undefined);
    const grandchild = causedBy({ correlationId: OWN, spanId: 'd'.repeat(16) }, child);
    expect(isSampled(config, root, undefined)).toBe(expected);
    expect(isSampled(config, OWN, grandchild.traceparent)).toBe(expected);
    expect(outgoingHeaders(grandchild).traceparent).toBe(`00-${root}-${'d'.repeat(16)}-01`);
  }
});

it('gives each piece of work in a trace its own correlation ID, by which the trace finds it', () => {
  const caller = { traceparent: `00-${'0'.repeat(16)}${'7'.repeat(16)}-${'b'.repeat(16)}-01` };
  const ids = [1, 2].map(() => inTraceOfCaller(newCorrelationId(realPorts.random), caller));
  expect(ids[0]).not.toBe(ids[1]);
  expect(ids.map((id) => isInTrace(id, `${'0'.repeat(16)}${'7'.repeat(16)}`))).toEqual([
    true,
    true,
  ]);
  expect(isInTrace(ids[0], `${'0'.repeat(16)}${'8'.repeat(16)}`)).toBe(false);
});

it('lists the parts of a trace whose callers name each other as parents', () => {
  const turn = (id, parent) =>
    span(id, parent, 'turn k.m', {
      'skein.turn': id,
      'skein.traceparent': `00-${TRACE}-${parent}-01`,
    });
  const parts = partsOfTrace([turn('x', 'y'), turn('y', 'x'), turn('z', 'z')]);
  expect(parts.map(({ span, depth }) => [span.spanId, depth])).toEqual([
    ['z', 0],
    ['x', 0],
    ['y', 1],
  ]);
});

it.each(['application', 'legacy'])('hides the query and the fragment of a URL (%s)', (which) => {
  const detail = 'https://maps.example/v1/7?key=hush&q=1 socket hang up';
  const error = 'is it down? the request to HTTP://maps.example/#hush failed';
  const request = span('h', null, 'host call http.request', { 'skein.detail': detail });
  expect(exportedSpans([{ ...request, error }], which)).toMatchObject([
    {
      attributes: { 'skein.detail': 'https://maps.example/v1/7?REDACTED socket hang up' },
      error: 'is it down? the request to HTTP://maps.example/?REDACTED failed',
    },
  ]);
  expect(request.attributes['skein.detail']).toBe(detail);
});

it('does not export a cancelled run as an error', () => {
  const exported = (code, which) =>
    exportedSpans([{ ...span('r', null, 'run', { 'skein.error': code }), error: 'why' }], which)[0];
  expect(exported('RUN_CANCELLED')).toMatchObject({
    error: null,
    attributes: { 'skein.error': 'RUN_CANCELLED' },
  });
  expect(exported('RUN_CANCELLED', 'legacy').error).toBe('why');
  expect(exported('SKILL_THREW').error).toBe('why');
});

it('does not name a span after a method that the actor lacks', () => {
  const turn = span('t', null, 'turn door.open-17', {
    'skein.turn': 't',
    'skein.kind': 'door',
    'skein.error': 'MESSAGE_UNHANDLED',
  });
  expect(exportedSpans([turn])).toMatchObject([{ name: 'turn door.(other)' }]);
});

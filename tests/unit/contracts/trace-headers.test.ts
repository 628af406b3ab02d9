import { expect, it } from 'vitest';
import { readTraceHeaders } from '../../../contracts/index.ts';

const [TRACE, SPAN] = ['ab'.repeat(16), 'cd'.repeat(8)];
const traceparent = `00-${TRACE}-${SPAN}-01`;

it.each([
  '',
  traceparent.toUpperCase(),
  traceparent.slice(0, -1),
  `${traceparent}-more`,
  `${traceparent}, ${traceparent}`,
  `ff-${TRACE}-${SPAN}-01`,
  `01-${TRACE}-${SPAN}-01x`,
  `00-${'0'.repeat(32)}-${SPAN}-01`,
  `00-${TRACE}-${'0'.repeat(16)}-01`,
  7,
])('the traceparent %j is ignored, together with its tracestate', (invalid) => {
  expect(readTraceHeaders({ traceparent: invalid, tracestate: 'a=b' })).toBeUndefined();
});

it('a later version is read as version 00, without its unknown fields and flags', () => {
  expect(readTraceHeaders({ traceparent: `02-${TRACE}-${SPAN}-f1-more` })).toEqual({ traceparent });
});

it.each([
  ['a=b ,, t@v=c d', 'a=b,t@v=c d'],
  [`a=${'x'.repeat(256)},b=1,c=${'x'.repeat(256)}`, 'b=1'],
  ['a=b,C=d', undefined],
  ['a=b\r\nc', undefined],
])('the tracestate %j is propagated as %j', (given, tracestate) => {
  expect(readTraceHeaders({ traceparent, tracestate: given })).toEqual({ traceparent, tracestate });
});

/** A trace says when it may lack some of its turns. */
import { expect, it } from 'vitest';
import { success, valueIn } from '../../../contracts/index.ts';
import { wholeTrace } from '../../../runtime/observability/whole-trace.ts';
import { OF_TURN, type SpanRecord, TURNS_FOUND_MAX } from '../../../telemetry/index.ts';

const TRACE = 'c1'.repeat(16);

const spanIdOf = (number: number): string => number.toString(16).padStart(16, '0');
const turn = (number: number): SpanRecord => ({
  traceId: TRACE,
  spanId: spanIdOf(number),
  parentSpanId: null,
  name: 'turn rack.put',
  startMs: number,
  endMs: number + 1,
  thread: 'main',
  attributes: { 'skein.tenant': 'acme', [OF_TURN]: spanIdOf(number) },
  error: null,
});

it.each([
  { turns: TURNS_FOUND_MAX - 1, tenant: 'acme', isTruncated: false },
  { turns: TURNS_FOUND_MAX, tenant: 'acme', isTruncated: true },
  { turns: TURNS_FOUND_MAX, tenant: 'rival', isTruncated: false },
])(
  '$turns turns of acme are truncated for $tenant: $isTruncated',
  async ({ turns, tenant, isTruncated }) => {
    const parts = {
      trace: async () => [],
      turnsOf: async () => Array.from({ length: turns }, (_, number) => turn(number)),
      searchRuns: async () => success([]),
    };
    expect(valueIn(await wholeTrace(parts, TRACE, tenant))).toMatchObject({ isTruncated });
  },
);

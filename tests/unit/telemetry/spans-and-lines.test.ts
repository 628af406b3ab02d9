import { trace } from '@opentelemetry/api';
import { describe, expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { LIMITS, printable } from '../../../contracts/index.ts';
import { parentContext, traceOf } from '../../../kernel/index.ts';
import { createLog, type SpanRecord, SpanStore, startTracing } from '../../../telemetry/index.ts';

const span = (traceId: string, spanId: string, startMs = 0): SpanRecord => ({
  traceId,
  spanId,
  parentSpanId: null,
  name: 'x',
  startMs,
  endMs: startMs + 1,
  thread: 'main',
  attributes: {},
  error: null,
});

describe('the span store', () => {
  it('returns the spans of a trace in start order', () => {
    const store = new SpanStore();
    store.add([span('a', '2', 20), span('b', '9'), span('a', '1', 10)]);
    expect(store.trace('a').map(({ spanId }) => spanId)).toEqual(['1', '2']);
  });

  it('evicts the oldest trace and counts the spans dropped from an oversized one', () => {
    const store = new SpanStore();
    for (let i = 0; i <= LIMITS.traces; i++) store.add([span(`trace ${i}`, '1')]);
    expect(store.trace('trace 0')).toEqual([]);
    expect(store.list()).toHaveLength(LIMITS.traces);
    for (let i = 0; i < LIMITS.spansPerTrace + 5; i++) store.add([span('long', String(i))]);
    expect(store.trace('long')).toHaveLength(LIMITS.spansPerTrace);
    expect(store.dropped).toBe(5);
  });
});

describe('the spans of a thread', () => {
  it('are recorded for every call, with messages sampled for ten runs per second', async () => {
    const { clock, timers, advance } = simulatedTime();
    const spans: SpanRecord[] = [];
    const tracing = startTracing({
      thread: 'main',
      clock,
      timers,
      random: seededRandom(1),
      onSpans: (ended) => spans.push(...ended),
    });
    const tracer = trace.getTracer('skein');
    const begin = () => traceOf(tracer.startSpan('run', { root: true }));
    const runs = Array.from({ length: 12 }, begin);
    expect(runs.filter(({ sampled }) => sampled)).toHaveLength(10);
    for (const run of runs) {
      const call = tracer.startSpan('sandbox call', {}, parentContext(run));
      expect(traceOf(call).sampled).toBe(run.sampled);
      call.end();
    }
    await advance(1_000);
    expect(begin().sampled).toBe(true);
    tracing.stop();
    expect(spans.map(({ traceId }) => traceId)).toEqual(runs.map((run) => run.correlationId));
  });
});

describe('log lines', () => {
  it('stay on one line with control characters escaped, in both formats', () => {
    for (const format of ['plain', 'json'] as const) {
      const lines: string[] = [];
      const sink = { write: (line: string) => void lines.push(line) };
      const log = createLog({
        level: 'info',
        format,
        clock: simulatedTime().clock,
        bindings: { thread: 't1' },
        sink,
      });
      log.warn('a\r\nforged line \u001b[2J', { correlationId: 'c0ffee', note: 'b\nc' });
      log.debug('below the level');
      expect(lines).toHaveLength(1);
      const [line = ''] = lines;
      expect(['\r', '\n', '\u001b'].some((raw) => line.trimEnd().includes(raw))).toBe(false);
      expect(lines[0]).toContain('c0ffee');
    }
  });

  it('escape direction overrides and line separators', () => {
    expect(printable('a\u202eb\u2028c\u009bd')).toBe('a\\u202eb\\u2028c\\u009bd');
  });
});

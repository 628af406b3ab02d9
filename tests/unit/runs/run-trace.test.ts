/** The spans that are derived from a run's event history alone. */
import { describe, expect, it } from 'vitest';
import { type CorrelationId, NO_USAGE, skeinError } from '../../../contracts/index.ts';
import { spansOfRun, traceOfAttempt } from '../../../runs/history/run-trace.ts';

const context = {
  correlationId: 'c'.repeat(32) as CorrelationId,
  spanId: 'a'.repeat(16),
  sampled: true,
};
const started = {
  runId: 'run-1',
  correlationId: context.correlationId,
  node: 'n-1',
  plan: 'p',
  context,
};
const fetch = { step: 'fetch', call: 0 };
const busy = skeinError('THREAD_LOST', { thread: 't1', reason: 'it ended' });
const worked = { skill: 'http_call', thread: 't1', usage: NO_USAGE };

/** Returns the spans for events given as `[atMs, type, body]`. */
const spansOf = (events: readonly (readonly [number, string, object])[], nowMs = 100_000) =>
  spansOfRun(
    events.map(([atMs, type, body]) => ({ atMs, type, body: body as never })),
    nowMs,
  );

/** Formats each span as one line with its parent, its times and its status. */
function lines(spans: ReturnType<typeof spansOfRun>): readonly string[] {
  const names = new Map(spans.map(({ spanId, name }) => [spanId, name]));
  return spans.map(({ parentSpanId, name, startMs, endMs, error, attributes }) => {
    const parent = parentSpanId === null ? '' : `${names.get(parentSpanId)} > `;
    const open = attributes['skein.open'] ? ' open' : '';
    const wait = attributes['skein.wait'] ? ` ${attributes['skein.wait']}` : '';
    return `${parent}${name}${wait} ${startMs}-${endMs}${open}${error === null ? '' : ' failed'}`;
  });
}

const FAILED_ONCE = [
  [0, 'run.started', started],
  [1, 'step.started', { step: 'fetch', calls: 1 }],
  [2, 'attempt.started', { ...fetch, attempt: 1, startWallMs: 2 }],
  [10, 'attempt.failed', { ...fetch, ...worked, attempt: 1, error: busy, retryInMs: 20 }],
  [30, 'attempt.started', { ...fetch, attempt: 2, startWallMs: 30 }],
] as const;

describe('the trace of a run', () => {
  it('has spans for steps, attempts and waits, and marks the open ones', () => {
    expect(lines(spansOf(FAILED_ONCE, 50))).toEqual([
      'run 0-50 open',
      'run > step fetch 1-50 open',
      'step fetch > attempt 1 2-10 failed',
      'step fetch > wait before attempt 2 10-30',
      'step fetch > attempt 2 30-50 open',
    ]);
  });

  it('continues after the loss of its node, and shows the failover gap', () => {
    const spans = spansOf([
      ...FAILED_ONCE,
      [900, 'run.resumed', { node: 'n-2' }],
      [901, 'attempt.failed', { ...fetch, ...worked, attempt: 2, error: busy, retryInMs: 0 }],
      [902, 'attempt.started', { ...fetch, attempt: 3, startWallMs: 902 }],
      [910, 'attempt.succeeded', { ...fetch, ...worked, attempt: 3, output: { value: 1 } }],
      [911, 'step.succeeded', { step: 'fetch', elapsedMs: 9 }],
      [912, 'run.completed', { outcome: { ok: true } }],
    ]);
    expect(lines(spans)).toContain('run > wait for failover: n-1 was unavailable 30-900');
    expect(lines(spans).slice(0, 2)).toEqual(['run 0-912', 'run > step fetch 1-911']);
  });

  it('names what the run waits for', () => {
    const wait = { kind: 'signal', name: 'go', untilMs: null };
    const approval = { approval: 'apr-1', expiresAtMs: 9 };
    const spans = spansOf([
      ...FAILED_ONCE,
      [31, 'step.waiting', { ...fetch, ...approval }],
      [40, 'step.started', { step: 'hear', calls: 1 }],
      [41, 'step.paused', { step: 'hear', call: 0, wait }],
      [42, 'run.parked', { wakeAtMs: null }],
      [80, 'run.resumed', { node: 'n-1' }],
      [81, 'step.resumed', { ...fetch, ...approval }],
    ]);
    expect(lines(spans)).toContain('attempt 2 > wait for approval apr-1 31-81');
    expect(lines(spans)).toContain('step hear > wait for the signal go 41-100000 open');
    expect(lines(spans).filter((line) => line.includes('for failover'))).toEqual([]);
  });

  it('continues as the same run after a manual retry', () => {
    const error = busy;
    const spans = spansOf([
      ...FAILED_ONCE,
      [40, 'attempt.failed', { ...fetch, ...worked, attempt: 2, error, retryInMs: null }],
      [41, 'step.failed', { step: 'fetch', error }],
      [42, 'run.completed', { outcome: { ok: false, error } }],
      [90, 'run.retried', { by: 'grace' }],
      [91, 'run.resumed', { node: 'n-1' }],
      [92, 'attempt.started', { ...fetch, attempt: 3, startWallMs: 92 }],
    ]);
    expect(lines(spans).slice(0, 2)).toEqual([
      'run 0-100000 open',
      'run > step fetch 1-100000 open',
    ]);
    expect(lines(spans)).toContain('run > wait for a retry by grace 42-90');
  });

  it("makes an attempt's span the parent of the work done for it", () => {
    const [, , attempt] = spansOf(FAILED_ONCE);
    expect(traceOfAttempt(context, fetch, 1)?.spanId).toBe(attempt?.spanId);
    expect(traceOfAttempt(undefined, fetch, 1)).toBeUndefined();
  });
});

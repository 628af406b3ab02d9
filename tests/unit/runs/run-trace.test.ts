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

  const step = (id: string, via: string) => ({ step: id, calls: 1, command: { via, target: id } });
  const handling = { signals: ['approve', 'note'] };
  const waitsIn = (events: Parameters<typeof spansOf>[0]) =>
    lines(spansOf([[0, 'run.started', { ...started, isWorkflow: true }], ...events])).filter(
      (line) => line.includes('> wait '),
    );

  it('has one wait for the signals of a workflow, which no working step overlaps', () => {
    const waits = waitsIn([
      [1, 'step.started', step('charge', 'tool')],
      [2, 'workflow.waiting', handling],
      [10, 'step.succeeded', { step: 'charge' }],
      [11, 'workflow.waiting', handling],
      [12, 'run.parked', { wakeAtMs: null }],
      [20, 'run.resumed', { node: 'n-1' }],
      [21, 'run.signalled', { name: 'note', isUpdate: true }],
      [22, 'step.started', step('reply', 'reply')],
      [23, 'workflow.waiting', handling],
      [24, 'step.succeeded', { step: 'reply' }],
      [30, 'run.signalled', { name: 'approve' }],
      [31, 'step.started', step('ship', 'tool')],
      [32, 'workflow.waiting', handling],
      [40, 'step.succeeded', { step: 'ship' }],
      [41, 'run.completed', { outcome: { ok: true } }],
    ]);
    expect(waits).toEqual(['run > wait for the signal approve or note 11-30']);
  });

  const timer = { step: 'sleep', call: 0 };
  const cancelled = skeinError('RUN_CANCELLED', { reason: 'it is not needed' });
  it.each([
    ['step.failed', { ...timer, error: cancelled }, 'for a timeout that was not reached'],
    ['run.completed', { outcome: { ok: true } }, 'for a timeout that was not reached'],
    ['step.resumed', timer, 'until 1970-01-01T00:00:09.000Z'],
  ])('names the time of a timer only if it is reached: %s', (type, body, reason) => {
    const waits = waitsIn([
      [1, 'step.started', step('sleep', 'timer')],
      [2, 'step.paused', { ...timer, wait: { kind: 'time', untilMs: 9_000 } }],
      [50, type, body],
    ]);
    expect(waits).toEqual([`step sleep > wait ${reason} 2-50`]);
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

  it('exports a retry as new spans, and leaves the failed ones as they were', () => {
    const error = busy;
    const failed = [
      ...FAILED_ONCE,
      [40, 'attempt.failed', { ...fetch, ...worked, attempt: 2, error, retryInMs: null }],
      [41, 'step.failed', { step: 'fetch', error }],
      [42, 'run.completed', { outcome: { ok: false, error } }],
    ];
    const retried = [
      ...failed,
      [90, 'run.retried', { by: 'grace' }],
      [92, 'attempt.started', { ...fetch, attempt: 3, startWallMs: 92 }],
      [93, 'attempt.succeeded', { ...fetch, ...worked, attempt: 3 }],
      [94, 'step.succeeded', { step: 'fetch' }],
      [95, 'run.completed', { outcome: { ok: true } }],
    ];
    const [before, after] = [failed, retried].map((history) =>
      spansOfRun(
        history.map(([atMs, type, body]) => ({ atMs, type, body })),
        100,
        true,
      ),
    );
    expect(after).toEqual(expect.arrayContaining(before));
    expect(new Set(after.map(({ spanId }) => spanId)).size).toBe(after.length);
    expect(lines(after)).toEqual(
      expect.arrayContaining([
        'run > run 90-95',
        'run > step fetch 92-94',
        'step fetch > attempt 3 92-93',
      ]),
    );
  });

  it("makes an attempt's span the parent of the work done for it", () => {
    const [, , attempt] = spansOf(FAILED_ONCE);
    expect(traceOfAttempt(context, fetch, 1)?.spanId).toBe(attempt?.spanId);
    expect(traceOfAttempt(undefined, fetch, 1)).toBeUndefined();
  });
});

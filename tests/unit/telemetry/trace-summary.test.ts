/** The summary of a trace and the breakdown of its duration. */
import { describe, expect, it } from 'vitest';
import {
  criticalPath,
  firstFailure,
  type SpanRecord,
  type SummaryRow,
  summarizeTrace,
  timeBreakdown,
  withGaps,
} from '../../../telemetry/index.ts';

/** The path `a/b` creates span b under span a. */
function span(
  path: string,
  [startMs, endMs]: readonly [number, number],
  more: Partial<SpanRecord> = {},
): SpanRecord {
  const parts = path.split('/');
  return {
    traceId: 'c',
    spanId: path,
    name: parts.at(-1) ?? '',
    startMs,
    endMs,
    thread: 'main',
    parentSpanId: parts.length === 1 ? null : parts.slice(0, -1).join('/'),
    attributes: {},
    error: null,
    ...more,
  };
}
const attempt = (at: number, call = 0) => ({
  thread: 't1',
  attributes: { 'skein.attempt': at, 'skein.call': call },
});
const step = (calls = 1) => ({ attributes: { 'skein.calls': calls, 'skein.skill': 'http_call' } });

const RUN = [
  span('run', [0, 100]),
  span('run/ask start', [0, 100]),
  span('run/step get', [0, 90], step()),
  span('run/step get/attempt 1', [0, 90], attempt(1)),
  // This span ends long before its children.
  span('run/step get/attempt 1/turn pool', [1, 2]),
  span('run/step get/attempt 1/turn pool/wait', [1, 41], {
    attributes: { 'skein.wait': 'for a free slot' },
  }),
  span('run/step get/attempt 1/turn pool/sandbox call http_call', [41, 89]),
  span('run/step get/attempt 1/turn pool/sandbox call http_call/host call http.request', [49, 89], {
    attributes: { 'skein.detail': 'http://x/orders' },
  }),
];

const shown = (works: readonly SummaryRow[], indent = ''): readonly string[] =>
  works.flatMap(({ label, thread, error, parts }) => [
    `${indent}${label}${thread ? ` on ${thread}` : ''}${error ? `: ${error}` : ''}`,
    ...shown(parts, `${indent}  `),
  ]);

it('explains why a call has no child spans: unfinished, lost or dropped', () => {
  const open = { ...attempt(1), attributes: { 'skein.attempt': 1, 'skein.open': true } };
  const spansOf = (more: object) => [
    span('run', [0, 100]),
    span('run/step get', [0, 100], step()),
    span('run/step get/attempt 1', [0, 100], more),
  ];
  expect(timeBreakdown(spansOf(open))).toEqual([
    { what: 'in a call that has not finished, in step get', ms: 100 },
  ]);
  expect(timeBreakdown(spansOf(attempt(1)))).toEqual([
    { what: 'in a call whose spans were lost with its node, in step get', ms: 100 },
  ]);
  const others = Array.from({ length: 5_000 }, (_, at) => span(`run/${at}`, [0, 0]));
  expect(timeBreakdown([...spansOf(attempt(1)), ...others])).toEqual([
    { what: 'in calls whose spans exceeded the trace’s size limit, in step get', ms: 100 },
  ]);
});

describe('the summary of a trace', () => {
  it('shows steps, waits and host calls, but no actor messages', () => {
    expect(shown(summarizeTrace(RUN))).toEqual([
      'get (http_call) on t1',
      '  waited for a free slot',
      '  http://x/orders',
    ]);
  });

  it('shows each of several attempts, and each error only once', () => {
    const error = 'answered with status 503';
    const works = summarizeTrace([
      span('run', [0, 100], { error }),
      span('run/step get', [0, 90], { ...step(), error }),
      span('run/step get/attempt 1', [0, 40], { ...attempt(1), error }),
      span('run/step get/attempt 2', [50, 90], { ...attempt(2), error }),
    ]);
    expect(shown(works)).toEqual([
      'get (http_call)',
      `  attempt 1 on t1: ${error}`,
      `  attempt 2 on t1: ${error}`,
    ]);
  });

  it('keeps the failed and the longest of many calls', () => {
    const calls = Array.from({ length: 50 }, (_, at) =>
      span(`run/step get/${at}`, [at, at + (at === 30 ? 40 : 1)], {
        ...attempt(1, at),
        name: 'attempt 1',
        error: at === 20 ? 'gone' : null,
      }),
    );
    const [get] = summarizeTrace([
      span('run', [0, 100]),
      span('run/step get', [0, 90], step(50)),
      ...calls,
    ]);
    const labels = get?.parts.map(({ label }) => label) ?? [];
    expect(labels).toContain('call 20, attempt 1');
    expect(labels).toContain('call 30, attempt 1');
    expect(labels.at(-1)).toBe('and 45 more');
    expect(labels).toHaveLength(6);
  });
});

describe('a trace with spans that were lost with a node', () => {
  const lost = span('run/step get/attempt 1/gone/wait', [50, 60]);

  it('stays one tree, with a placeholder for the gap', () => {
    const whole = withGaps([...RUN, lost]);
    const known = new Set(whole.map(({ spanId }) => spanId));
    expect(whole.every(({ parentSpanId: id }) => id === null || known.has(id))).toBe(true);
    expect(shown(summarizeTrace(whole)).at(-1)).toBe(
      '  further spans still in progress, or lost with their node',
    );
    expect(withGaps(RUN)).toEqual(RUN);
  });

  it('does not report spans as lost while the run is active', () => {
    const [run, ...rest] = RUN;
    const open = { ...(run as SpanRecord), attributes: { 'skein.open': true } };
    expect(shown(summarizeTrace(withGaps([open, ...rest, lost]))).join()).not.toContain('lost');
  });
});

it('summarizes a trace with a very long chain of messages', () => {
  const chain = Array.from({ length: 5_000 }, (_, at) => {
    const parentSpanId = at === 0 ? 'run' : String(at - 1);
    return { ...span('turn', [at / 100, at / 100 + 1]), spanId: String(at), parentSpanId };
  });
  expect(shown(summarizeTrace([...RUN, ...chain]))).toHaveLength(3);
  expect(timeBreakdown([...RUN, ...chain])[0]?.ms).toBe(40);
});

it('says when overhead was outside the steps', () => {
  expect(criticalPath([span('run', [0, 10])]).map(({ what }) => what)).toEqual([
    'Skein overhead, outside the steps',
  ]);
});

it('does not count the gap between a message and a much later child as overhead', () => {
  const call = 'run/step get/attempt 1/turn pool/sandbox call http_call';
  const later = [
    span(`${call}/turn reach`, [50, 51]),
    span(`${call}/turn reach/turn over`, [88, 89]),
  ];
  expect(timeBreakdown([...RUN, ...later])).toEqual(
    expect.arrayContaining([
      { what: 'waiting for a free slot, in step get', ms: 40 },
      { what: 'calling http://x/orders, in step get', ms: 40 },
    ]),
  );
});

describe('the critical path of a run', () => {
  it('follows a step’s dependency, not a parallel step that ended slightly later', () => {
    const names = ['prices', 'nap', 'taxes', 'ship'] as const;
    const times = [
      [0, 42],
      [42, 52],
      [0, 27],
      [27, 42.5],
    ] as const;
    const steps = names.map((name, at) => span(`run/step ${name}`, times[at] ?? [0, 0], step()));
    const path = criticalPath([span('run', [0, 52]), ...steps]);
    expect(path.map(({ what, startMs }) => [what.split(' ').at(-1), startMs])).toEqual([
      ['prices', 0],
      ['nap', 42],
    ]);
  });

  it('ignores a finished step, even if its messages triggered later work', () => {
    const bill = 'run/step bill/attempt 1/turn pool';
    const others = [
      span('run/step bill', [0, 30], step()),
      span('run/step bill/attempt 1', [0, 30], attempt(1)),
      span(bill, [1, 2]),
      span(`${bill}/ask room`, [2, 100]),
    ];
    expect(timeBreakdown([...RUN, ...others])).toEqual(timeBreakdown(RUN));
  });

  it('adds up to the duration of the run', () => {
    const times = timeBreakdown(RUN);
    expect(times.slice(0, 2)).toEqual([
      { what: 'waiting for a free slot, in step get', ms: 40 },
      { what: 'calling http://x/orders, in step get', ms: 40 },
    ]);
    expect(times.reduce((sum, { ms }) => sum + ms, 0)).toBe(100);
  });

  it('identifies the first failure', () => {
    const late = span('run/late', [0, 50], { name: 'attempt 2', error: 'b' });
    const first = span('run/first', [0, 20], { name: 'attempt 1', error: 'a' });
    expect(firstFailure([span('run', [0, 50], { error: 'b' }), late, first])).toBe(first);
    expect(firstFailure(RUN)).toBeUndefined();
  });

  it('ignores a failure that a retry recovered from, if the run failed for another reason', () => {
    const tried = (at: number, error: string | null, call: number) =>
      span(`run/step get/attempt ${at}`, [at, at + 1], { ...attempt(at, call), error });
    const [recovered, succeeded, last] = [tried(1, 'a', 0), tried(2, null, 0), tried(3, 'b', 1)];
    expect(firstFailure([span('run', [0, 50], { error: 'b' }), recovered, succeeded, last])).toBe(
      last,
    );
    expect(firstFailure([span('run', [0, 50]), recovered, succeeded])).toBe(recovered);
  });
});

it('summarizes a run with more steps than a function can take arguments', () => {
  const steps = Array.from({ length: 150_000 }, (_, at) => span(`run/step ${at}`, [1, 2]));
  const rows = summarizeTrace([span('run', [0, 3]), ...steps]);
  expect(rows.at(-1)).toMatchObject({ label: 'and 149995 more', startMs: 1, endMs: 2 });
});

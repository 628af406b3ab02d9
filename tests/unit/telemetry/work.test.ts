/** What a person is shown of a trace, and where its time went. */
import { describe, expect, it } from 'vitest';
import {
  criticalPath,
  firstFailure,
  type SpanRecord,
  timeIn,
  type Work,
  withGaps,
  workIn,
} from '../../../telemetry/index.ts';

/** `a/b`: span b under span a. */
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
  // It is over long before what it has asked for.
  span('run/step get/attempt 1/turn pool', [1, 2]),
  span('run/step get/attempt 1/turn pool/wait', [1, 41], {
    attributes: { 'skein.wait': 'for a free slot' },
  }),
  span('run/step get/attempt 1/turn pool/sandbox call http_call', [41, 89]),
  span('run/step get/attempt 1/turn pool/sandbox call http_call/host call http.request', [49, 89], {
    attributes: { 'skein.detail': 'http://x/orders' },
  }),
];

const shown = (works: readonly Work[], indent = ''): readonly string[] =>
  works.flatMap(({ label, thread, error, parts }) => [
    `${indent}${label}${thread ? ` on ${thread}` : ''}${error ? `: ${error}` : ''}`,
    ...shown(parts, `${indent}  `),
  ]);

it('says of a call without details that it is under way, or that they are lost', () => {
  const open = { ...attempt(1), attributes: { 'skein.attempt': 1, 'skein.open': true } };
  const spansOf = (more: object) => [
    span('run', [0, 100]),
    span('run/step get', [0, 100], step()),
    span('run/step get/attempt 1', [0, 100], more),
  ];
  expect(timeIn(spansOf(open))).toEqual([
    { what: 'in a call that is not over yet, in step get', ms: 100 },
  ]);
  expect(timeIn(spansOf(attempt(1)))).toEqual([
    { what: 'in a call whose details are lost with its node, in step get', ms: 100 },
  ]);
  const others = Array.from({ length: 5_000 }, (_, at) => span(`run/${at}`, [0, 0]));
  expect(timeIn([...spansOf(attempt(1)), ...others])).toEqual([
    { what: 'in calls for whose details the trace has no room, in step get', ms: 100 },
  ]);
});

describe('the work in a trace', () => {
  it('is steps, what they waited for and whom they called, without the messages in between', () => {
    expect(shown(workIn(RUN))).toEqual([
      'get (http_call) on t1',
      '  waited for a free slot',
      '  http://x/orders',
    ]);
  });

  it('has each attempt where there were several, and each error once', () => {
    const error = 'answered with status 503';
    const works = workIn([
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

  it('keeps of many calls those that failed and the longest', () => {
    const calls = Array.from({ length: 50 }, (_, at) =>
      span(`run/step get/${at}`, [at, at + (at === 30 ? 40 : 1)], {
        ...attempt(1, at),
        name: 'attempt 1',
        error: at === 20 ? 'gone' : null,
      }),
    );
    const [get] = workIn([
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

describe('a trace of which a node has taken some along', () => {
  const lost = span('run/step get/attempt 1/gone/wait', [50, 60]);

  it('is whole, and names the gap where it was', () => {
    const whole = withGaps([...RUN, lost]);
    const known = new Set(whole.map(({ spanId }) => spanId));
    expect(whole.every(({ parentSpanId: id }) => id === null || known.has(id))).toBe(true);
    expect(shown(workIn(whole)).at(-1)).toBe('  and more, under way or lost with its node');
    expect(withGaps(RUN)).toEqual(RUN);
  });

  it('is not said to be lost as long as the run goes on', () => {
    const [run, ...rest] = RUN;
    const open = { ...(run as SpanRecord), attributes: { 'skein.open': true } };
    expect(shown(workIn(withGaps([open, ...rest, lost]))).join()).not.toContain('lost');
  });
});

it('is found under however long a chain of messages', () => {
  const chain = Array.from({ length: 5_000 }, (_, at) => {
    const parentSpanId = at === 0 ? 'run' : String(at - 1);
    return { ...span('turn', [at / 100, at / 100 + 1]), spanId: String(at), parentSpanId };
  });
  expect(shown(workIn([...RUN, ...chain]))).toHaveLength(3);
  expect(timeIn([...RUN, ...chain])[0]?.ms).toBe(40);
});

it('does not take the time between a message and what followed much later for work of Skein', () => {
  const call = 'run/step get/attempt 1/turn pool/sandbox call http_call';
  const later = [
    span(`${call}/turn reach`, [50, 51]),
    span(`${call}/turn reach/turn over`, [88, 89]),
  ];
  expect(timeIn([...RUN, ...later])).toEqual(
    expect.arrayContaining([
      { what: 'waiting for a free slot, in step get', ms: 40 },
      { what: 'calling http://x/orders, in step get', ms: 40 },
    ]),
  );
});

describe('where the time of a run went', () => {
  it('goes by what a step needed, not by what ended beside it a moment later', () => {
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

  it('is not taken for that of a step which was over, whatever its messages set off', () => {
    const bill = 'run/step bill/attempt 1/turn pool';
    const others = [
      span('run/step bill', [0, 30], step()),
      span('run/step bill/attempt 1', [0, 30], attempt(1)),
      span(bill, [1, 2]),
      span(`${bill}/ask room`, [2, 100]),
    ];
    expect(timeIn([...RUN, ...others])).toEqual(timeIn(RUN));
  });

  it('adds up to the whole', () => {
    const times = timeIn(RUN);
    expect(times.slice(0, 2)).toEqual([
      { what: 'waiting for a free slot, in step get', ms: 40 },
      { what: 'calling http://x/orders, in step get', ms: 40 },
    ]);
    expect(times.reduce((sum, { ms }) => sum + ms, 0)).toBe(100);
  });

  it('names what failed first', () => {
    const late = span('run/late', [0, 50], { name: 'attempt 2', error: 'b' });
    const first = span('run/first', [0, 20], { name: 'attempt 1', error: 'a' });
    expect(firstFailure([span('run', [0, 50], { error: 'b' }), late, first])).toBe(first);
    expect(firstFailure(RUN)).toBeUndefined();
  });

  it('is none that was mended, when the run failed of another', () => {
    const tried = (at: number, error: string | null, call: number) =>
      span(`run/step get/attempt ${at}`, [at, at + 1], { ...attempt(at, call), error });
    const [mended, well, last] = [tried(1, 'a', 0), tried(2, null, 0), tried(3, 'b', 1)];
    expect(firstFailure([span('run', [0, 50], { error: 'b' }), mended, well, last])).toBe(last);
    expect(firstFailure([span('run', [0, 50]), mended, well])).toBe(mended);
  });
});

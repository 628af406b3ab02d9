/** Tests the checker, the figures and the fault schedule of `npm run drill -- durability`. */
import { describe, expect, it } from 'vitest';
import { check } from '../../drills/durability/checker.ts';
import { FAULT_KINDS, PROCESS_FAULTS, scheduleFaults } from '../../drills/durability/faults.ts';
import type { Answer, Entry, FinalRead, RunView } from '../../drills/durability/history.ts';
import { summarise } from '../../drills/durability/summary.ts';

const ok = <T>(value: T): Answer<T> => ({ kind: 'ok', value });
const refused = (status: number, code: string, retryable: boolean): Answer<never> => ({
  kind: 'refused',
  status,
  code,
  retryable,
});
const NOT_FOUND = refused(404, 'RUN_NOT_FOUND', false);
const UNAVAILABLE = refused(503, 'CLUSTER_UNAVAILABLE', true);
const TIMED_OUT: Answer<never> = { kind: 'unanswered', why: 'TimeoutError' };

const RUNNING: RunView = { id: 'run-1', state: 'running', code: null };
const SUCCEEDED: RunView = { ...RUNNING, state: 'succeeded', output: { a: 'p1', b: 'p2' } };
const FAILED: RunView = { ...RUNNING, state: 'failed', code: 'EFFECT_UNKNOWN' };
const DETAILS = { calls: ok(3), plan: ok(3), receipt: ok(1), trace: ok(9) };

const key = 'k';
const ORDER: Entry = { type: 'order', atMs: 0, key, steps: ['a', 'b'], sleepMs: 500 };
const sent = (answer: Answer<RunView>, atMs = 10): Entry => ({
  type: 'submission',
  atMs,
  key,
  node: 'n1',
  answer,
});
const paid = (step: string, id: string, atMs = 20): Entry => ({
  type: 'payment',
  atMs,
  key,
  step,
  id,
});
const read = (node: string, run: Answer<RunView>, details: FinalRead['details'] = {}): Entry => ({
  type: 'read',
  key,
  node,
  run,
  details: { ...DETAILS, ...details },
});
const readEverywhere = (run: Answer<RunView>): Entry[] => [read('n1', run), read('n2', run)];

const STARTED = [ORDER, sent(ok(RUNNING))];
const PAID = [...STARTED, paid('a', 'p1'), paid('b', 'p2')];
const GOOD = [...PAID, ...readEverywhere(ok(SUCCEEDED))];
const OTHER_KEY = GOOD.map((entry) => ({ ...entry, key: 'other' }));
const NODES = ['n1', 'n2'];

/** Each history is checked beside a correct one of another key, which must not affect it. */
const rulesBrokenBy = (history: readonly Entry[]): readonly string[] =>
  check([...OTHER_KEY, ...history], NODES).map(({ rule, key: of }) => `${of}: ${rule}`);

describe('the checker', () => {
  it.each<[string, Entry[]]>([
    ['a run that paid each step once', GOOD],
    ['duplicates that get the same run', [...GOOD, sent(ok(RUNNING)), sent(ok(SUCCEEDED))]],
    ['retryable refusals and timeouts', [...GOOD, sent(UNAVAILABLE), sent(TIMED_OUT)]],
    ['a failed run that paid', [...STARTED, paid('a', 'p1'), ...readEverywhere(ok(FAILED))]],
    ['a failed run that did not pay', [...STARTED, ...readEverywhere(ok(FAILED))]],
  ])('accepts %s', (_, history) => {
    expect(rulesBrokenBy(history)).toEqual([]);
  });

  it.each<[string, string, Entry[]]>([
    ['run-lost', 'no node has the run', [...PAID, ...readEverywhere(NOT_FOUND)]],
    ['run-unreadable', 'one node lacks the run', [...GOOD, read('n2', NOT_FOUND)]],
    ['run-unreadable', 'one node stays unavailable', [...GOOD, read('n2', UNAVAILABLE)]],
    ['run-unreadable', 'one node was not asked', [...PAID, read('n1', ok(SUCCEEDED))]],
    ['run-unfinished', 'the run is still running', [...GOOD, read('n2', ok(RUNNING))]],
    ['two-run-ids', 'a key has two runs', [...GOOD, sent(ok({ ...RUNNING, id: 'run-2' }))]],
    ['two-outcomes', 'the state changes', [...GOOD, sent(ok(FAILED))]],
    [
      'two-outcomes',
      'the output changes',
      [
        ...PAID,
        sent(ok(SUCCEEDED)),
        sent(ok({ ...SUCCEEDED, output: undefined })),
        ...readEverywhere(ok(SUCCEEDED)),
      ],
    ],
    [
      'failure-unexpected',
      'a run is cancelled',
      [...STARTED, ...readEverywhere(ok({ ...FAILED, code: 'RUN_CANCELLED' }))],
    ],
    ['effect-repeated', 'a step pays twice', [...GOOD, paid('b', 'p3')]],
    [
      'effect-repeated',
      'a failed run pays twice',
      [...PAID, paid('a', 'p3'), ...readEverywhere(ok(FAILED))],
    ],
    [
      'effect-missing',
      'a succeeded run skips a payment',
      [...STARTED, paid('a', 'p1'), ...readEverywhere(ok(SUCCEEDED))],
    ],
    ['effect-unordered', 'an unknown step pays', [...GOOD, paid('c', 'p3')]],
    ['effect-unordered', 'an unknown key pays', [paid('a', 'p1')]],
    [
      'output-wrong',
      'the output names another payment',
      [...STARTED, paid('a', 'p1'), paid('b', 'p7'), ...readEverywhere(ok(SUCCEEDED))],
    ],
    [
      'refusal-not-retryable',
      'a refusal is final',
      [...GOOD, sent(refused(409, 'RUN_CONFLICT', false))],
    ],
    ['never-acknowledged', 'a key is never accepted', [ORDER, sent(UNAVAILABLE)]],
  ])('reports %s if %s', (rule, _, history) => {
    expect(rulesBrokenBy(history)).toEqual([`k: ${rule}`]);
  });

  it.each(Object.keys(DETAILS))('reports a run whose /%s is missing or empty', (detail) => {
    for (const answer of [NOT_FOUND, ok(0), undefined])
      expect(rulesBrokenBy([...GOOD, read('n2', ok(SUCCEEDED), { [detail]: answer })])).toEqual([
        'k: detail-missing',
      ]);
  });

  it('reports a repeated effect of a key that was never acknowledged', () => {
    const history = [ORDER, sent(TIMED_OUT), paid('a', 'p1'), paid('a', 'p2')];
    expect(rulesBrokenBy(history)).toContain('k: effect-repeated');
  });

  it('rejects a history in which no run succeeded', () => {
    for (const history of [[], [...STARTED, ...readEverywhere(ok(FAILED))]])
      expect(check(history, NODES)).toMatchObject([{ rule: 'nothing-succeeded' }]);
  });
});

it('the summary counts errors and violated keys, and attributes stalls to faults', () => {
  const fault = (kind: string, atMs: number): Entry => ({
    type: 'fault',
    atMs,
    kind,
    target: 'n1',
  });
  const history = [
    ...[ORDER, fault('kill', 100), sent(UNAVAILABLE, 200), sent(ok(RUNNING), 1_000)],
    ...[paid('a', 'p1', 1_050), fault('pause', 1_100), paid('b', 'p2', 8_550)],
    ...[fault('wipe', 9_000), paid('a', 'p3', 9_500), paid('b', 'p4', 9_900)],
    ...readEverywhere(ok(SUCCEEDED)),
  ];
  expect(summarise(history, check(history, NODES))).toEqual({
    keys: 1,
    requests: 2,
    acknowledgedKeys: 1,
    payments: 4,
    outcomes: { succeeded: 1 },
    errors: { '503 CLUSTER_UNAVAILABLE': 1 },
    violations: { 'effect-repeated': 1 },
    stalls: [
      { kind: 'kill', target: 'n1', atMs: 100, acknowledgementMs: 900, progressMs: 50 },
      { kind: 'pause', target: 'n1', atMs: 1_100, acknowledgementMs: 0, progressMs: 7_000 },
      { kind: 'wipe', target: 'n1', atMs: 9_000, acknowledgementMs: 0, progressMs: 0 },
    ],
  });
});

it('a fault schedule follows from its seed, and a short one has each kind once', () => {
  const long = scheduleFaults('1', 600_000, FAULT_KINDS);
  expect(long).toHaveLength(26);
  expect(scheduleFaults('1', 600_000, PROCESS_FAULTS)).toHaveLength(40);
  expect(long).toEqual(scheduleFaults('1', 600_000, FAULT_KINDS));
  expect(long).not.toEqual(scheduleFaults('2', 600_000, FAULT_KINDS));
  const kinds = scheduleFaults('1', 20_000, FAULT_KINDS).map(({ kind }) => kind);
  expect(kinds.toSorted()).toEqual(FAULT_KINDS.toSorted());
});

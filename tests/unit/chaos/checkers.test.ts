/** Each checker is given valid and invalid histories, to prove that it can fail. */
import { describe, expect, it } from 'vitest';
import { askChecker } from '../../../chaos/checkers/asks.ts';
import type { Checker, Report } from '../../../chaos/checkers/checker.ts';
import { journalChecker } from '../../../chaos/checkers/journal.ts';
import { noLossChecker } from '../../../chaos/checkers/no-loss.ts';
import { orderChecker } from '../../../chaos/checkers/order.ts';
import { restartChecker } from '../../../chaos/checkers/restarts.ts';
import { runChecker } from '../../../chaos/checkers/runs.ts';
import { watchChecker } from '../../../chaos/checkers/watch.ts';
import type { Fact } from '../../../chaos/facts/fact.ts';

type At = readonly [atMs: number, fact: Fact];

function verdicts(make: (report: Report) => Checker, history: readonly At[]): readonly string[] {
  const violations: string[] = [];
  const checker = make((_invariant, what) => violations.push(what));
  for (const [atMs, fact] of history) checker.observe(fact, atMs);
  checker.finish(1_000_000);
  return violations;
}

const sent = (id: number): Fact => ({ kind: 'sent', stream: 's', id, isAccepted: true });
const received = (id: number): Fact => ({ kind: 'received', stream: 's', id });
const LOSS: Fact = { kind: 'loss', what: 'a crash' };
const asked = (isLocal = false): Fact => ({ kind: 'asked', ask: 'a', timeoutMs: 100, isLocal });
const ASK_OF_N2 = 'skein://n-2/t1/root/hub#1/1 ask 1 of skein://n-1/main/root/hub';
const RAN: Fact = { kind: 'ran', ask: 'a' };
const settled = (result: 'answered' | 'not-delivered' | 'unknown', isRight = true): Fact => ({
  kind: 'settled',
  ask: 'a',
  result,
  code: undefined,
  isRight,
});
const WATCHED: Fact = { kind: 'watched', watch: 'w', actor: 'x' };
const NOTIFIED: Fact = { kind: 'terminated', watch: 'w' };
const ENDED: Fact = { kind: 'ended', actor: 'x' };

const BEGAN: Fact = { kind: 'run began', run: 'n-1#1 run 1' };
const runEnded = (code: string | undefined, isRight = true): Fact => ({
  kind: 'run ended',
  run: 'n-1#1 run 1',
  runId: 'r',
  code,
  isRight,
});
const LOGGED: Fact = {
  kind: 'run logged',
  node: 'n-1',
  runId: 'r',
  after: 0,
  types: ['run.started', 'run.completed'],
  client: undefined,
};
const EFFECT: Fact = { kind: 'effect', key: 'n-1#1 run 1' };

const journaled = (sequence: number, digest = 'd'): Fact => ({
  kind: 'journaled',
  node: 'n-1#1',
  sequence,
  stream: 'run/r',
  code: undefined,
  type: sequence === 1 ? 'run.started' : 'run.completed',
  streamSequence: sequence,
  digest,
});
const found = (sequence: number, streamSequence = sequence, digest = 'd'): Fact => ({
  kind: 'journal found',
  node: 'n-1#2',
  sequence,
  stream: 'run/r',
  streamSequence,
  type: sequence === 1 ? 'run.started' : 'step.started',
  digest,
});
const opened = (damagedAt?: number): Fact => ({ kind: 'journal opened', node: 'n-1#2', damagedAt });
const READING: Fact = { kind: 'journal reading', node: 'n-1#2' };
const READ: Fact = { kind: 'journal read', node: 'n-1#2' };
const DAMAGE: Fact = { kind: 'disk damage', node: 'n-1', what: 'event 2 is changed' };

const group = (scope: string): Fact => ({ kind: 'group began', group: 'g', scope, children: 2 });
const started = (place: number): Fact => ({ kind: 'child started', group: 'g', place });
const failed = (place: number): Fact => ({ kind: 'child failed', group: 'g', place });
const GAVE_UP: Fact = { kind: 'group gave up', group: 'g' };

const CASES: readonly (readonly [
  string,
  (report: Report) => Checker,
  readonly At[],
  string | undefined,
])[] = [
  [
    'a run that finished',
    runChecker,
    [
      [1, BEGAN],
      [2, LOGGED],
      [2, runEnded(undefined)],
    ],
    undefined,
  ],
  ['a run that never finished', runChecker, [[1, BEGAN]], 'never finished'],
  [
    'a run whose node ended',
    runChecker,
    [
      [1, BEGAN],
      [2, { kind: 'node ended', node: 'n-1#1' }],
    ],
    undefined,
  ],
  [
    'a run that finished twice',
    runChecker,
    [
      [1, BEGAN],
      [1, LOGGED],
      [2, runEnded(undefined)],
      [3, runEnded(undefined)],
    ],
    'finished twice',
  ],
  [
    'a run with a wrong value',
    runChecker,
    [
      [1, BEGAN],
      [2, runEnded(undefined, false)],
    ],
    'wrong value',
  ],
  [
    'a run with an internal error',
    runChecker,
    [
      [1, BEGAN],
      [2, runEnded('INTERNAL', false)],
    ],
    'with an internal error',
  ],
  [
    'a duplicated effect',
    runChecker,
    [
      [1, EFFECT],
      [2, EFFECT],
    ],
    'took effect 2 times',
  ],
  [
    'a journal that kept everything',
    journalChecker,
    [
      [1, journaled(1)],
      [2, journaled(2)],
      [3, opened()],
      [3, READING],
      [3, found(1)],
      [3, found(2)],
      [3, READ],
    ],
    undefined,
  ],
  [
    'a missing confirmed event',
    journalChecker,
    [
      [1, journaled(1)],
      [2, journaled(2)],
      [3, opened()],
      [3, READING],
      [3, found(1)],
      [3, READ],
    ],
    'event 2 was confirmed but is missing',
  ],
  [
    'a stream that was deleted',
    journalChecker,
    [
      [1, journaled(1)],
      [2, { kind: 'journal forgetting', node: 'n-1#1', stream: 'run/r' }],
      [3, READING],
      [3, READ],
    ],
    undefined,
  ],
  [
    'a missing event after another stream was deleted',
    journalChecker,
    [
      [1, journaled(1)],
      [2, { kind: 'journal forgetting', node: 'n-1#1', stream: 'run/s' }],
      [3, READING],
      [3, READ],
    ],
    'event 1 was confirmed but is missing',
  ],
  [
    'a changed confirmed event',
    journalChecker,
    [
      [1, journaled(1)],
      [3, opened()],
      [3, READING],
      [3, found(1, 1, 'e')],
      [3, READ],
    ],
    'has changed',
  ],
  [
    'a stream with a gap',
    journalChecker,
    [
      [3, opened()],
      [3, READING],
      [3, found(1)],
      [3, found(2, 3)],
      [3, READ],
    ],
    'event 3 follows 1',
  ],
  [
    'reported damage after a disk fault',
    journalChecker,
    [
      [1, journaled(1)],
      [1, journaled(2)],
      [2, DAMAGE],
      [3, opened(2)],
      [3, READING],
      [3, found(1)],
      [3, READ],
    ],
    undefined,
  ],
  [
    'damage without a disk fault',
    journalChecker,
    [
      [1, journaled(1)],
      [3, opened(1)],
      [3, READING],
      [3, READ],
    ],
    'without a disk fault',
  ],
  [
    'a one-for-all restart',
    restartChecker,
    [
      [1, group('one-for-all')],
      [1, started(0)],
      [1, started(1)],
      [2, failed(0)],
      [2, started(0)],
      [2, started(1)],
    ],
    undefined,
  ],
  [
    'a restart of an unaffected child',
    restartChecker,
    [
      [1, group('one-for-one')],
      [1, started(0)],
      [1, started(1)],
      [2, failed(0)],
      [2, started(0)],
      [2, started(1)],
    ],
    'without a reason',
  ],
  [
    'a supervisor that gives up too early',
    restartChecker,
    [
      [1, group('one-for-one')],
      [1, started(0)],
      [1, started(1)],
      [2, failed(0)],
      [2, started(0)],
      [3, failed(0)],
      [3, started(0)],
      [4, failed(0)],
      [4, started(0)],
      [4, GAVE_UP],
    ],
    'gave up after 3 failures',
  ],
  [
    'a child that is not restarted',
    restartChecker,
    [
      [1, group('one-for-all')],
      [1, started(0)],
      [1, started(1)],
      [2, failed(0)],
      [2, started(0)],
    ],
    'did not restart 1',
  ],
  [
    'a supervisor that does not give up',
    restartChecker,
    [
      [1, group('one-for-one')],
      [1, started(0)],
      [1, started(1)],
      [2, failed(0)],
      [2, started(0)],
      [3, failed(0)],
      [3, started(0)],
      [4, failed(0)],
      [4, started(0)],
      [5, failed(0)],
    ],
    'did not give up',
  ],
  [
    'messages in order, with a gap',
    orderChecker,
    [
      [1, received(0)],
      [2, received(2)],
    ],
    undefined,
  ],
  [
    'a duplicated message',
    orderChecker,
    [
      [1, received(1)],
      [2, received(1)],
    ],
    '1 arrived after 1',
  ],
  [
    'a reordered message',
    orderChecker,
    [
      [1, received(2)],
      [2, received(1)],
    ],
    '1 arrived after 2',
  ],
  [
    'complete delivery',
    noLossChecker,
    [
      [1, sent(0)],
      [2, received(0)],
    ],
    undefined,
  ],
  [
    'a lost message',
    noLossChecker,
    [
      [1, sent(0)],
      [1, sent(1)],
      [2, received(1)],
    ],
    '1 messages never arrived',
  ],
  [
    'a message that became a dead letter',
    noLossChecker,
    [
      [1, sent(0)],
      [2, { kind: 'dead letter', type: 'item' }],
    ],
    undefined,
  ],
  [
    'an extra dead letter',
    noLossChecker,
    [[1, { kind: 'dead letter', type: 'note' }]],
    'there are 1 dead letters',
  ],
  [
    'a message lost after a crash',
    noLossChecker,
    [
      [1, sent(0)],
      [2, LOSS],
    ],
    undefined,
  ],
  [
    'an ask that was answered',
    askChecker,
    [
      [1, asked()],
      [2, RAN],
      [3, settled('answered')],
    ],
    undefined,
  ],
  [
    'an ask that was handled twice',
    askChecker,
    [
      [1, asked()],
      [2, RAN],
      [3, RAN],
    ],
    'was handled 2 times',
  ],
  [
    'an undelivered ask that was handled',
    askChecker,
    [
      [1, asked()],
      [2, settled('not-delivered')],
      [3, RAN],
    ],
    'reported as not delivered',
  ],
  [
    'an answered ask that was never handled',
    askChecker,
    [
      [1, asked()],
      [2, settled('answered')],
    ],
    'never handled',
  ],
  [
    'an ask with a wrong reply',
    askChecker,
    [
      [1, asked()],
      [2, RAN],
      [3, settled('answered', false)],
    ],
    'a wrong value',
  ],
  [
    'an ask that settled twice',
    askChecker,
    [
      [1, asked()],
      [2, settled('unknown')],
      [3, settled('unknown')],
    ],
    'settled twice',
  ],
  [
    'an ask that settled far too late',
    askChecker,
    [
      [1, asked()],
      [60_000, settled('unknown')],
    ],
    'after its deadline',
  ],
  ...(
    [
      ['when its hung node resumed', 'n-2', 60_400, undefined],
      ['long after its hung node resumed', 'n-2', 63_000, 'after its deadline'],
      ['when another node resumed', 'n-1', 60_400, 'after its deadline'],
    ] as const
  ).map(([when, node, atMs, violation]) => [
    `an ask that settled ${when}`,
    askChecker,
    [
      [1, { ...asked(), ask: ASK_OF_N2 }],
      [60_000, { kind: 'hung', node }],
      [atMs, { ...settled('unknown'), ask: ASK_OF_N2 }],
    ],
    violation,
  ]),
  [
    'a remote ask handled after its deadline',
    askChecker,
    [
      [1, asked()],
      [2_000, RAN],
    ],
    'after its deadline',
  ],
  [
    'an ask that was in transit at its deadline',
    askChecker,
    [
      [1, asked()],
      [90, { kind: 'transit', ms: 250 }],
      [300, RAN],
    ],
    undefined,
  ],
  [
    'a local ask handled after its deadline',
    askChecker,
    [
      [1, asked(true)],
      [2_000, RAN],
    ],
    'after its deadline',
  ],
  ['a handled ask that was never sent', askChecker, [[1, RAN]], 'never sent'],
  [
    'a watcher that is notified',
    watchChecker,
    [
      [1, WATCHED],
      [2, ENDED],
      [3, NOTIFIED],
    ],
    undefined,
  ],
  [
    'a watcher that is notified twice',
    watchChecker,
    [
      [1, WATCHED],
      [2, NOTIFIED],
      [3, NOTIFIED],
    ],
    'notified twice',
  ],
  [
    'a watcher that is never notified',
    watchChecker,
    [
      [1, WATCHED],
      [2, ENDED],
    ],
    'never notified',
  ],
  [
    'a notification lost in a crash',
    watchChecker,
    [
      [1, WATCHED],
      [2, ENDED],
      [3, LOSS],
    ],
    undefined,
  ],
  ['a notification without a watch', watchChecker, [[1, NOTIFIED]], 'never registered'],
];

describe('the checkers', () => {
  it.each(CASES)('classify %s', (_what, make, history, expected) => {
    const violations = verdicts(make, history);
    if (expected === undefined) expect(violations).toEqual([]);
    else expect(violations[0]).toContain(expected);
  });
});

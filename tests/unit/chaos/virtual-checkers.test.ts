/** Valid and invalid histories of virtual actors. */
import { describe, expect, it } from 'vitest';
import { virtualActorsChecker } from '../../../chaos/checkers/virtual-actors.ts';
import type { Fact } from '../../../chaos/facts/fact.ts';
import type { CounterAsk } from '../../../chaos/facts/virtual-actor-facts.ts';
import { VirtualMarks, type VirtualSometimes } from '../../../chaos/marks/virtual-actor-marks.ts';

const began = (copy: string, revision: number): Fact => ({
  kind: 'activation began',
  copy,
  key: 'k',
  revision,
  nonce: `${copy}!`,
});
const held = (...copies: string[]): Fact => ({ kind: 'activations', key: 'k', copies });
const asked = (id: number, what: CounterAsk = 'increment'): Fact => ({
  kind: 'counter asked',
  id,
  key: 'k',
  what,
});
const settled = (
  id: number,
  outcome: 'answered' | 'not-delivered' | 'unknown',
  code?: string,
): Fact => ({
  kind: 'counter told',
  id,
  outcome,
  code,
});
const found = (id: number, done: readonly number[], fired: readonly number[] = []): Fact => ({
  kind: 'counter found',
  id,
  key: 'k',
  done,
  fired,
});
const did = (id: number): readonly Fact[] => [asked(id), settled(id, 'answered')];
const read = (id: number, ...of: readonly (readonly number[])[]): readonly Fact[] => [
  asked(id, 'read'),
  found(id, of[0] ?? [], of[1]),
  settled(id, 'answered'),
];
const CALM: Fact = { kind: 'phase', phase: 'calm' };
const LOST_WRITES: Fact = { kind: 'state lost writes', writes: 1 };
const LOST_ROWS: Fact = { kind: 'actor data lost', by: 'n-1#1' };
const AFTER_LOSS: readonly Fact[] = [...did(1), LOST_WRITES, ...did(2)];
const foundWith = (rows: { stored?: number[]; echoed?: number[]; published?: number }) =>
  ({ ...found(3, [1, 2]), ...rows }) as Fact;
const LEFT: Fact = {
  kind: 'stale route',
  actor: 'k',
  node: 'n-1',
  reason: 'k stopped before it received the message',
};
const REMIND: readonly Fact[] = [CALM, asked(1, 'remindMe'), settled(1, 'answered')];

function violations(facts: readonly Fact[]): readonly string[] {
  const reported: string[] = [];
  const checker = virtualActorsChecker((_invariant, what) => reported.push(what));
  for (const fact of facts) checker.observe(fact, 0);
  checker.finish(0);
  return reported;
}

const CASES: readonly (readonly [string, readonly Fact[], string | undefined])[] = [
  ['successive activations', [held('n-1#1/1'), held(), held('n-2#1/2')], undefined],
  ['concurrent activations', [held('n-1#1/1', 'n-2#1/2')], 'held by n-1#1/1 and n-2#1/2'],
  ['an increasing token', [began('a', 1), began('b', 2)], undefined],
  ['a reused token', [began('a', 2), began('b', 2)], 'token 2 for k, expected more than 2'],
  ['a lower token after lost writes', [began('a', 2), LOST_WRITES, began('b', 1)], undefined],
  ['a read that sees an acknowledged increment', [...did(1), ...read(2, [1])], undefined],
  ['a read that misses an acknowledged increment', [...did(1), ...read(2, [])], '1 of k was lost'],
  [
    'a read sent before the acknowledgement',
    [asked(1), asked(2, 'read'), settled(1, 'answered'), found(2, []), settled(2, 'answered')],
    undefined,
  ],
  ['an increment among the lost writes', [...did(1), LOST_WRITES, ...read(2, [])], undefined],
  [
    'a missing increment that was acknowledged after the lost writes',
    [LOST_WRITES, ...did(1), ...read(2, [])],
    '1 of k was lost',
  ],
  ['rows that are lost without lost writes', [LOST_ROWS], 'n-1#1 lost rows'],
  ['an unreported loss of storage', [...AFTER_LOSS, foundWith({ stored: [2] })], 'differ'],
  ['an unreported loss of events', [...AFTER_LOSS, foundWith({ published: 1 })], 'differ'],
  [
    'a reported loss of earlier rows',
    [...AFTER_LOSS, LOST_ROWS, foundWith({ stored: [2], echoed: [2], published: 1 })],
    undefined,
  ],
  [
    'missing storage that was written after the reported loss',
    [...AFTER_LOSS, LOST_ROWS, foundWith({ stored: [1] })],
    'differ',
  ],
  [
    'a repeated durable message that was sent after the reported loss',
    [...AFTER_LOSS, LOST_ROWS, foundWith({ echoed: [2, 2] })],
    'got the durable messages',
  ],
  ['an increment applied twice', [...did(1), ...read(2, [1, 1])], '1 of k was applied twice'],
  [
    'an undelivered increment that was applied',
    [asked(1), settled(1, 'not-delivered'), ...read(2, [1])],
    '1 of k was reported as not delivered',
  ],
  [
    'an applied increment with an unknown outcome',
    [asked(1), settled(1, 'unknown'), ...read(2, [1])],
    undefined,
  ],
  ['a persisted failed turn', [...read(1, [-1])], 'persisted the changes of a failed turn'],
  ['an undrained mailbox during faults', [LEFT], undefined],
  ['an undrained mailbox without faults', [CALM, LEFT], 'did not drain its mailbox'],
  ['reminders in order', [...read(1, [], [1, 2, 3])], undefined],
  ['a reminder that fired twice', [...read(1, [], [1, 1])], '1 of k fired at position 2'],
  ['an ask that settled twice', [...did(1), settled(1, 'answered')], '1 settled twice'],
  ['an unanswered ask during faults', [asked(1), settled(1, 'unknown')], undefined],
  [
    'an unanswered ask without faults',
    [CALM, asked(1), settled(1, 'unknown')],
    'increment 1 of k settled as unknown',
  ],
  [
    'a message lost to a previous incarnation',
    [CALM, { kind: 'node began', node: 'n-1#2' }, asked(1), settled(1, 'unknown', 'PEER_LOST')],
    undefined,
  ],
  [
    'a message lost without a restart',
    [CALM, asked(1), settled(1, 'unknown', 'PEER_LOST')],
    'settled as unknown (PEER_LOST)',
  ],
  ['a reminder that keeps firing', [...REMIND, ...read(2, [], []), ...read(3, [], [1])], undefined],
  [
    'a reminder that stops firing',
    [...REMIND, ...read(2, [], [1]), ...read(3, [], [1])],
    'the reminder of k stopped firing',
  ],
];

describe('the virtual actor checker', () => {
  it.each(CASES)('classifies %s', (_what, history, expected) => {
    const reported = violations(history);
    if (expected === undefined) expect(reported).toEqual([]);
    else expect(reported.join('\n')).toContain(expected);
  });
});

describe('the virtual actor coverage marks', () => {
  const [A, B, C] = ['n-1#1/1', 'n-2#1/2', 'n-1#1/3'] as const;
  const IDLE: Fact = {
    kind: 'actor given up',
    by: 'n-1#1',
    key: 'k',
    reason: 'the actor was idle',
  };
  const SET: Fact = { kind: 'reminder set', key: 'k', by: 'n-1#1' };
  const marksOf = (history: readonly Fact[]): ReadonlySet<VirtualSometimes> => {
    const marks = new VirtualMarks();
    return new Set(history.flatMap((fact) => marks.observe(fact)));
  };

  it.each<readonly [VirtualSometimes, readonly Fact[], readonly Fact[]]>([
    ['an activation moved', [began(A, 1), began(B, 2)], [began(A, 1), began(C, 2)]],
    [
      'an activation followed a dead one',
      [began(A, 1), { kind: 'node ended', node: 'n-1#1' }, began(B, 2)],
      [began(A, 1), began(B, 2)],
    ],
    [
      'an actor was passivated and came back',
      [began(A, 1), IDLE, began(C, 2)],
      [began(A, 1), began(C, 2), IDLE],
    ],
    [
      'a stale route was met',
      [{ kind: 'stale route', actor: 'k', node: 'n-1', reason: 'another owns it' }],
      [],
    ],
    [
      'a reminder fired on another node',
      [SET, { kind: 'reminder fired', key: 'k', by: 'n-2#1' }],
      [SET, { kind: 'reminder fired', key: 'k', by: 'n-1#2' }],
    ],
  ])('detect %j', (mark, with_, without) => {
    expect(marksOf(with_)).toContain(mark);
    expect(marksOf(without)).not.toContain(mark);
  });
});

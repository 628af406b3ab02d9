/** Valid and invalid histories of delegated steps. */
import { describe, expect, it } from 'vitest';
import { delegationChecker } from '../../../chaos/checkers/delegation.ts';
import type { Effects } from '../../../chaos/facts/delegation-facts.ts';
import type { Fact } from '../../../chaos/facts/fact.ts';
import {
  DelegationMarks,
  type DelegationSometimes,
} from '../../../chaos/marks/delegation-marks.ts';

const TASK = 'n-1#1 task 1';
const [N2, N3] = ['n-2#1', 'n-3#1'] as const;
const began = (effects: Effects, { attempts = 3, calls = 1 } = {}): Fact => ({
  kind: 'task began',
  task: TASK,
  effects,
  attempts,
  calls,
});
const by = (life: string): Fact => ({ kind: 'task performed', task: TASK, by: life });
const effect = (key = 'k', isRepeat = false): Fact => ({
  kind: 'task effect',
  task: TASK,
  by: N2,
  key,
  isRepeat,
});
const ended = (code?: string, { isRight = code === undefined, lost = '' } = {}): Fact => ({
  kind: 'task ended',
  task: TASK,
  code,
  isRight,
  lost: lost === '' ? undefined : lost,
});
const unknown = ended('DELEGATION_UNKNOWN', { lost: 'n-2' });
const gone = (node: string): Fact => ({ kind: 'node ended', node });
const CALM: Fact = { kind: 'phase', phase: 'calm' };
const DUE: Fact = { kind: 'tasks due', since: 'by now' };

/** The time between two facts. */
const STEP_MS = 30_000;

function violations(facts: readonly Fact[]): readonly string[] {
  const found: string[] = [];
  const checker = delegationChecker((_invariant, what) => found.push(what));
  for (const [at, fact] of facts.entries()) checker.observe(fact, at * STEP_MS);
  checker.finish(facts.length * STEP_MS);
  return found;
}

const CASES: readonly (readonly [string, readonly Fact[], string | undefined])[] = [
  ['accepts a step executed on another node', [began('none'), by(N2), ended()], undefined],
  [
    'rejects a wrong result',
    [began('none'), by(N2), ended(undefined, { isRight: false })],
    'wrong result',
  ],
  [
    'rejects a successful step that no node executed',
    [began('none'), ended()],
    'no node executed it',
  ],
  ['rejects an internal error', [began('none'), ended('INTERNAL')], 'an internal error'],
  [
    'accepts an effect that was performed',
    [began('idempotent'), by(N2), effect(), ended()],
    undefined,
  ],
  [
    'rejects a missing effect',
    [began('idempotent'), by(N2), ended()],
    'without performing its effect',
  ],
  [
    'accepts the same idempotency key on two nodes',
    [began('idempotent'), by(N2), effect(), by(N3), effect('k', true), ended()],
    undefined,
  ],
  [
    'rejects a different idempotency key on another node',
    [began('idempotent'), by(N2), effect(), by(N3), effect('k/n-3'), ended()],
    'used several idempotency keys: k, k/n-3',
  ],
  [
    'rejects a missing idempotency key',
    [began('idempotent'), by(N2), effect(''), ended()],
    'without an idempotency key',
  ],
  [
    'rejects an at-most-once effect on two nodes',
    [began('once'), by(N2), effect(), by(N3), effect(), ended()],
    'took effect 2 times',
  ],
  ['rejects an extra result', [began('none'), by(N2), ended(), ended()], 'more often than'],
  [
    'accepts two results for two calls',
    [began('none', { calls: 2 }), by(N2), ended(), ended()],
    undefined,
  ],
  [
    'rejects a duplicate call that one node executes twice',
    [
      began('idempotent', { attempts: 1, calls: 2 }),
      by(N2),
      effect(),
      by(N2),
      effect('k', true),
      ended(),
      ended(),
    ],
    'performed the effect of n-1#1 task 1 2 times',
  ],
  [
    'accepts a call that resumes from its effect log',
    [began('once', { attempts: 1 }), by(N2), effect(), by(N2), ended()],
    undefined,
  ],
  [
    'accepts a wrong result after the shared state lost writes',
    [
      began('none'),
      by(N2),
      { kind: 'state lost writes', writes: 1 },
      ended(undefined, { isRight: false }),
    ],
    undefined,
  ],
  ['accepts an unknown outcome during faults', [began('once'), by(N2), unknown], undefined],
  [
    'accepts an unknown outcome on a lost node',
    [CALM, began('once'), by(N2), gone(N2), unknown],
    undefined,
  ],
  [
    'rejects an unknown outcome on a live node',
    [CALM, began('once'), by(N2), unknown],
    'was not lost',
  ],
  [
    'rejects an unknown outcome of a retryable step',
    [began('none'), by(N2), unknown],
    'is safe to retry',
  ],
  ['rejects an overdue step', [began('none'), by(N2), DUE], 'has not finished by now'],
  ['accepts an unfinished step whose caller died', [began('none'), gone('n-1#1'), DUE], undefined],
  ['rejects a step that never finishes', [began('none'), by(N2), by(N3)], 'never finished'],
  ['rejects a step that was never requested', [by(N2)], 'never requested'],
];

describe('the delegation checker', () => {
  it.each(CASES)('%s', (_name, facts, expected) => {
    const found = violations(facts);
    if (expected === undefined) expect(found).toEqual([]);
    else expect(found.join('\n')).toContain(expected);
  });
});

describe('the delegation coverage marks', () => {
  const marks = (facts: readonly Fact[]): readonly DelegationSometimes[] => {
    const tracker = new DelegationMarks();
    return [...new Set(facts.flatMap((fact) => tracker.observe(fact)))];
  };

  it.each<readonly [string, readonly Fact[], readonly DelegationSometimes[]]>([
    ['a local step', [began('none'), by('n-1#1'), ended()], []],
    ['a remote step', [began('none'), by(N2), ended()], ['a step was done on another node']],
    [
      'a step whose first node was lost',
      [began('none'), by(N2), gone(N2), by(N3), ended()],
      ['a step was done on another node', 'a step was done by another after its node was lost'],
    ],
    [
      'a duplicate call executed once',
      [began('idempotent', { calls: 2 }), by(N2), effect(), ended(), ended()],
      ['a step was done on another node', 'a step came twice and was done once'],
    ],
    [
      'a duplicate call executed twice',
      [began('none', { calls: 2 }), by(N2), by(N2), ended(), ended()],
      ['a step was done on another node'],
    ],
    ['a deduplicated effect', [effect('k', true)], ['a key of a step was known outside']],
    ['a refused offer', [{ kind: 'offer refused', by: N2 }], ['an offer was refused']],
    ['an unknown outcome', [began('once'), by(N2), unknown], ['a step ended unknown']],
  ])('%s', (_name, facts, expected) => {
    expect(marks(facts)).toEqual(expected);
  });
});

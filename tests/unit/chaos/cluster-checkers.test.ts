/** Valid and invalid histories of membership and key ownership. */
import { describe, expect, it } from 'vitest';
import { acknowledgedWorkChecker } from '../../../chaos/checkers/acknowledged-work.ts';
import type { MakeChecker } from '../../../chaos/checkers/checker.ts';
import { handOverChecker } from '../../../chaos/checkers/hand-over.ts';
import { membershipChecker } from '../../../chaos/checkers/membership.ts';
import { ownershipChecker } from '../../../chaos/checkers/ownership.ts';
import type { Fact } from '../../../chaos/facts/fact.ts';
import { ClusterMarks, type ClusterSometimes } from '../../../chaos/marks/cluster-marks.ts';

type At = readonly [atMs: number, fact: Fact];

const began = (node: string): Fact => ({ kind: 'node began', node });
const ended = (node: string): Fact => ({ kind: 'node ended', node });
const seen = (by: string, node: string, status = 'alive', incarnation = 1): Fact => ({
  kind: 'member seen',
  by,
  node,
  status,
  incarnation,
});
const view = (by: string, members: string): Fact => ({ kind: 'view', by, members });
const CALM: Fact = { kind: 'phase', phase: 'calm' };
const TWO: readonly At[] = [
  [0, began('n-1#1')],
  [0, began('n-2#1')],
  [0, seen('n-1#1', 'n-1')],
  [0, seen('n-2#1', 'n-2')],
];

const copyBegan = (copy: string, revision: number): Fact => ({
  kind: 'copy began',
  copy,
  key: 'k',
  revision,
  nonce: `${copy}!`,
});
const copyEnded = (copy: string): Fact => ({ kind: 'copy ended', copy });
const held = (...copies: string[]): Fact => ({ kind: 'held', key: 'k', copies });
const DUE: Fact = { kind: 'owner due', key: 'k' };
const released = (copy: string): Fact => ({ kind: 'given back', key: 'k', nonce: `${copy}!` });
const leased = (copy: string): Fact => ({
  kind: 'lease written',
  key: 'k',
  nonce: `${copy}!`,
  ttlMs: 100,
});
const wrote = (copy: string, revision: number, count = 1, request = '', sentAtMs = 0): Fact => ({
  kind: 'write admitted',
  copy,
  key: 'k',
  revision,
  nonce: `${copy}!`,
  count,
  request,
  sentAtMs,
});
const refused = (copy: string, sentAtMs: number): Fact => ({
  kind: 'write refused',
  copy,
  key: 'k',
  nonce: `${copy}!`,
  sentAtMs,
});
const read = (copy: string, revision: number, count: number): Fact => ({
  kind: 'resource read',
  copy,
  key: 'k',
  revision,
  nonce: `${copy}!`,
  count,
});
const LOST_WRITES: Fact = { kind: 'state lost writes', writes: 3 };
const acknowledged = (request: string): Fact => ({ kind: 'acknowledged', request });
const [A, B] = ['n-1#1/1', 'n-2#1/1'] as const;

const CASES: readonly (readonly [string, MakeChecker, readonly Fact[], string | undefined])[] = [
  ['successive owners', ownershipChecker, [held(A), held(), held(B), DUE], undefined],
  ['two owners at once', ownershipChecker, [held(A), held(A, B)], `held by ${A} and ${B}`],
  ['a key without an owner when one is due', ownershipChecker, [held(A), held(), DUE], 'no owner'],
  [
    'a key on its assigned node',
    ownershipChecker,
    [held(A), { kind: 'owner due', key: 'k', node: 'n-1' }],
    undefined,
  ],
  [
    'a key on the wrong node',
    ownershipChecker,
    [held(A), { kind: 'owner due', key: 'k', node: 'n-2' }],
    'assigned to n-2',
  ],
  ['a key that was never owned', ownershipChecker, [DUE], 'no owner'],
  ['increasing tokens', ownershipChecker, [copyBegan(A, 3), copyBegan(B, 4)], undefined],
  ['a reused token', ownershipChecker, [copyBegan(A, 3), copyBegan(B, 3)], 'token 3'],
  [
    'a token reused after the shared state lost writes',
    ownershipChecker,
    [copyBegan(A, 3), LOST_WRITES, copyBegan(B, 3)],
    undefined,
  ],
  [
    'correctly fenced writes',
    ownershipChecker,
    [leased(A), leased(B), read(A, 3, 0), wrote(A, 3), wrote(B, 4)],
    undefined,
  ],
  [
    'a write admitted with a lower token',
    ownershipChecker,
    [leased(A), leased(B), wrote(B, 4), wrote(A, 3)],
    'admitted with token 3 after 4',
  ],
  [
    'a read admitted with a lower token',
    ownershipChecker,
    [leased(B), wrote(B, 4), read(A, 3, 1)],
    'admitted with token 3 after 4',
  ],
  [
    'a different token with the same revision',
    ownershipChecker,
    [leased(A), leased(B), wrote(B, 4), wrote(A, 4)],
    'admitted with token 4 after 4',
  ],
  [
    'an owner that acts within its lease',
    ownershipChecker,
    [leased(A), refused(A, 100)],
    undefined,
  ],
  [
    'an owner that acts after its lease',
    ownershipChecker,
    [leased(A), refused(A, 150)],
    'acted 50 ms after its lease',
  ],
  [
    'an owner that never had a lease',
    ownershipChecker,
    [wrote(A, 3, 1, '', 7)],
    'acted 7 ms after',
  ],
  [
    'a key released after its activation ended',
    handOverChecker,
    [copyBegan(A, 1), copyEnded(A), released(A)],
    undefined,
  ],
  [
    'a key released before its activation ended',
    handOverChecker,
    [copyBegan(A, 1), released(A)],
    `released before ${A}`,
  ],
  [
    'the released key of a dead node',
    handOverChecker,
    [copyBegan(A, 1), ended('n-1#1'), released(A)],
    undefined,
  ],
  [
    'overlapping activations on one node',
    handOverChecker,
    [copyBegan(A, 1), copyBegan('n-1#1/2', 2)],
    `started before ${A}`,
  ],
  [
    'preserved writes',
    acknowledgedWorkChecker,
    [read(A, 1, 0), wrote(A, 1, 1, 'r'), acknowledged('r'), read(B, 2, 1), wrote(B, 2, 2)],
    undefined,
  ],
  [
    'a write that the next owner does not see',
    acknowledgedWorkChecker,
    [wrote(A, 1, 1), read(B, 2, 0)],
    'read 0 for k, expected 1',
  ],
  [
    'a lost update',
    acknowledgedWorkChecker,
    [wrote(A, 1, 1), wrote(B, 2, 1)],
    'overwrote 1 with 1',
  ],
  [
    'a request applied twice',
    acknowledgedWorkChecker,
    [wrote(A, 1, 1, 'r'), wrote(B, 2, 2, 'r')],
    'was applied twice',
  ],
  [
    'a request acknowledged but not applied',
    acknowledgedWorkChecker,
    [acknowledged('r')],
    'was acknowledged but not applied',
  ],
  [
    'two members that see each other',
    membershipChecker,
    [seen('n-1#1', 'n-2'), view('n-1#1', 'n-1 alive, n-2 alive')],
    undefined,
  ],
  [
    'a view that omits a member',
    membershipChecker,
    [view('n-1#1', 'n-1 alive')],
    'sees n-1 alive, expected',
  ],
  [
    'a view that includes a dead member',
    membershipChecker,
    [ended('n-2#1'), view('n-1#1', 'n-1 alive, n-2 alive')],
    'expected n-1 alive',
  ],
  [
    'a member that is still suspected',
    membershipChecker,
    [view('n-1#1', 'n-1 alive, n-2 suspect')],
    'n-2 suspect, expected',
  ],
  [
    'a live member declared dead during faults',
    membershipChecker,
    [seen('n-1#1', 'n-2', 'dead')],
    undefined,
  ],
  [
    'a live member declared dead without faults',
    membershipChecker,
    [CALM, seen('n-1#1', 'n-2', 'dead')],
    'n-2 is marked dead but is alive',
  ],
  [
    'a dead member that is declared dead',
    membershipChecker,
    [CALM, ended('n-2#1'), seen('n-1#1', 'n-2', 'dead')],
    undefined,
  ],
  [
    'a decreasing incarnation',
    membershipChecker,
    [seen('n-2#1', 'n-2', 'alive', 2), seen('n-1#1', 'n-2', 'alive', 2), seen('n-1#1', 'n-2')],
    'regressed to incarnation 1',
  ],
  [
    'an incarnation that its member never had',
    membershipChecker,
    [seen('n-1#1', 'n-2', 'suspect', 2)],
    'never had incarnation 2',
  ],
];

describe('the membership and ownership checkers', () => {
  it.each(CASES)('classify %s', (_what, make, history, expected) => {
    const violations: string[] = [];
    const checker = make((_invariant, what) => violations.push(what));
    for (const [atMs, fact] of TWO) checker.observe(fact, atMs);
    for (const fact of history) checker.observe(fact, 0);
    checker.finish(1_000);
    if (expected === undefined) expect(violations).toEqual([]);
    else expect(violations[0]).toContain(expected);
  });
});

describe('the membership and ownership coverage marks', () => {
  const LOST: Fact = { kind: 'lease lost', copy: A, reason: 'the lease was not renewed in time' };
  const marksOf = (history: readonly Fact[]): ReadonlySet<ClusterSometimes> => {
    const marks = new ClusterMarks();
    for (const [, fact] of TWO) marks.observe(fact);
    return new Set(history.flatMap((fact) => marks.observe(fact)));
  };

  it.each<readonly [ClusterSometimes, readonly Fact[], readonly Fact[]]>([
    [
      'a key was handed over',
      [copyBegan(A, 1), read(A, 1, 0), copyEnded(A), copyBegan(B, 2)],
      [copyBegan(A, 1), copyEnded(A), copyBegan(B, 2)],
    ],
    [
      'an owner stopped before the next began',
      [copyBegan(A, 1), read(A, 1, 0), LOST, copyEnded(A), copyBegan(B, 2)],
      [copyBegan(A, 1), read(A, 1, 0), LOST, copyBegan(B, 2)],
    ],
    [
      'a dead owner was followed',
      [copyBegan(A, 1), ended('n-1#1'), copyBegan(B, 2)],
      [copyBegan(A, 1), copyBegan(B, 2)],
    ],
    [
      'a living member was declared dead',
      [seen('n-1#1', 'n-2', 'dead')],
      [ended('n-2#1'), seen('n-1#1', 'n-2', 'dead')],
    ],
    [
      'a false suspicion was taken back',
      [seen('n-1#1', 'n-2', 'suspect'), seen('n-1#1', 'n-2', 'alive', 2)],
      [seen('n-1#1', 'n-2', 'alive', 2)],
    ],
    ['a member refuted a suspicion', [seen('n-1#1', 'n-1', 'alive', 2)], [seen('n-1#1', 'n-2')]],
  ])('detect %j', (mark, with_, without) => {
    expect(marksOf(with_)).toContain(mark);
    expect(marksOf(without)).not.toContain(mark);
  });
});

import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { checkCommand } from '../../../features/accounts/commands/settlement.ts';
import { commitmentOf } from '../../../features/accounts/ledger/claims.ts';
import type { Order } from '../../../features/accounts/ledger/orders.ts';
import { disputeIdOf } from '../../../features/accounts/ledger/postings.ts';
import { verifyLedgerExport } from '../../../features/accounts/ledger/settlement.ts';
import {
  claimBy,
  deposit,
  enrol,
  LedgerHarness,
  SAMPLE_ORDERS,
  START_MS,
  wordFor,
} from '../../support/ledger-harness.ts';
import { rootBy } from '../../support/merkle-inclusion.ts';
import { randomOrders } from '../../support/random-orders.ts';
import { FULL } from '../../support/tiers.ts';

type ClaimFields = Parameters<typeof claimBy>[1];
const hold = (job: string, amount: string): Order => ({
  kind: 'hold',
  job,
  from: 'tenant:a',
  amount,
  worker: 'w',
  forMs: 60_000,
});
const settle = (fields: ClaimFields = {}, node = 'w', key = node): Order => ({
  kind: 'settle',
  claim: claimBy(node, { cost: '30', ...fields }, key),
});
const vote = (node: string, fields: ClaimFields = {}, salt?: string): Order => ({
  kind: 'vote',
  claim: claimBy(node, { role: 'vote', ...fields }),
  salt,
});
const draw = (...verifiers: string[]): Order => ({ kind: 'draw', job: 'j1', verifiers, quorum: 2 });
const commit = (node: string, of = node): Order => ({
  kind: 'commit',
  claim: claimBy(node, {
    role: 'commitment',
    result: commitmentOf({ job: 'j1', node: of, result: 'h1' }, 'salt'),
  }),
});
const pay = (more: object) =>
  ({ kind: 'transfer', id: 't', from: 'tenant:a', to: 'treasury', amount: '1', ...more }) as Order;

async function withHold(): Promise<LedgerHarness> {
  const world = new LedgerHarness();
  await world.book(
    enrol('w'),
    enrol('kin', 'w'),
    enrol('u'),
    enrol('v'),
    enrol('x'),
    deposit('tenant:a', '100'),
    hold('j1', '40'),
  );
  return world;
}

async function withSampleOrders(file?: string): Promise<LedgerHarness> {
  const world = new LedgerHarness(undefined, file);
  expect(new Set(await world.book(...SAMPLE_ORDERS))).toEqual(new Set(['ok']));
  return world;
}

describe('the ledger', () => {
  it.each<[string, string, ...Order[]]>([
    ['a modified bill', 'signature', { kind: 'settle', claim: { ...claimBy('w'), cost: '40' } }],
    ["a bill signed with another node's key", 'signature', settle({}, 'w', 'v')],
    ['a bill signed with a retired key', 'key-retired', enrol('w', 'w', 'new'), settle()],
    [
      'a different key for a node whose ID derives from its key',
      'signature',
      enrol('n-abcdefghijklmnop'),
    ],
    ['a bill for another ledger', 'domain', settle({ keeper: 'other' })],
    ['a vote submitted as a bill', 'domain', settle({ role: 'vote' })],
    ['a bill from a non-member', 'not-member', settle({}, 'stranger')],
    ["a bill for another worker's job", 'not-assigned', settle({}, 'v')],
    ['a bill for an unknown job', 'unknown-job', settle({ job: 'j2' })],
    ['a bill above the hold', 'over-hold', settle({ cost: '41' })],
    [
      'a bill that exceeds the hold together with the votes',
      'over-hold',
      draw('u', 'v'),
      vote('u', { cost: '11' }),
      vote('v'),
      settle(),
    ],
    ['a bill from the future', 'clock', settle({ atMs: START_MS + 30_001 })],
    ['a second, higher bill', 'equivocation', settle({ cost: '1' }), settle()],
    ['a bill after the release', 'closed', { kind: 'release', job: 'j1' }, settle()],
    ['a release after the bill', 'closed', settle(), { kind: 'release', job: 'j1' }],
    [
      'a bill with split votes',
      'quorum',
      draw('u', 'v'),
      vote('u'),
      vote('v', { result: 'h2' }),
      settle(),
    ],
    [
      'a bill whose verifier was retired',
      'quorum',
      draw('u', 'v'),
      vote('u'),
      vote('v'),
      { kind: 'retire', node: 'v' },
      settle(),
    ],
    [
      'a bill that contradicts the result known to the ledger owner',
      'quorum',
      { kind: 'settle', claim: claimBy('w'), known: 'h2' },
    ],
    ['a verifier run by the worker’s operator', 'conflict', draw('u', 'kin')],
    [
      'two verifiers that now share an operator',
      'conflict',
      draw('u', 'v'),
      enrol('v', 'u'),
      vote('v'),
    ],
    ['a duplicate verifier', 'conflict', draw('u', 'u')],
    ['a second draw', 'request-reused', draw('u', 'v'), draw('u', 'x')],
    ['a vote from a node that was not drawn', 'not-drawn', draw('u', 'v'), vote('x')],
    [
      'a copied commitment',
      'commitment',
      draw('u', 'v'),
      commit('u'),
      commit('v', 'u'),
      vote('u', {}, 'salt'),
      vote('v', {}, 'salt'),
    ],
    ['a second hold on the same units', 'funds', hold('j2', '61')],
    ['a reused ID with different content', 'request-reused', pay({}), pay({ amount: '2' })],
    ["spending another tenant's units", 'forbidden', pay({ as: 'b' })],
    ['a deposit by a tenant', 'forbidden', pay({ as: 'a', from: 'outside' })],
    ['a transfer of held units', 'shape', pay({ from: 'held' })],
    ['a multi-line note', 'shape', pay({ note: 'a\n    treasury  5 units' })],
    ['an amount above 64 bits', 'overflow', deposit('treasury', `${2n ** 63n - 100n}`)],
    ...['0', '-5', '1e2', '05', '5\n', '1.0', 5, null].map((amount): [string, string, Order] => [
      `the amount ${JSON.stringify(amount)}`,
      'amount',
      pay({ amount }),
    ]),
  ])('rejects %s and stays unchanged', async (_what, rule, ...orders) => {
    const world = await withHold();
    for (const order of orders.slice(0, -1)) expect(await world.book(order)).toEqual(['ok']);
    const before = await world.settlement();
    expect(await world.book(...orders.slice(-1))).toEqual([rule]);
    expect(await world.settlement()).toEqual(before);
  });

  it('pays once for a bill submitted a thousand times concurrently', async () => {
    const world = await withHold();
    const answers = await world.book(...Array(1_000).fill(settle()));
    expect(answers).toEqual(['ok', ...Array(999).fill('repeat')]);
    expect(await world.balances()).toMatchObject({ 'earned:w': '30', 'tenant:a': '70', held: '0' });
  });

  it('charges once for a late contradiction, and refunds it when the dispute is dismissed', async () => {
    const world = await withSampleOrders();
    expect(await world.book(...SAMPLE_ORDERS.slice(-1))).toEqual(['repeat']);
    expect(await world.balances()).toMatchObject({
      'tenant:a': '95',
      'earned:w': '0',
      'stake:w': '30',
      treasury: '20',
    });
    const dismiss = { kind: 'dismiss', dispute: disputeIdOf({ job: 'j1', node: 'w' }) } as const;
    expect(await world.book(dismiss, dismiss, ...SAMPLE_ORDERS.slice(-1))).toEqual([
      'ok',
      'repeat',
      'repeat',
    ]);
    expect(await world.balances()).toMatchObject({
      'tenant:a': '65',
      'earned:w': '27',
      'stake:w': '50',
      treasury: '3',
    });
  });

  it('releases an expired hold', async () => {
    const world = await withHold();
    await world.ledger.releaseDue(START_MS + 60_000);
    world.nowMs += 60_001;
    expect(await world.book(settle())).toEqual(['expired']);
    await world.ledger.releaseDue(world.nowMs);
    expect(await world.balances()).toMatchObject({ 'tenant:a': '100', held: '0' });
  });

  it('shows a tenant only its own account', async () => {
    const { ledger } = await withHold();
    expect(await ledger.statement('tenant:a', 'a')).toMatchObject({ value: { balance: '60' } });
    expect(wordFor(await ledger.statement('tenant:a', 'b'))).toBe('not-found');
  });

  it('keeps its invariants under random orders, repeats and crashes', FULL, async () => {
    const answers = await randomOrders(new LedgerHarness(), { count: 5_000, seed: 'unit' });
    for (const word of ['ok', 'repeat', 'funds', 'closed', 'quorum', 'crashes'])
      expect(answers[word], word).toBeGreaterThan(0);
  });

  it('trusts the journal over tables that are damaged or belong to another ledger', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'skein-ledger-'));
    const file = join(folder.path, 'accounts.db');
    const world = await withSampleOrders(file);
    const before = await world.settlement();
    await world.restart();
    writeFileSync(file, 'no database');
    expect(await world.settlement()).toEqual(before);
    await world.restart();
    using tables = new DatabaseSync(file);
    tables.exec(`UPDATE rows SET value = replace(value, '"95"', '"99"')`);
    expect(await world.book(pay({ amount: '99' }))).toEqual(['funds']);
    await world.ledger.close();
    const other = new LedgerHarness(undefined, file);
    expect(await other.balances()).toEqual({});
    await other.ledger.close();
  });
});

describe('a settlement', () => {
  it('has the same root in every release, so that exported ledgers still verify', async () => {
    expect((await (await withSampleOrders()).settlement()).root).toMatchInlineSnapshot(
      `"69ee17e8721090651c8cdfa832c819662d884488aa36e1c508f6383a251a3538"`,
    );
  });

  it('is checked from a file although a note contains a Unicode line separator', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'skein-ledger-'));
    const world = new LedgerHarness();
    expect(await world.book({ ...deposit('tenant:a', '1'), note: 'a\u2028b' })).toEqual(['ok']);
    const file = join(folder.path, 'ledger.jsonl');
    writeFileSync(file, `${(await Array.fromAsync(world.lines())).join('\n')}\n`);
    expect(await checkCommand(file, { json: true })).toBe(0);
  });

  it('is rebuilt from an export, but not from one with a changed byte or a missing line', async () => {
    const world = await withSampleOrders();
    const lines: string[] = [];
    for await (const line of world.lines()) lines.push(line);
    expect(await verifyLedgerExport(lines)).toEqual(await world.settlement());
    const text = lines.join('\n');
    for (let at = 0; at < text.length; at += 7) {
      const changed =
        text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) ^ 1) + text.slice(at + 1);
      expect(await verifyLedgerExport(changed.split('\n')), `byte ${at}`).toBeTypeOf('string');
    }
    for (const at of lines.keys())
      expect(await verifyLedgerExport(lines.toSpliced(at, 1))).toBeTypeOf('string');
  });

  it('proves each balance against its root, and no other balance', async () => {
    const world = new LedgerHarness();
    for (let more = 1; more < 20; more++) {
      await world.book(deposit(`tenant:${more}`, `${more}`));
      const { root, accounts } = await world.settlement();
      for (const [at, { account, balance, proof }] of accounts.entries()) {
        expect(rootBy(`${account} ${balance}`, at + 1, accounts.length + 1, proof)).toBe(root);
        expect(rootBy(`${account} ${balance}0`, at + 1, accounts.length + 1, proof)).not.toBe(root);
      }
    }
  });
});

/**
 * Posts random orders with duplicates, reordering, clock skew and crashes, and checks the ledger's
 * invariants.
 */
import assert from 'node:assert/strict';
import { seededRandom } from '../../chaos/environment/index.ts';
import { canonicalJson } from '../../contracts/index.ts';
import type { Order } from '../../features/accounts/ledger/orders.ts';
import { disputeIdOf, type Entry } from '../../features/accounts/ledger/postings.ts';
import { verifyLedgerExport } from '../../features/accounts/ledger/settlement.ts';
import { claimBy, enrol, type LedgerHarness, wordFor } from './ledger-harness.ts';

const NODES = ['a', 'b', 'c', 'd', 'e'];
const ACCOUNTS = [
  'outside',
  'treasury',
  ...NODES.flatMap((name) => ['tenant', 'earned', 'stake'].map((kind) => `${kind}:${name}`)),
];

/** Returns the count of each result. Throws if an invariant is violated. */
export async function randomOrders(
  harness: LedgerHarness,
  { count, seed }: { readonly count: number; readonly seed: string },
  onProgress: (done: number) => void = () => undefined,
) {
  const { next } = seededRandom(seed);
  const below = (most: number) => Math.floor(next() * most);
  const any = <T>(all: readonly T[]) => all[below(all.length)] as T;
  const maybe = (chance: number, make: () => Order) => (next() < chance ? [make()] : []);
  let names = 0;
  const randomSequence = (): readonly Order[] => {
    const [job, first] = [`j${names++}`, below(3)];
    const [worker = '', ...verifiers] = NODES.slice(first, first + 3);
    const claim = (node: string, role: 'work' | 'vote') =>
      claimBy(node, {
        job,
        role,
        cost: `${below(30)}`,
        result: next() < 0.9 ? 'h1' : 'h2',
        atMs: harness.nowMs + below(33_000),
      });
    const [id, from, to] = [`t${names - below(1.1)}`, any(ACCOUNTS), any(ACCOUNTS)];
    const amount = next() < 0.01 ? `${2n ** BigInt(40 + below(30)) + 1n}` : `${below(500)}`;
    if (next() < 0.7)
      return [
        {
          kind: 'transfer',
          id,
          from: next() < 0.1 ? 'outside' : from,
          to,
          amount: `${below(500)}`,
        },
      ];
    const found = {
      known: 'h3',
      fine: `${below(300)}`,
      isLate: true,
      skill: 's',
      package: 'p',
      task: 't',
    };
    return [
      { kind: 'hold', job, from: `tenant:${any(NODES)}`, amount, worker, forMs: 100_000 },
      ...(next() < 0.3
        ? [
            { kind: 'draw', job, verifiers, quorum: 2 } as const,
            ...verifiers.map((node) => ({ kind: 'vote', claim: claim(node, 'vote') }) as const),
          ]
        : []),
      { kind: 'settle', claim: claim(worker, 'work'), feeBasisPoints: below(5_000) },
      ...maybe(0.1, () => ({ kind: 'settle', claim: claim(any(NODES), 'work') })),
      ...maybe(0.3, () => ({ kind: 'release', job })),
      ...maybe(0.1, () => ({ kind: 'convict', claim: claim(worker, 'work'), ...found })),
      ...maybe(0.1, () => ({ kind: 'dismiss', dispute: disputeIdOf({ job, node: worker }) })),
    ];
  };

  const answers: Record<string, number> = { crashes: 0 };
  const acknowledged = new Set<string>();
  const [queue, past] = [[] as Order[], [] as Order[]];
  await harness.book(...NODES.map((node) => enrol(node)));
  for (let done = 0; done < count;) {
    const batch = Array.from({ length: 100 }, (): Order => {
      if (past.length > 0 && next() < 0.15) return any(past);
      while (queue.length < 20) queue.push(...randomSequence());
      const [order] = queue.splice(next() < 0.1 ? below(20) : 0, 1) as [Order];
      past[past.length < 500 ? past.length : below(500)] = order;
      return order;
    });
    const cut = next() < 0.05 ? any(['before the write', 'after the write'] as const) : undefined;
    harness.cut = cut;
    harness.nowMs += below(20_000) - 8_000;
    for (const answer of await Promise.all(batch.map((order) => harness.ledger.book(order)))) {
      answers[wordFor(answer)] = (answers[wordFor(answer)] ?? 0) + 1;
      if (answer.ok && answer.value) acknowledged.add(answer.value.hash);
    }
    if (cut) {
      answers.crashes = (answers.crashes ?? 0) + 1;
      if (next() < 0.5) await harness.restart();
      queue.unshift(...batch);
    }
    done += batch.length;
    if (done % 1_000 > 0) continue;
    await harness.ledger.releaseDue(harness.nowMs);
    await harness.checkSums();
    onProgress(done);
  }

  // Recomputes the balances from the entries, without the ledger's code.
  const [sums, held, once] = [
    new Map<string, bigint>(),
    new Map<string, bigint>(),
    new Set<string>(),
  ];
  const add = ({ order, moves, hash }: Entry): void => {
    acknowledged.delete(hash);
    for (const { from, to, amount } of moves) {
      sums.set(from, (sums.get(from) ?? 0n) - BigInt(amount));
      sums.set(to, (sums.get(to) ?? 0n) + BigInt(amount));
    }
    for (const { from } of moves) assert(from === 'outside' || (sums.get(from) ?? 0n) >= 0n);
    const { id, job, dispute, node, claim } = Object(order);
    const name = `${order.kind} ${id ?? job ?? dispute ?? node ?? `${claim.job} ${claim.node}`}`;
    assert(!once.has(name), `${name} was posted twice`);
    once.add(name);
    if (order.kind === 'hold') held.set(job, BigInt(order.amount));
    if (order.kind !== 'settle' && order.kind !== 'release') return;
    const moved = moves.reduce((sum, { amount }) => sum + BigInt(amount), 0n);
    assert.equal(
      moved,
      held.get(job ?? claim.job),
      'a hold is settled or released once and in full',
    );
    held.delete(job ?? claim.job);
  };
  const rebuilt = await verifyLedgerExport(harness.lines(), add);
  assert.equal(canonicalJson(rebuilt), canonicalJson(await harness.settlement()));
  assert.deepEqual(
    await harness.balances(),
    Object.fromEntries([...sums].map(([name, sum]) => [name, `${sum}`])),
  );
  assert.equal(acknowledged.size, 0, 'an acknowledged entry was lost');
  return answers;
}

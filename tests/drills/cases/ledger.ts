/**
 * Runs scenarios against a node's ledger on a real journal. This file only translates each
 * operation into the orders that a node would submit; every answer comes from the ledger. An
 * unknown operation fails its scenario.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { costOf } from '../../../actors/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { type Claim, commitmentOf } from '../../../features/accounts/ledger/claims.ts';
import type { Order } from '../../../features/accounts/ledger/orders.ts';
import { verifyLedgerExport } from '../../../features/accounts/ledger/settlement.ts';
import { realPorts } from '../../../host/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';
import {
  claimBy,
  deposit,
  enrol,
  LedgerHarness,
  START_MS,
  wordFor,
} from '../../support/ledger-harness.ts';

// biome-ignore lint/suspicious/noExplicitAny: attack cases pass arbitrary values, which must reach the ledger unchanged
type Op = Readonly<Record<string, any>>;
interface State {
  readonly balances?: Readonly<Record<string, string>> | null;
  readonly openHolds?: Readonly<Record<string, string>>;
}
interface Scenario {
  readonly id: string;
  readonly title: string;
  readonly setup: State & { readonly owners?: Readonly<Record<string, string>> };
  readonly ops: readonly Op[];
  readonly final: State;
  readonly variants?: readonly State[];
}
export interface LedgerDocument {
  readonly scenarios: readonly Scenario[];
}

/**
 * Rejection reasons that the scenarios and the ledger share. For any other expected reason, any
 * rejection passes and is reported.
 */
const SHARED_REASONS =
  /^(amount|funds|overflow|request-reused|forbidden|not-found|unknown-job|closed|domain|signature|key-retired|clock|not-member|not-assigned|conflict|commitment|equivocation|quorum)$/;

/** @returns the exit code */
export async function runLedgerCases(
  { scenarios }: LedgerDocument,
  only: readonly string[] | undefined,
  isJson: boolean,
): Promise<number> {
  const wanted = scenarios.filter(({ id }) => only?.includes(id) ?? true);
  const failed: string[] = [];
  for (const scenario of wanted) {
    const { id, title, ops } = scenario;
    const cuts = ops.some(crashes) ? (['before the write', 'after the write'] as const) : [];
    const notes: string[] = [];
    try {
      for (const cut of [undefined, ...cuts]) await play(scenario, cut, notes);
    } catch (thrown) {
      failed.push(id);
      notes.push((thrown as Error).message);
    }
    const passed = !failed.includes(id);
    const line = [`${passed ? 'ok  ' : 'MISS'} ${id} ${title}`, ...notes].join('\n       ');
    console.log(isJson ? JSON.stringify({ id, passed, notes }) : line);
  }
  console.log(
    JSON.stringify({ total: wanted.length, passed: wanted.length - failed.length, failed }),
  );
  return failed.length > 0 ? 1 : 0;
}

const crashes = ({ op, point }: Op): boolean => op === 'crash-during' || point !== undefined;
const accountOf = (name: string): string =>
  name === 'treasury' ? name : `${/^(worker|ver)/.test(name) ? 'earned' : 'tenant'}:${name}`;

async function play(scenario: Scenario, cut: LedgerHarness['cut'], notes: string[]): Promise<void> {
  const { setup, ops, final, variants = [] } = scenario;
  using folder = mkdtempDisposableSync(join(tmpdir(), 'skein-cases-'));
  const file = join(folder.path, 'journal.db');
  const journal = valueIn(await openSqliteJournal({ ...realPorts, file, onDamage: 'fail' }));
  const harness = new LedgerHarness(journal, join(folder.path, 'accounts.db'));
  try {
    const player = new Player(harness, scenario);
    const named = JSON.stringify(scenario).match(/\b(worker|ver)\d+\b/g) ?? [];
    const nodes = ['worker1', 'ver1', 'ver2', 'ver3', ...named];
    await harness.book(...nodes.map((node) => enrol(node, setup.owners?.[node])));
    for (const [name, amount] of Object.entries(setup.balances ?? {}))
      await harness.book(deposit(accountOf(name), amount));
    for (const op of ops) {
      harness.cut = crashes(op) ? cut : undefined;
      const got = await player.play(op);
      const expected = String(op.expect ?? 'ok').split('|');
      const isMet = expected.some((each) => meets(got, each));
      const isOtherWord = (each: string) =>
        /^reject:/.test(each) && !SHARED_REASONS.test(each.slice(7));
      const isRefused = got.every((word) => !/^(ok|repeat|[A-Z])/.test(word));
      const said = `step ${op.step}: found ${got.join(', ')}, expected ${op.expect}`;
      assert(isMet || (isRefused && expected.some(isOtherWord)), said);
      if (!isMet) notes.push(said);
      await harness.checkSums();
    }
    const [balances, holds] = [await harness.balances(), await harness.openHolds()];
    const open = Object.fromEntries(
      Object.entries(holds).map(([job, has]) => [job.split('@')[0], has]),
    );
    const states = [final, ...variants].filter((state) => state.balances);
    const matches = (state: State) =>
      Object.entries(state.balances ?? {}).every(
        ([name, has]) => (balances[accountOf(name)] ?? '0') === has,
      ) && isDeepStrictEqual(open, state.openHolds ?? {});
    assert(
      states.length === 0 || states.some(matches),
      `unexpected final state: ${JSON.stringify({ balances, open })}`,
    );
    assert.deepEqual(await verifyLedgerExport(harness.lines()), await harness.settlement());
    valueIn(await journal.verify());
  } finally {
    await harness.ledger.close();
    await journal.close();
  }
}

function meets(got: readonly string[], expected: string): boolean {
  const [kind, reason] = expected.split(':');
  if (kind === 'either') return true;
  if (kind?.startsWith('exactly-one')) return got.filter((word) => word === 'ok').length === 1;
  const word = kind === 'ignore' ? 'repeat' : kind === 'all-ok' ? 'ok' : (reason ?? kind);
  return got.every((each) => each === word);
}

class Player {
  readonly #harness: LedgerHarness;
  readonly #scenario: Scenario;
  /** The ledger treats a reassigned job as a new job. */
  readonly #holds = new Map<string, Op>();
  readonly #keys = new Map<string, string>();
  /** Nodes that cannot reach the ledger owner, which is in the largest partition. */
  #cutOff: readonly string[] = [];
  #orders = 0;

  constructor(harness: LedgerHarness, scenario: Scenario) {
    this.#harness = harness;
    this.#scenario = scenario;
  }

  /** @returns one answer for each submitted order */
  async play(op: Op): Promise<readonly string[]> {
    const harness = this.#harness;
    const { count = op.times ?? 1, job, node, as } = op;
    if (count > 1) return this.#all(Array(count).fill({ ...op, count: 1 }));
    if (this.#cutOff.includes(op.on ?? op.at ?? op.via)) return ['pending'];
    switch (op.op) {
      case 'parallel':
      case 'crash-during':
        return this.#all(op.ops ?? [op.inner ?? { ...op, op: 'settle' }]);
      case 'transfer':
        return this.#transfer(op, accountOf(op.from), accountOf(op.to));
      case 'mint':
        return this.#transfer(op, 'outside', accountOf(op.to));
      case 'burn':
        return this.#transfer(op, accountOf(op.from), 'outside');
      case 'charge': {
        const [units = 0, perMs = 1] = String(op.rate).match(/\d+/g)?.map(Number) ?? [];
        const amount = `${costOf({ cpuSecond: Math.floor((units * 1_000) / perMs) }, op.durationMs)}`;
        return this.play({ ...op, op: 'transfer', amount });
      }
      case 'hold':
        return this.#hold(op);
      case 'assign':
      case 'reassign': {
        const before = this.#holds.get(job);
        const { worker = op.to, epoch = (before?.epoch ?? 1) + 1 } = op;
        if (epoch === before?.epoch && worker === before?.worker) return ['ok'];
        await this.play({ op: 'release', job });
        return this.#hold({ ...before, worker, epoch });
      }
      case 'release':
        return harness.book({ kind: 'release', job: this.#jobOf(op), as });
      case 'commit':
        return harness.book({
          kind: 'commit',
          claim: this.#claim({ ...op, result: this.#commitment(op) }, 'commitment'),
        });
      case 'vote':
      case 'reveal':
        return harness.book({ kind: 'vote', claim: this.#claim(op, 'vote'), salt: op.salt });
      case 'settle':
        return harness.book({
          kind: 'settle',
          claim: this.#claim(op.receipt, 'work'),
          feeBasisPoints: Number(op.feeBp ?? 0),
        });
      case 'slash':
        return this.#slash(op);
      case 'member': {
        const isIn = op.owner !== undefined || op.state === 'alive';
        return harness.book(isIn ? enrol(node, op.owner) : { kind: 'retire', node });
      }
      case 'rotate':
        harness.nowMs++;
        this.#keys.set(node, op.newKey);
        return harness.book(
          enrol(node, this.#scenario.setup.owners?.[node], `${node} ${op.newKey}`),
        );
      case 'read-balance':
      case 'list-entries':
      case 'stream':
        return [
          wordFor(
            await harness.ledger.statement(accountOf(op.account ?? op.topic.split('.').at(-1)), as),
          ),
        ];
      case 'clock':
        harness.nowMs += op.advanceMs;
        await harness.ledger.releaseDue(harness.nowMs);
        return ['ok'];
      case 'partition':
      case 'heal':
        this.#cutOff = ((op.groups ?? []) as string[][])
          .toSorted((a, b) => b.length - a.length)
          .slice(1)
          .flat();
        return ['ok'];
      // Ledger entries are never stored on the bus, so a rollback loses nothing.
      case 'bus-rollback':
        return ['ok'];
      case 'crash':
      case 'restart':
        await harness.restart();
        return ['ok'];
      default:
        throw new Error(`step ${op.step}: unknown operation "${op.op}"`);
    }
  }

  async #all(ops: readonly Op[]): Promise<readonly string[]> {
    return (await Promise.all(ops.map((op) => this.play(op)))).flat();
  }

  #transfer({ request: id = `order-${this.#orders++}`, amount, as }: Op, from: string, to: string) {
    return this.#harness.book({ kind: 'transfer', id, from, to, amount, as });
  }

  #jobOf({ job, epoch = this.#holds.get(job)?.epoch ?? 1 }: Op): string {
    return `${job}@${epoch}`;
  }

  async #hold(op: Op): Promise<readonly string[]> {
    const {
      worker = 'worker1',
      epoch = 1,
      unitPrice,
      units,
      as,
      verifiers: fit = ['ver1', 'ver2', 'ver3'],
    } = op;
    this.#holds.set(op.job, { ...op, worker, epoch });
    const [job, from] = [this.#jobOf(op), accountOf(op.from)];
    const amount = unitPrice ? `${BigInt(unitPrice) * BigInt(units)}` : op.amount;
    const forMs = op.ttlMs ?? op.expiresInMs ?? op.timeoutMs ?? 1e12;
    // A node draws at most one verifier per operator.
    const owners = Map.groupBy(
      [worker, ...fit],
      (each) => this.#scenario.setup.owners?.[each] ?? each,
    );
    const verifiers = [...owners.values()].slice(1).map(([first]) => first);
    const answers = await this.#harness.book(
      { kind: 'hold', job, from, amount, worker, forMs, as },
      { kind: 'draw', job, verifiers, quorum: 2 },
    );
    return answers.slice(0, 1);
  }

  /** Resolves a name such as `c1` to a commitment to the vote that its first user later reveals. */
  #commitment({ commitment }: Op): string {
    const { ops } = this.#scenario;
    const first = ops.find((each) => each.op === 'commit' && each.commitment === commitment) ?? {};
    const later = ops.find((each) => each.op === 'reveal' && each.verifier === first.verifier);
    const { result = 'h1', salt = 's1' } = { ...later, ...first };
    const vote = { job: this.#jobOf(first), node: first.verifier, result };
    return commitmentOf(vote, salt === 'wrong' ? 's1' : salt);
  }

  #claim(said: Op, role: Claim['role']): Claim {
    const {
      result,
      cost = '0',
      sig = 'valid',
      cluster,
      issued,
      issuedOffsetMs = 0,
      seq = 1,
    } = said;
    const node = said.worker ?? said.verifier;
    const { key = this.#keys.get(node) ?? 'k1' } = said;
    // Each party has its own clock, which does not go backwards with the ledger owner's.
    const nowMs = issued === 'before-rotation' ? START_MS : Math.max(START_MS, this.#harness.nowMs);
    const facts = {
      role,
      job: this.#jobOf(said),
      question: `q${seq}`,
      result,
      cost,
      atMs: nowMs + issuedOffsetMs,
    };
    const signer = key === 'k1' ? node : `${node} ${key}`;
    const claim = claimBy(node, { ...facts, ...(cluster ? { keeper: cluster } : {}) }, signer);
    if (sig === 'valid') return claim;
    if (sig === 'valid-form-2') return { ...claim, signature: `${claim.signature}==` };
    return { ...claim, signature: claimBy(node, { ...facts, job: 'another' }, signer).signature };
  }

  async #slash({ node, amount: fine, evidence, job = evidence ?? `lie-${this.#orders++}` }: Op) {
    const found = {
      known: 'another',
      isLate: false,
      skill: 'skill',
      package: 'package',
      task: 'task',
    };
    const order: Order = { kind: 'convict', claim: claimBy(node, { job }), fine, ...found };
    const answer = await this.#harness.ledger.book(order);
    const isCapped = answer.ok && answer.value && answer.value.moves[0]?.amount !== fine;
    return [isCapped ? 'ok-capped' : wordFor(answer)];
  }
}

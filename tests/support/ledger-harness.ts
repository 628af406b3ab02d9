/** A ledger with signing parties, on a journal that a test can fail before or after a write. */
import { simulatedKey } from '../../chaos/environment/simulated-identity.ts';
import {
  canonicalJson,
  type Journal,
  type NodeId,
  type Result,
  valueIn,
} from '../../contracts/index.ts';
import { type Claim, signClaim } from '../../features/accounts/ledger/claims.ts';
import { Ledger } from '../../features/accounts/ledger/ledger.ts';
import type { Order } from '../../features/accounts/ledger/orders.ts';
import { sealOf, settlementOf } from '../../features/accounts/ledger/settlement.ts';
import { realPorts } from '../../host/index.ts';
import { memoryJournal, unavailable } from '../../store/index.ts';
import { keyText } from '../../transport/index.ts';

export const KEEPER = simulatedKey('keeper');
export const START_MS = Date.UTC(2027, 0, 1);

export const claimBy = (node: string, said: Partial<Claim> = {}, key = node): Claim =>
  signClaim(
    {
      role: 'work',
      keeper: KEEPER.id,
      job: 'j1',
      question: 'q',
      result: 'h1',
      cost: '0',
      atMs: START_MS,
      ...said,
    },
    { ...simulatedKey(key), id: node as NodeId },
  );

export const enrol = (node: string, operator = node, key = node): Order => ({
  kind: 'enrol',
  node,
  operator,
  key: keyText(simulatedKey(key).publicKey),
});

export const deposit = (to: string, amount: string, id = to.replace(':', '-')): Order => ({
  kind: 'transfer',
  id,
  from: 'outside',
  to,
  amount,
});

/** Summarizes a result as `ok`, `repeat`, or the reason for its rejection. */
export function wordFor(answer: Result<unknown>): string {
  if (answer.ok) return answer.value === null ? 'repeat' : 'ok';
  const { code, details } = answer.error;
  return (
    Object(details).rule ??
    { FUNDS_SHORT: 'funds', ACCOUNT_NOT_FOUND: 'not-found' }[code as string] ??
    code
  );
}

export class LedgerHarness {
  nowMs = START_MS;
  /** Makes the next append fail at this point. */
  cut: 'before the write' | 'after the write' | undefined;
  ledger: Ledger;
  readonly #journal: Journal;
  readonly #file: string | undefined;

  constructor(journal: Journal = memoryJournal(realPorts), file?: string) {
    this.#journal = journal;
    this.#file = file;
    this.ledger = this.#open();
  }

  #open(): Ledger {
    const append: Journal['append'] = async (...given) => {
      const { cut } = this;
      this.cut = undefined;
      if (!cut) return this.#journal.append(...given);
      if (cut === 'after the write') await this.#journal.append(...given);
      return unavailable(`cut off ${cut}`);
    };
    return new Ledger({
      keeper: KEEPER.id,
      journal: { append, read: this.#journal.read },
      file: this.#file,
      clock: { wallMs: () => this.nowMs },
      timers: realPorts.timers,
    });
  }

  async restart(): Promise<void> {
    await this.ledger.close();
    this.ledger = this.#open();
  }

  /** Posts the orders concurrently. */
  book(...orders: readonly Order[]): Promise<readonly string[]> {
    return Promise.all(orders.map((order) => this.ledger.book(order).then(wordFor)));
  }

  async settlement() {
    return valueIn(await this.ledger.read(settlementOf));
  }

  async balances(): Promise<Record<string, string>> {
    const { accounts } = await this.settlement();
    return Object.fromEntries(accounts.map(({ account, balance }) => [account, balance]));
  }

  async openHolds(): Promise<Record<string, string>> {
    const open = await this.ledger.read(({ tables }) =>
      tables.all('open').map(([job]) => [job, tables.get('job', job)?.amount]),
    );
    return Object.fromEntries(valueIn(open));
  }

  /**
   * Throws unless the balances sum to zero, none is negative, and the held amount matches the open
   * jobs.
   */
  async checkSums(): Promise<void> {
    const sum = (all: object) => Object.values(all).reduce((so, each) => so + BigInt(each), 0n);
    const { outside = '0', ...inside } = await this.balances();
    if (sum(inside) !== -BigInt(outside)) throw new Error('units were created or lost');
    if (Object.values(inside).some((each) => BigInt(each) < 0n))
      throw new Error('a balance is negative');
    if (sum(await this.openHolds()) !== BigInt(inside.held ?? 0))
      throw new Error('the held amount does not match the open holds');
  }

  /** Yields the lines of the ledger's export file. */
  async *lines(): AsyncGenerator<string> {
    const seal = valueIn(await this.ledger.read((books) => sealOf(books, KEEPER)));
    yield canonicalJson(seal);
    for (let after = 0; after < seal.entries;) {
      const page = valueIn(await this.ledger.entries(after));
      yield* page.map(canonicalJson);
      after += page.length;
    }
  }
}

/** One order of each kind that moves units, with their prerequisites. */
export const SAMPLE_ORDERS: readonly Order[] = [
  ...['w', 'v'].map((node) => enrol(node)),
  deposit('tenant:a', '100'),
  deposit('stake:w', '50'),
  { kind: 'hold', job: 'j1', from: 'tenant:a', amount: '40', worker: 'w', forMs: 60_000 },
  { kind: 'draw', job: 'j1', verifiers: ['v'], quorum: 1 },
  { kind: 'vote', claim: claimBy('v', { role: 'vote', cost: '5' }) },
  { kind: 'settle', claim: claimBy('w', { cost: '30' }), feeBasisPoints: 1_000 },
  { kind: 'hold', job: 'j2', from: 'tenant:a', amount: '10', worker: 'w', forMs: 60_000 },
  { kind: 'release', job: 'j2' },
  {
    kind: 'convict',
    claim: claimBy('w', { cost: '30' }),
    known: 'h2',
    fine: '20',
    isLate: true,
    skill: 'add@1.0.0',
    package: 'p',
    task: 'run/add/0',
  },
];

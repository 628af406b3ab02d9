/**
 * The double-entry rules for jobs. An entry depends only on the earlier entries, an order and a
 * time. The ledger owner, its later incarnations and any third party that verifies the ledger all
 * run this code and produce the same bytes.
 *
 * A job goes through hold, optionally draw and votes, and then settle or release. A dispute goes
 * through convict and optionally dismiss.
 *
 * Each rule validates first, then moves funds, then writes its rows, so a rejected order changes
 * nothing.
 */
import { hash } from 'node:crypto';
import {
  canonicalJson,
  failure,
  type LedgerRule,
  type Result,
  SkeinException,
  success,
} from '../../../contracts/index.ts';
import { nodeIdOf } from '../../../transport/index.ts';
import { CLAIM_SKEW_MS, type Claim, commitmentOf, hasValidSignature } from './claims.ts';
import { HELD, type Order, type OrderOf, OUTSIDE, readOrder, refused, TREASURY } from './orders.ts';
import type { Job, Move, Rows, Tables } from './tables.ts';

/** A posted order. Entries are immutable. */
export interface Entry {
  /** Counts from 1 without gaps. The number orders the entries; the time does not. */
  readonly number: number;
  /** When the order was posted, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  /** The order that was posted. */
  readonly order: Order;
  /** The amounts that the order moved between accounts. */
  readonly moves: readonly Move[];
  /** The hex SHA-256 of the previous hash and the rest of this entry. */
  readonly hash: string;
}

const NODE_ID = /^n-[a-z2-7]{16}$/;
/** The total of all accounts fits a signed 64-bit integer, so that other systems can import it. */
const UNITS_MAX = 2n ** 63n - 1n;
const RECENT_ENTRIES = 20;

/** The ID depends only on job and node, so a node is charged at most once per job. */
export const disputeIdOf = ({ job, node }: Pick<Claim, 'job' | 'node'>): string =>
  `dispute-${hash('sha256', `${job} ${node}`).slice(0, 16)}`;

/** Applies orders to the tables of one node's ledger. The caller commits the tables. */
export class LedgerState {
  readonly keeper: string;
  readonly tables: Tables;
  #atMs = 0;

  constructor(keeper: string, tables: Tables) {
    this.keeper = keeper;
    this.tables = tables;
  }

  get head(): Rows['head'] {
    return this.tables.get('head', '') ?? { count: 0, hash: hash('sha256', this.keeper) };
  }

  balanceOf(account: string): bigint {
    return BigInt(this.tables.get('account', account)?.balance ?? 0);
  }

  /**
   * Returns the new entry, or null if the order was already posted. Fails with ORDER_REFUSED,
   * FUNDS_SHORT or DISPUTE_NOT_FOUND.
   */
  book(given: unknown, atMs: number): Result<Entry | null> {
    const read = readOrder(given);
    if (!read.ok) return read;
    this.#atMs = atMs;
    try {
      return success(this.#post(read.value));
    } catch (thrown) {
      if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
      throw thrown;
    }
  }

  /**
   * Posts the order of an entry again. Returns a description of the problem if the entry does not
   * follow from the earlier ones.
   */
  replay(entry: Entry): string | undefined {
    const place = `entry ${this.head.count + 1}`;
    const isTimed = Number.isInteger(entry?.atMs) && entry.atMs >= 0 && entry.atMs <= 8e15;
    if (!isTimed) return `${place} has no valid timestamp`;
    const replayed = this.book(entry.order, entry.atMs);
    if (!replayed.ok) return `${place}: ${replayed.error.message}`;
    if (replayed.value === null) return `${place} repeats an order that was already posted`;
    const isSame = canonicalJson(replayed.value) === canonicalJson(entry);
    return isSame ? undefined : `${place} does not follow from its order and the entries before it`;
  }

  #post(order: Order): Entry | null {
    const { tables, head } = this;
    if ('claim' in order) this.#verifyClaim(order.claim);
    this.#authorise(order);
    const [identity, fields] = identityOf(order);
    const content = hash('sha256', canonicalJson(fields), 'base64');
    const [before, contentBefore] = tables.get('booked', identity) ?? [];
    if (contentBefore === content) return null;
    const isOfParty = order.kind === 'enrol' || order.kind === 'retire';
    const rule = 'claim' in order ? 'equivocation' : 'request-reused';
    must(
      !before || isOfParty,
      rule,
      `entry ${before} already records "${identity}" with different content`,
    );
    const moves = this.#apply(order);
    const entry = { number: head.count + 1, atMs: this.#atMs, order, moves };
    const chained = hash('sha256', `${head.hash}${canonicalJson(entry)}`);
    tables.set('booked', identity, [entry.number, content]);
    tables.set('head', '', { count: entry.number, hash: chained });
    return { ...entry, hash: chained };
  }

  #apply(order: Order): readonly Move[] {
    switch (order.kind) {
      case 'transfer':
        must(order.amount !== '0', 'amount', 'the amount of a transfer must be at least 1');
        must(order.from !== order.to, 'shape', 'a transfer needs two different accounts');
        return this.#move([move(order.from, order.to, order.amount)]);
      case 'enrol':
        return this.#enrol(order);
      case 'retire':
        this.tables.set('party', order.node, { ...this.#member(order.node), isRetired: true });
        return [];
      case 'hold':
        return this.#hold(order);
      case 'draw':
        return this.#draw(order);
      case 'commit':
      case 'vote':
        return this.#vote(order);
      case 'settle':
        return this.#settle(order);
      case 'release':
        return this.#close(order.job, order.known, []);
      case 'convict':
        return this.#convict(order);
      case 'dismiss':
        return this.#dismiss(order.dispute);
    }
  }

  // --- authorisation

  #authorise(order: Order): void {
    if (!('as' in order) || order.as === undefined) return;
    const { from } = order.kind === 'release' ? (this.tables.get('job', order.job) ?? {}) : order;
    must(
      from === `tenant:${order.as}`,
      'forbidden',
      `tenant ${order.as} may spend only from its own account`,
    );
  }

  #verifyClaim(claim: Claim): void {
    const { keeper, node, key, atMs } = claim;
    must(hasValidSignature(claim), 'signature', `${node} did not sign the claim`);
    must(keeper === this.keeper, 'domain', `the claim was signed for the ledger of ${keeper}`);
    const party = this.tables.get('party', node);
    must(party, 'not-member', `${node} is not a member`);
    if (key === party.key) return;
    must(key === party.former?.key, 'signature', `the key does not belong to ${node}`);
    must(
      atMs < party.former.untilMs,
      'key-retired',
      `${node} had already replaced the key when the claim was signed`,
    );
  }

  #member(node: string): Rows['party'] {
    const party = this.tables.get('party', node);
    must(party && !party.isRetired, 'not-member', `${node} is not a member`);
    return party;
  }

  #enrol({ node, key, operator }: OrderOf<'enrol'>): readonly Move[] {
    // Without this check the ledger owner could sign as any node. Only a party named by a program,
    // rather than by a node ID, can rotate its key.
    const isOwn = !NODE_ID.test(node) || nodeIdOf(Buffer.from(key, 'base64url')) === node;
    must(isOwn, 'signature', `the key does not belong to ${node}`);
    const before = this.tables.get('party', node);
    const isRotated = before !== undefined && before.key !== key;
    const former = isRotated ? { key: before.key, untilMs: this.#atMs } : before?.former;
    this.tables.set('party', node, { key, operator, former });
    return [];
  }

  // --- jobs

  #hold({ job, from, amount, worker, forMs }: OrderOf<'hold'>): readonly Move[] {
    must(amount !== '0', 'amount', 'the amount of a hold must be at least 1');
    must(from !== OUTSIDE, 'forbidden', 'a job must be paid from an account in this ledger');
    this.#member(worker);
    const moves = this.#move([move(from, HELD, amount)]);
    const atMs = this.#atMs;
    this.tables.set('job', job, { from, amount, worker, atMs, commitments: [], votes: [] });
    this.tables.set('open', job, { untilMs: atMs + forMs });
    return moves;
  }

  #job(id: string): Job {
    const job = this.tables.get('job', id);
    must(job, 'unknown-job', `there is no hold for ${id}`);
    return job;
  }

  #open(id: string): Job {
    const job = this.#job(id);
    must(!job.paid, 'closed', `the hold for ${id} is already closed`);
    return job;
  }

  /** Returns the open job that a claim refers to, provided that the hold has not expired. */
  #claimed({ job: id, node, role, atMs }: Claim, wanted: Claim['role']): Job {
    must(role === wanted, 'domain', `the claim was signed with role ${role}, expected ${wanted}`);
    const job = this.#open(id);
    this.#member(node);
    const { untilMs = 0 } = this.tables.get('open', id) ?? {};
    must(this.#atMs <= untilMs, 'expired', `the hold for ${id} has expired`);
    // The ledger owner's clock may have been set back since the hold.
    const aheadMs = atMs - Math.max(this.#atMs, job.atMs);
    must(aheadMs <= CLAIM_SKEW_MS, 'clock', `the clock of ${node} is ${aheadMs} ms ahead`);
    return job;
  }

  #draw({ job: id, verifiers, quorum }: OrderOf<'draw'>): readonly Move[] {
    const job = this.#open(id);
    const operators = new Set(
      [job.worker, ...verifiers].map((each) => this.#member(each).operator),
    );
    const areIndependent = operators.size === verifiers.length + 1;
    must(areIndependent, 'conflict', 'the worker and all verifiers must have different operators');
    this.tables.set('job', id, { ...job, drawn: { verifiers, quorum } });
    return [];
  }

  #vote(order: OrderOf<'commit'> | OrderOf<'vote'>): readonly Move[] {
    const { job: id, node, result, cost } = order.claim;
    const job = this.#claimed(order.claim, order.kind === 'vote' ? 'vote' : 'commitment');
    const others = [job.worker, ...(job.drawn?.verifiers ?? []).filter((each) => each !== node)];
    const { operator } = this.#member(node);
    const isIndependent = others.every(
      (each) => this.tables.get('party', each)?.operator !== operator,
    );
    must(isIndependent, 'conflict', `the operator of ${node} already takes part in ${id}`);
    must(
      job.drawn?.verifiers.includes(node),
      'not-drawn',
      `${node} was not selected to verify ${id}`,
    );
    const { commitments, votes } = job;
    if (order.kind === 'commit') {
      must(votes.length === 0, 'commitment', 'a vote has already been revealed');
      this.tables.set('job', id, { ...job, commitments: [...commitments, { node, result }] });
      return [];
    }
    const sealed = commitments.find((each) => each.node === node)?.result;
    const isOpen = commitments.length === 0 && order.salt === undefined;
    const matchesCommitment = isOpen || sealed === commitmentOf(order.claim, order.salt ?? '');
    must(matchesCommitment, 'commitment', `${node} did not commit to this vote`);
    const all = [...votes, { node, result, cost }];
    const costs = sum(all.map((each) => each.cost));
    must(
      costs <= BigInt(job.amount),
      'over-hold',
      `the votes cost ${costs}, but only ${job.amount} is held`,
    );
    this.tables.set('job', id, { ...job, votes: all });
    return [];
  }

  #settle({ claim, known, feeBasisPoints = 0 }: OrderOf<'settle'>): readonly Move[] {
    const { job: id, node, result } = claim;
    must(this.#job(id).worker === node, 'not-assigned', `${id} was not assigned to ${node}`);
    const job = this.#claimed(claim, 'work');
    const cost = BigInt(claim.cost);
    must(
      cost <= BigInt(job.amount),
      'over-hold',
      `the job costs ${cost}, but only ${job.amount} is held`,
    );
    const [agreeing, quorum] = [this.#votesFor(job, result).length, job.drawn?.quorum ?? 0];
    if (known !== undefined)
      must(known === result, 'quorum', 'the ledger owner computed a different result');
    else
      must(
        agreeing >= quorum,
        'quorum',
        `${agreeing} verifiers agree, but the quorum is ${quorum}`,
      );
    const fee = (cost * BigInt(feeBasisPoints)) / 10_000n;
    const pay = [move(HELD, `earned:${node}`, cost - fee), move(HELD, TREASURY, fee)];
    return this.#close(id, result, pay);
  }

  #votesFor({ votes }: Job, result: string | undefined): Job['votes'] {
    const isMember = (node: string) => !this.tables.get('party', node)?.isRetired;
    return votes.filter((vote) => vote.result === result && isMember(vote.node));
  }

  /**
   * Correct verifiers are paid whether or not the worker was correct, so agreeing earns no more
   * than objecting.
   */
  #close(id: string, result: string | undefined, ofWorker: readonly Move[]): readonly Move[] {
    const job = this.#open(id);
    const right = this.#votesFor(job, result);
    const pay = [...ofWorker, ...right.map(({ node, cost }) => move(HELD, `earned:${node}`, cost))];
    const rest = BigInt(job.amount) - sum(pay.map(({ amount }) => amount));
    must(rest >= 0n, 'over-hold', `the payments exceed the hold of ${job.amount} by ${-rest}`);
    const paid = this.#move([...pay, move(HELD, job.from, rest)]);
    this.tables.set('job', id, { ...job, paid });
    this.tables.set('open', id, undefined);
    return paid;
  }

  // --- disputes

  /**
   * Refunds the tenant first and then pays the fine to the treasury, both as far as the node's
   * balances allow.
   */
  #convict({ kind: _, ...order }: OrderOf<'convict'>): readonly Move[] {
    const { job, node, result, role } = order.claim;
    must(role !== 'commitment', 'domain', 'a commitment is not a result');
    must(!order.claim.limitTouched, 'quorum', 'a resource limit may have affected the result');
    must(order.known !== result, 'quorum', `the ledger owner computed the same result as ${node}`);
    must(!this.tables.get('open', job), 'conflict', `the hold for ${job} must be closed first`);
    const [earned, stake] = [`earned:${node}`, `stake:${node}`];
    const { from: tenant = TREASURY, paid = [], worker } = this.tables.get('job', job) ?? {};
    const got = (account: string) => BigInt(paid.find(({ to }) => to === account)?.amount ?? 0);
    const charged = [
      ...this.#seize([earned, stake], tenant, got(earned)),
      ...this.#seize([TREASURY], tenant, node === worker ? got(TREASURY) : 0n),
      ...this.#seize([stake, earned], TREASURY, BigInt(order.fine)),
    ];
    const id = disputeIdOf(order.claim);
    this.tables.set('dispute', id, { ...order, id, atMs: this.#atMs, charged, isDismissed: false });
    return charged;
  }

  #dismiss(id: string): readonly Move[] {
    const dispute = this.tables.get('dispute', id);
    if (!dispute) throw new SkeinException(failure('DISPUTE_NOT_FOUND', { id }).error);
    const moves = this.#move(dispute.charged.map(({ from, to, amount }) => move(to, from, amount)));
    this.tables.set('dispute', id, { ...dispute, isDismissed: true });
    return moves;
  }

  // --- balances

  /** Takes the amount from the accounts in order, never more than each holds. */
  #seize(accounts: readonly string[], to: string, wanted: bigint): readonly Move[] {
    let left = wanted;
    return accounts.flatMap((from) => {
      const has = this.balanceOf(from);
      // biome-ignore lint/complexity/useMathMinMax: it takes no bigint
      const taken = has < left ? has : left;
      left -= taken;
      return this.#move([move(from, to, taken)]);
    });
  }

  /** Applies all moves or none. No other method changes a balance. */
  #move(wanted: readonly Move[]): readonly Move[] {
    const moves = wanted.filter(({ amount }) => amount !== '0');
    const after = new Map<string, bigint>();
    for (const { from, to, amount } of moves) {
      after.set(from, (after.get(from) ?? this.balanceOf(from)) - BigInt(amount));
      after.set(to, (after.get(to) ?? this.balanceOf(to)) + BigInt(amount));
    }
    for (const [account, balance] of after) {
      if (balance >= 0n || account === OUTSIDE) continue;
      const has = this.balanceOf(account);
      const short = { keeper: this.keeper, account, has: `${has}`, needs: `${has - balance}` };
      throw new SkeinException(failure('FUNDS_SHORT', short).error);
    }
    const isBounded = (after.get(OUTSIDE) ?? 0n) >= -UNITS_MAX;
    must(isBounded, 'overflow', 'the total of all accounts must stay below 2^63 units');
    const number = this.head.count + 1;
    for (const [account, balance] of after) {
      const { recent: before = [] } = this.tables.get('account', account) ?? {};
      const recent = [...before.filter((each) => each !== number), number].slice(-RECENT_ENTRIES);
      this.tables.set('account', account, { balance: `${balance}`, recent });
    }
    return moves;
  }
}

/**
 * Returns the identity of an order, and the content that must match for a second order with that
 * identity to count as a retry.
 */
function identityOf(order: Order): readonly [string, unknown] {
  switch (order.kind) {
    case 'transfer':
      return [`transfer ${order.id}`, order];
    case 'enrol':
    case 'retire':
      return [`party ${order.node}`, order];
    case 'hold':
    case 'draw':
      return [`${order.kind} ${order.job}`, order];
    case 'release':
      return [`release ${order.job}`, null];
    case 'convict':
      return [disputeIdOf(order.claim), null];
    case 'dismiss':
      return [`dismiss ${order.dispute}`, null];
    default: {
      const { job, node, role, question, result, cost } = order.claim;
      return [`${order.kind} ${job} ${node}`, [role, question, result, cost]];
    }
  }
}

function must(condition: unknown, rule: LedgerRule, reason: string): asserts condition {
  if (!condition) throw new SkeinException(refused(rule, reason).error);
}

const move = (from: string, to: string, amount: bigint | string): Move => ({
  from,
  to,
  amount: `${amount}`,
});

const sum = (amounts: readonly string[]): bigint =>
  amounts.reduce((all, each) => all + BigInt(each), 0n);

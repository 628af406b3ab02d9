/**
 * The rules of double-entry books for jobs. An entry follows from the entries before it, an order and a time, and from nothing else: the node that
 * keeps the books, its next life and a stranger who checks them all run this code, and come to the same bytes.
 *
 *     hold ──> (draw ──> vote …) ──> settle | release          convict ──> dismiss
 *
 * Each rule first refuses, then moves, then writes its rows: an order that is refused leaves nothing behind.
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
import { CLAIM_SKEW_MS, type Claim, commitmentOf, isGenuine } from './claims.ts';
import { HELD, type Order, type OrderOf, OUTSIDE, readOrder, refused, TREASURY } from './orders.ts';
import type { Job, Move, Rows, Tables } from './tables.ts';

/** An order that was booked. It never changes. */
export interface Entry {
  /** From 1, without gaps. This gives the order; the time does not. */
  readonly number: number;
  readonly atMs: number;
  readonly order: Order;
  readonly moves: readonly Move[];
  /** SHA-256, hex, over the hash before it and the rest of this entry. */
  readonly hash: string;
}

const NODE_ID = /^n-[a-z2-7]{16}$/;
/** All accounts together fit into 64 bits with a sign, for whoever imports them. */
const UNITS_MAX = 2n ** 63n - 1n;
const RECENT_ENTRIES = 20;

/** A node is charged once for a job. */
export const disputeIdOf = ({ job, node }: Pick<Claim, 'job' | 'node'>): string =>
  `dispute-${hash('sha256', `${job} ${node}`).slice(0, 16)}`;

/** The books of one node, over tables that somebody else commits. */
export class Books {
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

  /** @returns the new entry; null when the books have the order already. Failures: ORDER_REFUSED, FUNDS_SHORT, DISPUTE_NOT_FOUND. */
  book(given: unknown, atMs: number): Result<Entry | null> {
    const read = readOrder(given);
    if (!read.ok) return read;
    this.#atMs = atMs;
    try {
      return success(this.#book(read.value));
    } catch (thrown) {
      if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
      throw thrown;
    }
  }

  /** Books the order of an entry again. @returns why the entry does not follow from those before it */
  replay(entry: Entry): string | undefined {
    const place = `entry ${this.head.count + 1}`;
    const isTimed = Number.isInteger(entry?.atMs) && entry.atMs >= 0 && entry.atMs <= 8e15;
    if (!isTimed) return `${place} has no time`;
    const again = this.book(entry.order, entry.atMs);
    if (!again.ok) return `${place}: ${again.error.message}`;
    if (again.value === null) return `${place} books something a second time`;
    const isSame = canonicalJson(again.value) === canonicalJson(entry);
    return isSame ? undefined : `${place} does not follow from its order and the entries before it`;
  }

  #book(order: Order): Entry | null {
    const { tables, head } = this;
    if ('claim' in order) this.#believe(order.claim);
    this.#authorise(order);
    const [identity, said] = identityOf(order);
    const content = hash('sha256', canonicalJson(said), 'base64');
    const [before, saidBefore] = tables.get('booked', identity) ?? [];
    if (saidBefore === content) return null;
    const isOfParty = order.kind === 'enrol' || order.kind === 'retire';
    const rule = 'claim' in order ? 'equivocation' : 'request-reused';
    must(!before || isOfParty, rule, `entry ${before} says something else as ${identity}`);
    const moves = this.#carryOut(order);
    const entry = { number: head.count + 1, atMs: this.#atMs, order, moves };
    const chained = hash('sha256', `${head.hash}${canonicalJson(entry)}`);
    tables.set('booked', identity, [entry.number, content]);
    tables.set('head', '', { count: entry.number, hash: chained });
    return { ...entry, hash: chained };
  }

  #carryOut(order: Order): readonly Move[] {
    switch (order.kind) {
      case 'transfer':
        must(order.amount !== '0', 'amount', 'a transfer moves 1 at least');
        must(order.from !== order.to, 'shape', 'a transfer takes two accounts');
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

  // --- who may say what

  #authorise(order: Order): void {
    if (!('as' in order) || order.as === undefined) return;
    const { from } = order.kind === 'release' ? (this.tables.get('job', order.job) ?? {}) : order;
    must(from === `tenant:${order.as}`, 'forbidden', `${order.as} may spend its own units alone`);
  }

  #believe(claim: Claim): void {
    const { keeper, node, key, atMs } = claim;
    must(isGenuine(claim), 'signature', `${node} did not sign this`);
    must(keeper === this.keeper, 'domain', `it was signed for the books of ${keeper}`);
    const party = this.tables.get('party', node);
    must(party, 'not-member', `${node} is no member`);
    if (key === party.key) return;
    must(key === party.former?.key, 'signature', `the key is not that of ${node}`);
    must(atMs < party.former.untilMs, 'key-retired', `${node} had another key by then`);
  }

  #member(node: string): Rows['party'] {
    const party = this.tables.get('party', node);
    must(party && !party.isRetired, 'not-member', `${node} is no member`);
    return party;
  }

  #enrol({ node, key, operator }: OrderOf<'enrol'>): readonly Move[] {
    // Else a keeper could sign in the name of any node. Only a party that a program has named can change its key.
    const isOwn = !NODE_ID.test(node) || nodeIdOf(Buffer.from(key, 'base64url')) === node;
    must(isOwn, 'signature', `the key is not that of ${node}`);
    const before = this.tables.get('party', node);
    const isRotated = before !== undefined && before.key !== key;
    const former = isRotated ? { key: before.key, untilMs: this.#atMs } : before?.former;
    this.tables.set('party', node, { key, operator, former });
    return [];
  }

  // --- jobs

  #hold({ job, from, amount, worker, forMs }: OrderOf<'hold'>): readonly Move[] {
    must(amount !== '0', 'amount', 'a hold takes 1 at least');
    must(from !== OUTSIDE, 'forbidden', 'a job is paid from an account of these books');
    this.#member(worker);
    const moves = this.#move([move(from, HELD, amount)]);
    const atMs = this.#atMs;
    this.tables.set('job', job, { from, amount, worker, atMs, commitments: [], votes: [] });
    this.tables.set('open', job, { untilMs: atMs + forMs });
    return moves;
  }

  #job(id: string): Job {
    const job = this.tables.get('job', id);
    must(job, 'unknown-job', `nothing was held for ${id}`);
    return job;
  }

  #open(id: string): Job {
    const job = this.#job(id);
    must(!job.paid, 'closed', `the hold of ${id} has ended`);
    return job;
  }

  /** The open job that a claim is about, if the claim comes in time. */
  #claimed({ job: id, node, role, atMs }: Claim, wanted: Claim['role']): Job {
    must(role === wanted, 'domain', `it was signed as ${role}, not as ${wanted}`);
    const job = this.#open(id);
    this.#member(node);
    const { untilMs = 0 } = this.tables.get('open', id) ?? {};
    must(this.#atMs <= untilMs, 'expired', `the time for ${id} is over`);
    // The clock of the keeper may have been set back since the hold.
    const aheadMs = atMs - Math.max(this.#atMs, job.atMs);
    must(aheadMs <= CLAIM_SKEW_MS, 'clock', `the clock of ${node} is ${aheadMs} ms ahead`);
    return job;
  }

  #draw({ job: id, verifiers, quorum }: OrderOf<'draw'>): readonly Move[] {
    const job = this.#open(id);
    const operators = new Set(
      [job.worker, ...verifiers].map((each) => this.#member(each).operator),
    );
    const areApart = operators.size === verifiers.length + 1;
    must(areApart, 'conflict', 'the worker and each verifier have to be of different operators');
    this.tables.set('job', id, { ...job, drawn: { verifiers, quorum } });
    return [];
  }

  #vote(order: OrderOf<'commit'> | OrderOf<'vote'>): readonly Move[] {
    const { job: id, node, result, cost } = order.claim;
    const job = this.#claimed(order.claim, order.kind === 'vote' ? 'vote' : 'commitment');
    const others = [job.worker, ...(job.drawn?.verifiers ?? []).filter((each) => each !== node)];
    const { operator } = this.#member(node);
    const isApart = others.every((each) => this.tables.get('party', each)?.operator !== operator);
    must(isApart, 'conflict', `the operator of ${node} has its voice in ${id} already`);
    must(job.drawn?.verifiers.includes(node), 'not-drawn', `${node} was not drawn for ${id}`);
    const { commitments, votes } = job;
    if (order.kind === 'commit') {
      must(votes.length === 0, 'commitment', 'a vote can be read already');
      this.tables.set('job', id, { ...job, commitments: [...commitments, { node, result }] });
      return [];
    }
    const sealed = commitments.find((each) => each.node === node)?.result;
    const isOpen = commitments.length === 0 && order.salt === undefined;
    const isKept = isOpen || sealed === commitmentOf(order.claim, order.salt ?? '');
    must(isKept, 'commitment', `${node} did not commit to this vote`);
    const all = [...votes, { node, result, cost }];
    const costs = sum(all.map((each) => each.cost));
    must(costs <= BigInt(job.amount), 'over-hold', `${job.amount} is held, not ${costs}`);
    this.tables.set('job', id, { ...job, votes: all });
    return [];
  }

  #settle({ claim, known, feeBasisPoints = 0 }: OrderOf<'settle'>): readonly Move[] {
    const { job: id, node, result } = claim;
    must(this.#job(id).worker === node, 'not-assigned', `${id} was not given to ${node}`);
    const job = this.#claimed(claim, 'work');
    const cost = BigInt(claim.cost);
    must(cost <= BigInt(job.amount), 'over-hold', `${job.amount} is held, not ${cost}`);
    const [agreeing, quorum] = [this.#votesFor(job, result).length, job.drawn?.quorum ?? 0];
    if (known !== undefined) must(known === result, 'quorum', 'the keeper got another result');
    else must(agreeing >= quorum, 'quorum', `${agreeing} verifiers agree, and it takes ${quorum}`);
    const fee = (cost * BigInt(feeBasisPoints)) / 10_000n;
    const pay = [move(HELD, `earned:${node}`, cost - fee), move(HELD, TREASURY, fee)];
    return this.#close(id, result, pay);
  }

  #votesFor({ votes }: Job, result: string | undefined): Job['votes'] {
    const isMember = (node: string) => !this.tables.get('party', node)?.isRetired;
    return votes.filter((vote) => vote.result === result && isMember(vote.node));
  }

  /** Verifiers who were right are paid whether the worker was or not: to agree earns no more than to object. */
  #close(id: string, result: string | undefined, ofWorker: readonly Move[]): readonly Move[] {
    const job = this.#open(id);
    const right = this.#votesFor(job, result);
    const pay = [...ofWorker, ...right.map(({ node, cost }) => move(HELD, `earned:${node}`, cost))];
    const rest = BigInt(job.amount) - sum(pay.map(({ amount }) => amount));
    must(rest >= 0n, 'over-hold', `it takes ${-rest} more than the ${job.amount} that is held`);
    const paid = this.#move([...pay, move(HELD, job.from, rest)]);
    this.tables.set('job', id, { ...job, paid });
    this.tables.set('open', id, undefined);
    return paid;
  }

  // --- disputes

  /** The tenant gets back what it paid, then the treasury its fine: both as far as the node has anything. */
  #convict({ kind: _, ...order }: OrderOf<'convict'>): readonly Move[] {
    const { job, node, result, role } = order.claim;
    must(role !== 'commitment', 'domain', 'a commitment is no result');
    must(!order.claim.limitTouched, 'quorum', 'a limit may have shaped the result');
    must(order.known !== result, 'quorum', `the keeper got the same result as ${node}`);
    must(!this.tables.get('open', job), 'conflict', `the hold of ${job} has to end first`);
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

  // --- units

  /** Takes from one account after the other, and no more than each has. */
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

  /** All of them or none. Nothing else changes a balance. */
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
    must(isBounded, 'overflow', 'all accounts together hold less than 2^63 units');
    const number = this.head.count + 1;
    for (const [account, balance] of after) {
      const { recent: before = [] } = this.tables.get('account', account) ?? {};
      const recent = [...before.filter((each) => each !== number), number].slice(-RECENT_ENTRIES);
      this.tables.set('account', account, { balance: `${balance}`, recent });
    }
    return moves;
  }
}

/** What names an order, and what has to be the same for a second one of that name to be a repeat. */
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

function must(isSo: unknown, rule: LedgerRule, otherwise: string): asserts isSo {
  if (!isSo) throw new SkeinException(refused(rule, otherwise).error);
}

const move = (from: string, to: string, amount: bigint | string): Move => ({
  from,
  to,
  amount: `${amount}`,
});

const sum = (amounts: readonly string[]): bigint =>
  amounts.reduce((all, each) => all + BigInt(each), 0n);

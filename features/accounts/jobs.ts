/**
 * A job is a call that another node does on terms: it signs what it answers, and may be paid. This is both sides of that: who is admitted, what is
 * held and paid in the books of the node that asks, and what the worker signs. Whether an answer is right is left to `audits.ts`.
 */

import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import type {
  Distrust,
  JobTerms,
  Question,
  SignedResult,
  SkillName,
  Task,
} from '../../actors/index.ts';
import {
  costOf,
  delegateOf,
  type Execution,
  forSkill,
  hashOf,
  type Invocation,
  type Quote,
  quoteOf,
} from '../../actors/index.ts';
import {
  failure,
  fits,
  type NodeId,
  type Result,
  success,
  type Terms,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type Identity, keyText, OWN_OPERATOR, parseKeyText } from '../../transport/index.ts';
import { CLAIM_SKEW_MS, type Claim, ClaimSchema, isGenuine, signClaim } from './ledger/claims.ts';
import type { Ledger } from './ledger/ledger.ts';
import type { Order } from './ledger/orders.ts';
import { disputeIdOf, type Entry } from './ledger/postings.ts';
import type { Dispute } from './ledger/tables.ts';
import { RateLimits } from './rate-limits.ts';

/** What a node deals with others by. */
export interface JobParts extends Identity {
  readonly system: ActorSystem;
  readonly terms: Terms;
  readonly ledger: Ledger;
  /** Undefined: the node is on no list of members. */
  readonly operatorOf: (node: NodeId) => string | undefined;
  readonly fingerprint: (salt: string) => Omit<Card, 'key'>;
  readonly onRefused: (node: string, reason: string) => void;
  /** This node has asked to be paid. */
  readonly onBilled: (claim: Claim) => void;
  /** Settles when it is kept, and what followed from a late answer is taken back. */
  readonly onDispute: (dispute: Dispute, evidence: Evidence) => Promise<void>;
}

export interface Job {
  readonly id: string;
  readonly invocation: Invocation;
  readonly quote: Quote;
}

export interface SignedAnswer extends SignedResult {
  readonly claim: Claim;
}

/** What it takes to judge an answer again. */
export type Evidence = SignedAnswer & Pick<Invocation, 'skill'>;

const word = Type.String({ maxLength: 64 });
const CardSchema = Type.Object({
  key: word,
  device: Type.Optional(word),
  network: Type.Optional(word),
});
/** What a node says of itself to one that would give it jobs. */
type Card = Static<typeof CardSchema>;
const [isCard, isClaim] = [fits(CardSchema), fits(ClaimSchema)];

const CARD_MS = 2_000;
const AGAIN_MS = 1_000;
const DAY_MS = 86_400_000;
/** Longer than a call and its audit may take. */
const HOLD_MS = 3_600_000;

/** The dealings of one node with the others. */
export class Jobs {
  readonly parts: JobParts;
  readonly #giving: RateLimits<'key' | 'operator' | 'device' | 'network'>;
  readonly #taking: RateLimits<'key' | 'operator'>;
  readonly #cards = new Map<NodeId, Card & { readonly stamp: string }>();
  readonly #owed: Order[] = [];
  /** By node and package: who writes a skill that differs between machines makes nobody a liar in the skills of others. */
  #barred = new Map<string, Distrust>();

  constructor(parts: JobParts) {
    const { terms, system } = parts;
    this.parts = parts;
    this.#giving = new RateLimits(terms.givePerMinute ?? {}, system.clock);
    this.#taking = new RateLimits(terms.takePerMinute ?? {}, system.clock);
  }

  // --- the node that asks

  /** They get no calls of that skill while a dispute about it stands. */
  get barred(): readonly Distrust[] {
    return [...this.#barred.values()];
  }

  /** Learns from the books who is barred. @returns the disputes that stand */
  async recall(): Promise<Result<readonly Dispute[]>> {
    const all = await this.parts.ledger.read(({ tables }) => tables.all('dispute'));
    if (!all.ok) return all;
    const standing = all.value.flatMap(([, dispute]) => (dispute.isDismissed ? [] : dispute));
    this.#barred = new Map();
    for (const dispute of standing) this.#bar(dispute);
    return success(standing);
  }

  #bar({ claim, skill, package: content }: Pick<Dispute, 'claim' | 'skill' | 'package'>): void {
    this.#barred.set(`${claim.node} ${content}`, { node: claim.node as NodeId, skill });
  }

  isBarred(node: string, { contentHash }: Pick<SkillName, 'contentHash'>): boolean {
    return this.#barred.has(`${node} ${contentHash}`);
  }

  forget(node: NodeId): void {
    this.#cards.delete(node);
  }

  /** Holds what the call may cost. Undefined: it is neither checked nor paid. Failures: DELEGATION_REFUSED, FUNDS_SHORT, and those of the journal. */
  async open(node: NodeId, invocation: Invocation): Promise<Result<Job | undefined>> {
    const { terms, system } = this.parts;
    const { skill, tenant, task = '' } = invocation;
    const quote = quoteOf(invocation, terms);
    const isJob = quote.confidence > 0 || quote.held !== '0';
    const reason = await this.refusalOf(node, skill, isJob);
    if (reason) return failure('DELEGATION_REFUSED', { node, reason });
    if (!isJob) return success(undefined);
    const id = `job-${Buffer.from(system.random.bytes(12)).toString('hex')}`;
    const job = { id, invocation, quote };
    const held = await this.#book(job, node, {
      kind: 'hold',
      job: id,
      worker: node,
      amount: quote.held,
      forMs: HOLD_MS,
      from: `tenant:${tenant}`,
      as: tenant,
      note: `${skill.manifest.name} for ${task}`.slice(0, 300),
    });
    return held.ok ? success(job) : held;
  }

  /** Why a node gets no call now, as a worker or as a verifier. That is on the record. */
  async refusalOf(node: NodeId, skill: Pick<SkillName, 'contentHash'>, isJob = true) {
    const reason = this.isBarred(node, skill)
      ? 'it answered this skill wrongly before'
      : await this.#admit(node, isJob);
    if (reason) this.parts.onRefused(node, reason);
    return reason;
  }

  async #admit(node: NodeId, isJob: boolean): Promise<string | undefined> {
    const { terms, ledger, operatorOf } = this.parts;
    const { stake = 0, givePerMinute } = terms;
    if (!isJob && stake === 0 && !givePerMinute) return undefined;
    const operator = operatorOf(node);
    if (operator === undefined) return 'it is no member';
    const card = await this.#cardOf(node, operator);
    if (typeof card === 'string') return card;
    if (operator === OWN_OPERATOR) return undefined;
    if (stake > 0) {
      const has = await ledger.read((books) => books.balanceOf(`stake:${node}`));
      if (!has.ok) return has.error.message;
      if (has.value < stake)
        return `stake:${node} has ${has.value}, and the terms ask for ${stake}`;
    }
    return this.#giving.take({ ...card, operator });
  }

  /** Asked for each day: the salt is another one then. @returns why there is none */
  async #cardOf(node: NodeId, operator: string): Promise<Card | string> {
    const { system, book, ledger } = this.parts;
    const day = Math.floor(system.clock.wallMs() / DAY_MS);
    const [known, stamp] = [this.#cards.get(node), `${day} ${operator}`];
    if (known?.stamp === stamp) return known;
    const asked = await system.ask(delegateOf(system, node), 'card', day, { timeoutMs: CARD_MS });
    if (asked.kind !== 'answered') return `it does not show its key (${asked.error.code})`;
    const card: unknown = asked.value;
    const key = isCard(card) && parseKeyText(card.key);
    if (!key || !book.accepts(node, key)) return 'it shows a key that is not its own';
    const enrolled = await ledger.book({ kind: 'enrol', node, key: card.key, operator });
    if (!enrolled.ok) return enrolled.error.message;
    this.#cards.set(node, { key: card.key, device: card.device, network: card.network, stamp });
    return card;
  }

  /** Undefined: the node has not signed for this very answer to this very task, at the price that was offered. */
  signed(node: NodeId, task: Task, execution: Execution, claim: unknown): SignedAnswer | undefined {
    const { book, system, onRefused } = this.parts;
    if (task.job && execution.result.ok && isClaim(claim)) {
      const { key, signature: _, atMs, ...said } = claim;
      const question = questionOf(task, execution);
      const due = { ...claimOf(task.job, question, execution), keeper: system.node, node };
      const isOwn = isGenuine(claim) && book.accepts(node, Buffer.from(key, 'base64url'));
      const isInTime = atMs <= system.clock.wallMs() + CLAIM_SKEW_MS;
      if (isOwn && isInTime && hashOf(said) === hashOf(due))
        return { claim, question, value: execution.result.value };
    }
    onRefused(node, 'it has not signed what it answered');
    return undefined;
  }

  /**
   * Pays who was right, and gives the rest back. `known`: what this node got itself. All is ordered before the first wait, so it is written together,
   * and before whatever is ordered after this call.
   */
  async close(job: Job, [work, ...votes]: readonly SignedAnswer[], known?: string): Promise<void> {
    const { terms, operatorOf } = this.parts;
    if (!work) return;
    const { node, result } = work.claim;
    const verifiers = votes.map(({ claim }) => claim.node);
    const draw = { kind: 'draw', job: job.id, verifiers, quorum: job.quote.verifiers } as const;
    if (votes.length > 0) void this.#book(job, node, draw);
    for (const { claim } of votes) void this.#book(job, claim.node, { kind: 'vote', claim });
    for (const gone of [node, ...verifiers].filter((each) => !operatorOf(each as NodeId))) {
      this.forget(gone as NodeId);
      void this.#book(job, gone, { kind: 'retire', node: gone });
    }
    if ((known ?? result) !== result) return this.release(job, 'the answer was wrong', known);
    const { feeBasisPoints } = terms;
    const order = { kind: 'settle', claim: work.claim, known, feeBasisPoints } as const;
    const paid = await this.#book(job, node, order);
    if (!paid.ok) await this.release(job, paid.error.message.slice(0, 300));
  }

  /** The worker is not paid. */
  async release(job: Job | undefined, note: string, known?: string): Promise<void> {
    const { node } = this.parts.system;
    if (job) await this.#book(job, node, { kind: 'release', job: job.id, note, known });
  }

  /** Bars the node and charges it, once. */
  async convict(job: Job, answer: SignedAnswer, found: Pick<Dispute, 'known' | 'isLate'>) {
    const { terms, system, onDispute } = this.parts;
    const { skill, seed, task = seed } = job.invocation;
    const { name, version } = skill.manifest;
    const { claim } = answer;
    const fine = `${forSkill(terms.fines, name) ?? 0}`;
    const about = { skill: `${name}@${version}`, package: skill.contentHash, task };
    const facts = { ...found, ...about, claim, fine };
    this.#bar(facts);
    const booked = await this.#owe({ kind: 'convict', ...facts });
    const [id, atMs] = [disputeIdOf(claim), system.clock.wallMs()];
    const told = { peer: claim.node, dispute: id, skill: about.skill, task };
    const unbooked = booked.ok ? {} : { notBooked: booked.error.message };
    system.log.error('a node has signed a wrong answer', { ...told, ...unbooked });
    const charged = (booked.ok && booked.value?.moves) || [];
    await onDispute({ ...facts, id, atMs, charged, isDismissed: false }, { ...answer, skill });
  }

  /** A job that costs nothing is in no books. */
  async #book({ quote }: Job, node: string, order: Order): Promise<Result<unknown>> {
    if (quote.held === '0') return success(null);
    const { ledger, onRefused } = this.parts;
    const booked = await (order.kind === 'hold' ? ledger.book(order) : this.#owe(order));
    if (!booked.ok) onRefused(node, booked.error.message);
    return booked;
  }

  /** What was done is booked when the journal takes something again, in its order. No new job is held meanwhile, so there is only so much of it. */
  async #owe(order: Order): Promise<Result<Entry | null>> {
    const { ledger, system } = this.parts;
    const booked = this.#owed.length === 0 ? await ledger.book(order) : undefined;
    if (booked && (booked.ok || booked.error.code !== 'JOURNAL_UNAVAILABLE')) return booked;
    if (!ledger.isClosed && this.#owed.push(order) === 1)
      system.timers.after(AGAIN_MS, () => {
        for (const each of this.#owed.splice(0)) void this.#owe(each);
      });
    return success(null);
  }

  // --- the node that works

  /** Each node that asks gets other hashes, so no two of them can tell that they know the same machine. */
  cardFor(asker: NodeId | undefined, day: unknown): Card {
    const { key, terms, fingerprint } = this.parts;
    const salt = hash('sha256', `${asker} ${typeof day === 'number' ? day : 0}`);
    return { key: keyText(key.publicKey), ...(terms.shareDevice ? fingerprint(salt) : {}) };
  }

  /** Why no more is taken from a node for now. That is on the record. */
  refusalTo(asker: NodeId): string | undefined {
    const { terms, operatorOf, onRefused } = this.parts;
    const operator = terms.takePerMinute && (operatorOf(asker) ?? asker);
    if (!operator || operator === OWN_OPERATOR) return undefined;
    const reason = this.#taking.take({ key: asker, operator });
    if (reason) onRefused(asker, `it asks for too much: ${reason}`);
    return reason;
  }

  /** Of a call that gave a value. */
  sign(keeper: NodeId, task: Task, execution: Execution): Claim | null {
    const { system, key, onBilled } = this.parts;
    if (!task.job || !execution.result.ok) return null;
    const said = claimOf(task.job, questionOf(task, execution), execution);
    const claim = signClaim({ ...said, keeper, atMs: Math.floor(system.clock.wallMs()) }, key);
    if (claim.cost !== '0') onBilled(claim);
    return claim;
  }
}

/** What a worker or a verifier is told of a job. */
export const termsOf = ({ id, quote, invocation }: Job, role: JobTerms['role']): JobTerms => ({
  id,
  role,
  price: quote.price,
  paidCpuMs: invocation.resources.cpuMs,
});

function questionOf({ skill, request }: Task, execution: Execution): Question {
  const { input, grants, resources, tape = execution.tape } = request;
  return { package: skill.contentHash, input, grants, resources, tape };
}

function claimOf({ id, role, price, paidCpuMs }: JobTerms, question: Question, made: Execution) {
  const cost = `${costOf(price, Math.min(made.usage.cpuMs, paidCpuMs))}`;
  const said = { role, job: id, question: hashOf(question), result: made.outputHash ?? '', cost };
  return made.limitTouched ? { ...said, limitTouched: true as const } : said;
}

/**
 * A job is a call that another node executes under the delegation terms: the worker signs its
 * result and may be paid. This module covers both sides: admission, holds and payments in the
 * requester's ledger, and the worker's signature. `spot-checks.ts` decides whether a result is
 * correct.
 */

import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import type {
  Distrust,
  JobTerms,
  Question,
  SignedResult,
  SignedTask,
  SkillName,
  WorkerIdentity,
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
  WORKER_OPERATOR,
} from '../../actors/index.ts';
import {
  failure,
  fits,
  keepNewest,
  type NodeId,
  type Result,
  success,
  type Terms,
} from '../../contracts/index.ts';
import { type ActorSystem, answered } from '../../kernel/index.ts';
import { type Identity, keyText, OWN_OPERATOR, parseKeyText } from '../../transport/index.ts';
import {
  CLAIM_SKEW_MS,
  type Claim,
  ClaimSchema,
  hasValidSignature,
  signClaim,
} from './ledger/claims.ts';
import type { Ledger } from './ledger/ledger.ts';
import type { Order } from './ledger/orders.ts';
import { disputeIdOf, type Entry } from './ledger/postings.ts';
import { type Dispute, disputesIn } from './ledger/tables.ts';
import { questionHash } from './question-hash.ts';
import { RateLimits } from './rate-limits.ts';

/** The dependencies of `Jobs`. */
export interface JobParts extends Identity {
  readonly system: ActorSystem;
  readonly terms: Terms;
  readonly ledger: Ledger;
  /** Returns undefined for a node that is on no member list. */
  readonly operatorOf: (node: NodeId) => string | undefined;
  readonly fingerprint: (salt: string) => Omit<Card, 'key'>;
  readonly onRefused: (node: string, reason: string) => void;
  /** Called when this node bills another for a job. */
  readonly onBilled: (claim: Claim) => void;
  /**
   * Resolves once the evidence is stored and, for a late dispute, the consequences of the wrong
   * result are revoked.
   */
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

/** The data needed to verify a result again. */
export type Evidence = SignedAnswer & Pick<Invocation, 'skill'>;

const word = Type.String({ maxLength: 64 });
const CardSchema = Type.Object({
  key: word,
  device: Type.Optional(word),
  network: Type.Optional(word),
});
/** The identity that a worker presents to a node that would delegate jobs to it. */
type Card = Static<typeof CardSchema>;
const [isCard, isClaim] = [fits(CardSchema), fits(ClaimSchema)];

const CARD_TIMEOUT_MS = 2_000;
const RETRY_MS = 1_000;
const DAY_MS = 86_400_000;
/** Exceeds the longest time that a call and its spot check can take. */
const HOLD_MS = 3_600_000;
/** A worker stays known after it has disconnected, because its results may still be rechecked. */
const WORKERS_MAX = 100_000;

/** Manages the jobs that this node delegates to others and executes for others. */
export class Jobs {
  readonly parts: JobParts;
  readonly #outboundLimits: RateLimits<'key' | 'operator' | 'device' | 'network'>;
  readonly #inboundLimits: RateLimits<'key' | 'operator'>;
  readonly #cards = new Map<NodeId, Card & { readonly stamp: string }>();
  readonly #pendingOrders: Order[] = [];
  /**
   * Keyed by node and package, so that a nondeterministic skill cannot get a node barred from other
   * skills.
   */
  #barred = new Map<string, Distrust>();
  /**
   * Keyed by operator and package. A worker can take a new identity at will, so all workers of its
   * operator are barred with it.
   */
  #barredOperators = new Set<string>();
  readonly #workers = new Map<NodeId, WorkerIdentity>();

  constructor(parts: JobParts) {
    const { terms, system, book } = parts;
    this.parts = {
      ...parts,
      operatorOf: (node) => parts.operatorOf(node) ?? this.#workers.get(node)?.operator,
      book: {
        accepts: (node, key) =>
          this.#workers.get(node)?.key === keyText(key) || book.accepts(node, key),
      },
    };
    this.#outboundLimits = new RateLimits(
      terms.givePerMinute ?? {},
      system.clock,
      "givePerMinute in the calling node's --terms file",
    );
    this.#inboundLimits = new RateLimits(
      terms.takePerMinute ?? {},
      system.clock,
      "takePerMinute in the receiving node's --terms file",
    );
  }

  // --- the requesting node

  /** The nodes that receive no calls of a skill while a dispute about it is active. */
  get barred(): readonly Distrust[] {
    return [...this.#barred.values()];
  }

  /** Reloads the barred nodes from the ledger, and returns the active disputes. */
  async recall(): Promise<Result<readonly Dispute[]>> {
    const active = await this.parts.ledger.read(({ tables }) =>
      disputesIn(tables).filter(({ isDismissed }) => !isDismissed),
    );
    if (!active.ok) return active;
    this.#barred = new Map();
    this.#barredOperators = new Set();
    for (const dispute of active.value) this.#bar(dispute, dispute.operator);
    return active;
  }

  #bar(
    { claim, skill, package: content }: Pick<Dispute, 'claim' | 'skill' | 'package'>,
    operator: string | undefined,
  ): void {
    this.#barred.set(`${claim.node} ${content}`, { node: claim.node as NodeId, skill });
    if (operator?.startsWith(WORKER_OPERATOR)) this.#barredOperators.add(`${operator} ${content}`);
  }

  isBarred(node: string, { contentHash }: Pick<SkillName, 'contentHash'>): boolean {
    return (
      this.#barred.has(`${node} ${contentHash}`) ||
      this.#barredOperators.has(`${this.partyOf(node)} ${contentHash}`)
    );
  }

  /** Returns who answers for a node's results: the operator of a worker, or else the node itself. */
  partyOf(node: string): string {
    return this.#workers.get(node as NodeId)?.operator ?? node;
  }

  introduce(worker: WorkerIdentity): void {
    keepNewest(this.#workers, worker.node, worker, WORKERS_MAX);
  }

  forget(node: NodeId): void {
    this.#cards.delete(node);
  }

  /**
   * Places a hold for the maximum cost of the call. Returns undefined if the call is neither
   * checked nor paid. Fails with DELEGATION_REFUSED or FUNDS_SHORT, or as the journal does.
   */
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
    const held = await this.#post(job, node, {
      kind: 'hold',
      job: id,
      worker: node,
      amount: quote.held,
      forMs: HOLD_MS,
      from: `tenant:${tenant}`,
      as: tenant,
      note: `${skill.manifest.name} for ${task}`.slice(0, 300),
    });
    // The hold is posted although it is not replicated, and no call will settle it.
    if (!held.ok && held.error.code === 'CLUSTER_UNAVAILABLE')
      void this.#postOrQueue({ kind: 'release', job: id, note: 'the hold was not replicated' });
    return held.ok ? success(job) : held;
  }

  /**
   * Returns the reason why a node may not act as worker or verifier now, and records it in the
   * audit log.
   */
  async refusalOf(node: NodeId, skill: Pick<SkillName, 'contentHash'>, isJob = true) {
    const who = this.#workers.has(node) ? 'a worker of its operator' : 'the node';
    const reason = this.isBarred(node, skill)
      ? `${who} has returned a wrong result for this skill`
      : await this.#admit(node, isJob);
    if (reason) this.parts.onRefused(node, reason);
    return reason;
  }

  async #admit(node: NodeId, isJob: boolean): Promise<string | undefined> {
    const { terms, ledger, operatorOf } = this.parts;
    const { stake = 0, givePerMinute } = terms;
    if (!isJob && stake === 0 && !givePerMinute) return undefined;
    const operator = operatorOf(node);
    if (operator === undefined) return 'the node is not a member of the cluster';
    const card = await this.#cardOf(node, operator);
    if (typeof card === 'string') return card;
    if (operator === OWN_OPERATOR) return undefined;
    if (stake > 0) {
      const has = await ledger.read((state) => state.balanceOf(`stake:${node}`));
      if (!has.ok) return has.error.message;
      if (has.value < stake)
        return `the node's collateral (account stake:${node}) is ${has.value}, but \`stake\` in the --terms file requires ${stake}`;
    }
    return this.#outboundLimits.take({ ...card, operator });
  }

  /**
   * Returns the node's card, or the reason why it has none. The card is fetched daily, because its
   * salt changes daily.
   */
  async #cardOf(node: NodeId, operator: string): Promise<Card | string> {
    const { system, book, ledger } = this.parts;
    const day = Math.floor(system.clock.wallMs() / DAY_MS);
    const worker = this.#workers.get(node);
    const [known, stamp] = [this.#cards.get(node), `${day} ${operator} ${worker?.device}`];
    if (known?.stamp === stamp) return known;
    const asked = worker
      ? answered(worker)
      : await system.ask(delegateOf(system, node), 'card', day, { timeoutMs: CARD_TIMEOUT_MS });
    if (asked.kind !== 'answered') return `the node did not present its key (${asked.error.code})`;
    const card: unknown = asked.value;
    const key = isCard(card) && parseKeyText(card.key);
    if (!key || !book.accepts(node, key)) return 'the node presented a key that is not its own';
    const enrolled = await ledger.book({ kind: 'enrol', node, key: card.key, operator });
    if (!enrolled.ok) return enrolled.error.message;
    const kept = { key: card.key, device: card.device, network: card.network, stamp };
    keepNewest(this.#cards, node, kept, WORKERS_MAX);
    return kept;
  }

  /**
   * Returns undefined unless the node signed exactly this result of this task, at the offered
   * price.
   */
  signed(
    node: NodeId,
    task: SignedTask,
    execution: Execution,
    claim: unknown,
  ): SignedAnswer | undefined {
    const { book, system, onRefused } = this.parts;
    if (task.job && execution.result.ok && isClaim(claim)) {
      const { key, signature: _, atMs, ...fields } = claim;
      const question = questionOf(task, execution);
      const due = { ...claimOf(task.job, question, execution), keeper: system.node, node };
      const isOwn = hasValidSignature(claim) && book.accepts(node, Buffer.from(key, 'base64url'));
      const isInTime = atMs <= system.clock.wallMs() + CLAIM_SKEW_MS;
      if (isOwn && isInTime && hashOf(fields) === hashOf(due))
        return { claim, question, value: execution.result.value };
    }
    onRefused(node, 'the node did not sign its result');
    return undefined;
  }

  /**
   * Pays the nodes that were correct and releases the rest of the hold. `known` is this node's own
   * result. All orders are submitted before the first await, so they are written together and ahead
   * of any later order.
   */
  async close(job: Job, [work, ...votes]: readonly SignedAnswer[], known?: string): Promise<void> {
    const { terms, operatorOf } = this.parts;
    if (!work) return;
    const { node, result } = work.claim;
    const verifiers = votes.map(({ claim }) => claim.node);
    const draw = { kind: 'draw', job: job.id, verifiers, quorum: job.quote.verifiers } as const;
    if (votes.length > 0) void this.#post(job, node, draw);
    for (const { claim } of votes) void this.#post(job, claim.node, { kind: 'vote', claim });
    for (const gone of [node, ...verifiers].filter((each) => !operatorOf(each as NodeId))) {
      this.forget(gone as NodeId);
      void this.#post(job, gone, { kind: 'retire', node: gone });
    }
    if ((known ?? result) !== result) return this.release(job, 'the result was wrong', known);
    const { feeBasisPoints } = terms;
    const order = { kind: 'settle', claim: work.claim, known, feeBasisPoints } as const;
    const paid = await this.#post(job, node, order);
    if (!paid.ok) await this.release(job, paid.error.message.slice(0, 300));
  }

  /** Releases the hold without paying the worker. */
  async release(job: Job | undefined, note: string, known?: string): Promise<void> {
    const { node } = this.parts.system;
    if (job) await this.#post(job, node, { kind: 'release', job: job.id, note, known });
  }

  /** Bars the node and charges it, at most once per job. */
  async convict(job: Job, answer: SignedAnswer, found: Pick<Dispute, 'known' | 'isLate'>) {
    const { terms, system, operatorOf, onDispute } = this.parts;
    const { skill, seed, task = seed } = job.invocation;
    const { name, version } = skill.manifest;
    const { claim } = answer;
    const fine = `${forSkill(terms.fines, name) ?? 0}`;
    const about = { skill: `${name}@${version}`, package: skill.contentHash, task };
    const facts = { ...found, ...about, claim, fine };
    this.#bar(facts, operatorOf(claim.node as NodeId));
    const booked = await this.#postOrQueue({ kind: 'convict', ...facts });
    const [id, atMs] = [disputeIdOf(claim), system.clock.wallMs()];
    const logFields = { peer: claim.node, dispute: id, skill: about.skill, task };
    const unbooked = booked.ok ? {} : { notBooked: booked.error.message };
    system.log.error('node signed a wrong result', { ...logFields, ...unbooked });
    const charged = (booked.ok && booked.value?.moves) || [];
    await onDispute({ ...facts, id, atMs, charged, isDismissed: false }, { ...answer, skill });
  }

  /** Posts an order for a job. Free jobs are not recorded in the ledger. */
  async #post({ quote }: Job, node: string, order: Order): Promise<Result<unknown>> {
    if (quote.held === '0') return success(null);
    const { ledger, onRefused } = this.parts;
    const booked = await (order.kind === 'hold' ? ledger.book(order) : this.#postOrQueue(order));
    if (!booked.ok) onRefused(node, booked.error.message);
    return booked;
  }

  /**
   * Posts an order for finished work. If the journal is unavailable, orders are queued and retried
   * in sequence. No new hold succeeds meanwhile, which bounds the queue.
   */
  async #postOrQueue(order: Order): Promise<Result<Entry | null>> {
    const { ledger, system } = this.parts;
    const booked = this.#pendingOrders.length === 0 ? await ledger.book(order) : undefined;
    // The order is posted, and is replicated when NATS is back. The finished work must not fail for that.
    if (booked?.ok === false && booked.error.code === 'CLUSTER_UNAVAILABLE') return success(null);
    if (booked && (booked.ok || booked.error.code !== 'JOURNAL_UNAVAILABLE')) return booked;
    if (!ledger.isClosed && this.#pendingOrders.push(order) === 1)
      system.timers.after(RETRY_MS, () => {
        for (const each of this.#pendingOrders.splice(0)) void this.#postOrQueue(each);
      });
    return success(null);
  }

  // --- the worker node

  /**
   * The hashes are salted per requester, so two requesters cannot tell that they use the same
   * machine.
   */
  cardFor(requester: NodeId | undefined, day: unknown): Card {
    const { key, terms, fingerprint } = this.parts;
    const salt = hash('sha256', `${requester} ${typeof day === 'number' ? day : 0}`);
    return { key: keyText(key.publicKey), ...(terms.shareDevice ? fingerprint(salt) : {}) };
  }

  /**
   * Returns the reason why calls from a node are rate limited now, and records it in the audit log.
   */
  refusalTo(requester: NodeId): string | undefined {
    const { terms, operatorOf, onRefused } = this.parts;
    const operator = terms.takePerMinute && (operatorOf(requester) ?? requester);
    if (!operator || operator === OWN_OPERATOR) return undefined;
    const reason = this.#inboundLimits.take({ key: requester, operator });
    if (reason) onRefused(requester, `the node sent too many calls: ${reason}`);
    return reason;
  }

  /** Signs a claim for a call that succeeded. Returns null for any other call. */
  sign(keeper: NodeId, task: SignedTask, execution: Execution): Claim | null {
    const { system, key, onBilled } = this.parts;
    if (!task.job || !execution.result.ok) return null;
    const fields = claimOf(task.job, questionOf(task, execution), execution);
    const claim = signClaim({ ...fields, keeper, atMs: Math.floor(system.clock.wallMs()) }, key);
    if (claim.cost !== '0') onBilled(claim);
    return claim;
  }
}

/** Returns the terms of a job as they are sent to a worker or verifier. */
export const termsOf = ({ id, quote, invocation }: Job, role: JobTerms['role']): JobTerms => ({
  id,
  role,
  price: quote.price,
  paidCpuMs: invocation.resources.cpuMs,
});

function questionOf({ skill, request }: SignedTask, execution: Execution): Question {
  const { input, grants, resources, tape = execution.tape } = request;
  return { package: skill.contentHash, input, grants, resources, tape };
}

function claimOf(
  { id, role, price, paidCpuMs }: JobTerms,
  question: Question,
  execution: Execution,
) {
  const cost = `${costOf(price, Math.min(execution.usage.cpuMs, paidCpuMs))}`;
  const fields = {
    role,
    job: id,
    question: questionHash(question),
    result: execution.outputHash ?? '',
    cost,
  };
  return execution.limitTouched ? { ...fields, limitTouched: true as const } : fields;
}

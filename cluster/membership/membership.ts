/**
 * Membership and failure detection: SWIM (Das, Gupta, Motivala 2002) with Lifeguard (Dadgar,
 * Phillips, Currey 2018), as a pure state machine. Its inputs are messages and the time. Its
 * outputs are messages to send and member changes.
 *
 * Each member probes one other member per period and covers all of them in turn. Without an ack it
 * requests indirect probes, and then suspects the target. Suspicions and refutations spread by
 * gossip. A suspect that does not refute in time is declared dead. Load per member is independent
 * of cluster size, and detection time grows only logarithmically.
 *
 * Pings and acks carry digests, so a member notices the updates that it missed and requests them
 * (`reconciliation.ts`). The sender of a stale statement is sent the current one.
 *
 * Statements are signed (`statement.ts`), and only members' claims count. A claim of death is
 * treated as one suspicion until a second member makes the same claim or the local timeout expires,
 * so a single faulty node cannot get a live member declared dead.
 */
import { LIMITS, type NodeId, type Random } from '../../contracts/index.ts';
import type { BroadcastUse } from '../../transport/index.ts';
import type { Digest } from './digest.ts';
import { Greeting } from './greeting.ts';
import {
  allOf,
  buried,
  byItsWord,
  isDeath,
  isNewsOf,
  type KnownMember,
  suspected,
  withClaim,
} from './known-member.ts';
import { isGone, type MemberFacts, type MemberReport, overrides } from './member.ts';
import {
  type Called,
  MEMBERSHIP_TIMES,
  type MembershipOptions,
  type MembershipOutput,
  type MembershipTimes,
} from './membership-options.ts';
import { type GossipMessage, STATEMENTS_A_MESSAGE } from './messages.ts';
import { Probing } from './probing.ts';
import { Reconciliation } from './reconciliation.ts';
import { Roster } from './roster.ts';
import { Rumours } from './rumours.ts';
import {
  type Claim,
  reportOf,
  type SelfStatement,
  type Statement,
  type Voice,
} from './statement.ts';
import { Suspicion, suspicionLimits } from './suspicion.ts';
import { syncPieces } from './sync-pieces.ts';

const RUMOURS_A_MESSAGE = 8;
/** About this many members probe a new suspect next, to confirm the suspicion independently. */
const CURIOUS = 6;
/**
 * About this many members (all, in a small cluster) keep probing a suspect, so one lost refutation
 * cannot get it declared dead.
 */
const ASKERS = 30;
/** The most members for which one ack corrects stale statements. */
const CORRECTIONS_MAX = 8;

/**
 * The membership protocol. It is deterministic: the caller supplies the time and the randomness.
 */
export class Membership {
  readonly #self: NodeId;
  readonly #random: Random;
  readonly #times: MembershipTimes;
  readonly #members = new Roster();
  readonly #greeting: Greeting;
  readonly #reconciliation = new Reconciliation(this.#members);
  /** The current statements about members for which the last message was stale. */
  readonly #corrections = new Map<NodeId, readonly Statement[]>();
  readonly #rumours = new Rumours();
  readonly #voice: Voice;
  #own: SelfStatement;
  readonly #probing: Probing;
  #dueMs: number;
  #out: MembershipOutput[] = [];

  constructor(options: MembershipOptions) {
    const { self, voice, incarnation, facts, random, nowMs, times = MEMBERSHIP_TIMES } = options;
    this.#self = self;
    this.#voice = voice;
    this.#random = random;
    this.#times = times;
    this.#own = voice.self({ status: 'alive', incarnation, facts });
    this.#probing = new Probing({
      self,
      members: this.#members,
      times,
      random,
      nowMs,
      send: (to, message) => this.#send(to, message),
      gossip: (to) => this.#gossip(to),
      ping: (to, seq, said) => this.#send(to, { kind: 'ping', seq, digest: this.#digest(), said }),
      acknowledge: (to, seq) => this.#acknowledge(to, seq),
      onSilent: (node, atMs) => this.#suspect(node, atMs),
    });
    this.#greeting = new Greeting(random, { pauseMs: times.helloMs, nowMs });
    this.#dueMs = nowMs;
  }

  /** Returns the members that are not dead or left, including this node. */
  members(): readonly MemberReport[] {
    return [reportOf(this.#own), ...this.#members.living()];
  }

  /**
   * Returns the latest self statements of this node and of each member that is not dead or left.
   */
  statements(): { readonly own: SelfStatement; readonly others: readonly SelfStatement[] } {
    const living = [...this.#members.all()].filter(({ report }) => !isGone(report));
    return { own: this.#own, others: living.map(({ said }) => said) };
  }

  statusOf(node: NodeId): MemberReport | undefined {
    return node === this.#self ? reportOf(this.#own) : this.#members.get(node)?.report;
  }

  /** The Lifeguard local health score, from 0 (healthy) to 8. */
  get healthScore(): number {
    return this.#probing.health.score;
  }

  /** The latest time at which `advance` must be called. */
  get nextMs(): number {
    const next = Math.min(this.#probing.nextMs, this.#greeting.nextMs);
    return Math.min(next, this.#members.nextDeadlineMs());
  }

  describe(facts: MemberFacts): readonly MembershipOutput[] {
    this.#raise(this.#own.incarnation, facts);
    return this.#flush();
  }

  /**
   * Leaves gracefully, so that no failure detection is needed. The node sends nothing afterwards.
   */
  leave(): readonly MembershipOutput[] {
    this.#own = this.#voice.self({ ...this.#own, status: 'left' });
    this.#send('all', { kind: 'hello', digest: null, said: [this.#own] });
    return this.#flush();
  }

  advance(nowMs: number): readonly MembershipOutput[] {
    if (this.#own.status === 'left') return [];
    this.#forgiveStall(nowMs);
    this.#probing.end(nowMs);
    this.#endSuspicions(nowMs);
    if (nowMs >= this.#greeting.nextMs) this.#sayHello(nowMs);
    this.#probing.begin(nowMs);
    this.#dueMs = this.nextMs;
    return this.#flush();
  }

  receive(from: NodeId, message: GossipMessage, nowMs: number): readonly MembershipOutput[] {
    if (this.#own.status === 'left' || from === this.#self) return [];
    this.#forgiveStall(nowMs);
    this.#dueMs = Math.max(this.#dueMs, nowMs);
    // Below, an unknown node is not added if the same message reports it as dead.
    this.#corrections.clear();
    if (this.#members.get(from)) this.#probing.order.heard(from, nowMs);
    const dead = new Set(message.said.filter(isDeath).map(({ node }) => node));
    // Updates from a sync are not gossiped further: other members find them through their own
    // digests.
    const isRumour = message.kind !== 'sync';
    for (const statement of message.said) {
      const { kind, node } = statement;
      if (kind === 'claim') this.#hearClaim(statement, nowMs);
      else if (!dead.has(node) || this.statusOf(node)) this.#hearFrom(statement, isRumour, nowMs);
    }
    switch (message.kind) {
      case 'ping':
        this.#acknowledge(from, message.seq);
        this.#compare(from, message.digest, nowMs);
        break;
      case 'ack':
        this.#probing.acknowledged(message.seq, from);
        this.#compare(from, message.digest, nowMs);
        break;
      case 'nack':
        this.#probing.refused(message.seq, from);
        break;
      case 'ping-for':
        this.#probing.askFor(from, message.seq, message.target, nowMs);
        break;
      case 'hello':
        if (message.digest) this.#compare(from, message.digest, nowMs);
        break;
      case 'sync':
        this.#greeting.joined();
        if (message.known) this.#tell(from, message.known, message.isReply, nowMs);
        break;
    }
    return this.#flush();
  }

  /**
   * Handles a local pause. If this node is late for its own deadline, the acks that it awaits may
   * already be queued, so all timeouts are extended by the length of the pause.
   */
  #forgiveStall(nowMs: number): void {
    const stallMs = nowMs - this.#dueMs;
    if (stallMs < this.#times.answerMs) return;
    this.#members.postponeSuspicions(stallMs);
    this.#probing.forgive(stallMs);
  }

  // --- member state

  /** `shouldGossip` says whether a newly learned member is announced to others. */
  #hearFrom(said: SelfStatement, isRumour: boolean, nowMs: number): void {
    const { node } = said;
    if (node === this.#self) return this.#hearOfEarlierLife(said);
    const known = this.#members.get(node);
    if (!overrides(said, known?.report)) return this.#correct(said, known);
    if (!known && (isGone(said) || this.#members.size >= LIMITS.clusterNodes)) return;
    // A relayed statement from a node that is not on the local member list is ignored, not counted
    // as forged.
    if (this.#voice.isStranger(node, said.key)) return;
    if (!this.#voice.isAuthentic(said, said.key)) return this.#forged(node);
    this.#become(byItsWord(said, nowMs), isRumour || known !== undefined);
  }

  #hearClaim(claim: Claim, nowMs: number): void {
    const { node, by, incarnation } = claim;
    const author = this.#members.get(by);
    if (!author || node === by) return;
    if (node === this.#self) return this.#hearOfSelf(claim, author.said.key);
    const known = this.#members.get(node);
    if (!known || isGone(author.report)) return;
    if (incarnation !== known.said.incarnation) return this.#correct(claim, known);
    if (!isNewsOf(known, claim)) return;
    if (!this.#voice.isAuthentic(claim, author.said.key)) this.#forged(by);
    else if (known.report.status === 'dead') this.#keep(withClaim(known, claim));
    else this.#accuse(known, claim, nowMs);
  }

  #suspect(node: NodeId, nowMs: number): void {
    const known = this.#members.get(node);
    if (!known || isGone(known.report)) return;
    const { incarnation } = known.said;
    this.#accuse(known, this.#voice.claim({ node, incarnation, status: 'suspect' }), nowMs);
  }

  /** Counts an authentic claim against a live member towards its suspicion. */
  #accuse(known: KnownMember, claim: Claim, nowMs: number): void {
    const { suspicion } = known;
    if (suspicion) {
      const heard = withClaim(known, claim);
      if (isDeath(claim) && suspicion.mourn(claim.by)) this.#bury(heard, nowMs);
      else if (suspicion.confirm(claim.by) || isDeath(claim)) this.#keep(heard);
      return;
    }
    if (this.#random.next() < CURIOUS / this.#members.size) this.#probing.order.addNext(claim.node);
    const limits = suspicionLimits(this.#members.sizeWithSelf(), this.#times.probeMs);
    const isAsker = this.#random.next() < ASKERS / this.#members.size;
    const begun = new Suspicion(claim.by, nowMs, limits, isAsker ? this.#times.probeMs : undefined);
    if (isDeath(claim)) begun.mourn(claim.by);
    this.#become(suspected(known, claim, begun));
  }

  #bury(known: KnownMember, nowMs: number): void {
    const { node, incarnation } = known.said;
    const claim = this.#voice.claim({ node, incarnation, status: 'dead' });
    this.#become(buried(known, claim, nowMs));
  }

  #become(member: KnownMember, isRumour = true): void {
    if (isRumour) this.#keep(member);
    else this.#members.set(member);
    this.#out.push({ kind: 'changed', member: member.report });
  }

  #keep(member: KnownMember): void {
    this.#members.set(member);
    this.#rumours.add(member.report.node, allOf(member));
  }

  /** Refutes a claim about this node, even one from a member that it considers dead. */
  #hearOfSelf(claim: Claim, key: Uint8Array): void {
    if (claim.incarnation > this.#own.incarnation) return;
    if (claim.incarnation === this.#own.incarnation) {
      if (!this.#voice.isAuthentic(claim, key)) return this.#forged(claim.by);
      if (claim.status === 'suspect') this.#probing.health.worse();
      this.#raise(claim.incarnation, this.#own.facts);
    }
    this.#corrections.set(this.#self, [this.#own]);
  }

  #correct({ incarnation }: Statement, known: KnownMember | undefined): void {
    if (!known || incarnation >= known.said.incarnation) return;
    if (this.#corrections.size < CORRECTIONS_MAX) {
      this.#corrections.set(known.said.node, allOf(known));
    }
  }

  #hearOfEarlierLife(said: SelfStatement): void {
    if (!overrides(said, this.#own)) return;
    if (!this.#voice.isAuthentic(said, this.#own.key)) return this.#forged(said.node);
    this.#raise(said.incarnation, this.#own.facts);
  }

  #raise(above: number, facts: MemberFacts): void {
    const incarnation = Math.max(above, this.#own.incarnation) + 1;
    this.#own = this.#voice.self({ status: 'alive', incarnation, facts });
    this.#rumours.add(this.#self, [this.#own]);
    this.#out.push({ kind: 'changed', member: reportOf(this.#own) });
  }

  #forged(node: NodeId): void {
    this.#out.push({ kind: 'forged', node });
  }

  #endSuspicions(nowMs: number): void {
    for (const member of this.#members.watched()) {
      const { report, suspicion, goneAtMs } = member;
      if (suspicion && nowMs >= suspicion.deadlineMs) this.#bury(member, nowMs);
      else if (suspicion && nowMs >= suspicion.askAtMs) {
        suspicion.asked(nowMs);
        this.#probing.ask(report.node, allOf(member));
      } else if (isGone(report) && nowMs - goneAtMs > this.#times.rememberMs) {
        this.#members.delete(report.node);
        this.#probing.order.delete(report.node);
      }
    }
  }

  // --- discovery

  /**
   * Schedules a hello after the bus reconnects, so that members that declared this node dead
   * readmit it.
   */
  returned(nowMs: number): readonly MembershipOutput[] {
    this.#greeting.returned(nowMs, this.#members.sizeWithSelf());
    return this.advance(nowMs);
  }

  #sayHello(nowMs: number): void {
    this.#greeting.said(nowMs, this.#members.sizeWithSelf(), this.#members.isSomebodyDead());
    this.#send('all', { kind: 'hello', digest: null, said: [this.#own] });
  }

  /**
   * Decides what to do with a broadcast hello before its signature is verified. A broadcast can be
   * replayed, so its statement is accepted only from a live member with a completed handshake.
   * Otherwise it can at most trigger a handshake.
   */
  useOf({ node, said, isMet }: Called, nowMs: number): BroadcastUse {
    const known = this.#members.get(node);
    const count = this.#members.sizeWithSelf();
    if (known && isGone(known.report)) return this.#greeting.isMourner(count) ? 'meet' : 'none';
    if (known && said instanceof Uint8Array && Buffer.compare(known.said.bytes, said) === 0)
      return 'none';
    if (known && isMet) return 'hear';
    return this.#greeting.isGreeter(nowMs, count) ? 'meet' : 'none';
  }

  /** Returns whether to start a handshake with the sender of an authentic broadcast. */
  isWelcome(nowMs: number): boolean {
    return this.#greeting.greets(nowMs);
  }

  /**
   * Handles a completed handshake. A new node, or one considered dead or left, is sent its recorded
   * status and a digest.
   */
  met(node: NodeId): readonly MembershipOutput[] {
    const known = this.#members.get(node);
    if (this.#own.status === 'left' || (known && !isGone(known.report))) return [];
    const said = [this.#own, ...(known ? allOf(known) : [])];
    this.#send(node, { kind: 'hello', digest: this.#digest(), said });
    return this.#flush();
  }

  #digest(): Digest {
    return this.#reconciliation.digest(this.#own);
  }

  #compare(from: NodeId, theirs: Digest, nowMs: number): void {
    const verdict = this.#reconciliation.compare(from, this.#digest(), theirs, nowMs);
    if (verdict === 'same') this.#rumours.agreed(this.#members.size + 1);
    if (verdict !== 'ask') return;
    const known = this.#reconciliation.known(this.#own);
    this.#send(from, { kind: 'sync', said: [], known, isReply: false });
  }

  #tell(to: NodeId, known: Uint8Array, isLast: boolean, nowMs: number): void {
    const lacking = this.#reconciliation.lacking(known, this.#own, nowMs);
    if (!lacking || (isLast && lacking.length === 0)) return;
    for (const [at, said] of syncPieces(lacking).entries()) {
      // Only the first chunk requests what this node is missing.
      const own = isLast || at > 0 ? null : this.#reconciliation.known(this.#own);
      this.#send(to, { kind: 'sync', said, known: own, isReply: true });
    }
  }

  // --- helpers

  /**
   * Returns the updates to piggyback. A suspicion of the recipient goes first, so that it can
   * refute it.
   */
  #gossip(to: NodeId): readonly Statement[] {
    return this.#rumours.take(RUMOURS_A_MESSAGE, this.#members.size + 1, to);
  }

  #acknowledge(to: NodeId, seq: number): void {
    const corrected = [...this.#corrections.values()].flat();
    const said = this.#gossip(to).filter((each) => !this.#corrections.has(each.node));
    const all = [...corrected, ...said].slice(0, STATEMENTS_A_MESSAGE);
    this.#send(to, { kind: 'ack', seq, digest: this.#digest(), said: all });
  }

  #send(to: NodeId | 'all', message: GossipMessage): void {
    this.#out.push({ kind: 'send', to, message });
  }

  #flush(): readonly MembershipOutput[] {
    const out = this.#out;
    this.#out = [];
    return out;
  }
}

/** Connects the membership state machine to a packet bus, a clock, timers and keys. */
import type {
  Log,
  NodeId,
  PacketBus,
  Ports,
  ThreadName,
  TimerHandle,
} from '../../contracts/index.ts';
import {
  type Identity,
  type Mismatches,
  type RefusalCounts,
  RefusedPackets,
  SealedDatagrams,
  type WireRange,
} from '../../transport/index.ts';
import { decodeGossip, encodeGossip } from './gossip-codec.ts';
import { isGone, type MemberFacts, type MemberReport } from './member.ts';
import { Membership } from './membership.ts';
import type { MembershipOutput, MembershipTimes } from './membership-options.ts';
import type { GossipMessage } from './messages.ts';
import { PeerHealth, type PeerHealthReport } from './peer-health.ts';
import { readStatement, type Statement, statementSignerOf } from './statement.ts';

export interface GossipOptions {
  readonly self: NodeId;
  readonly identity: Identity;
  /**
   * The incarnation of the gossip thread. Packets from an earlier epoch are rejected, and its
   * member incarnations are lower.
   */
  readonly epoch: number;
  readonly cluster: string;
  readonly facts: MemberFacts;
  /** A dedicated connection, so that other traffic cannot delay gossip. */
  readonly bus: PacketBus;
  readonly ports: Ports;
  readonly log: Log;
  readonly onChange?: (member: MemberReport) => void;
  readonly times?: MembershipTimes;
  /** Defaults to the wire versions of this build. */
  readonly wire?: WireRange;
  /** Queues an event, which must then be passed to `handle`. By default each event is handled at once. */
  readonly dispatch?: (event: GossipEvent) => void;
}

/** Everything that drives the protocol from outside. */
export type GossipEvent =
  | { readonly kind: 'packet'; readonly from: NodeId; readonly body: Uint8Array }
  | { readonly kind: 'call'; readonly from: NodeId; readonly said: unknown }
  | { readonly kind: 'met'; readonly node: NodeId }
  | { readonly kind: 'reconnected' | 'timer' };

export interface GossipCounts {
  readonly sentPackets: number;
  readonly sentBytes: number;
  readonly receivedPackets: number;
}

/**
 * Enough for one update a second for 194 days. Each epoch starts above all incarnations of the
 * previous one.
 */
const INCARNATIONS_PER_EPOCH = 2 ** 24;
const THREAD = 'gossip' as ThreadName;
/**
 * Returns the epoch that a member's incarnation belongs to. It increases when the node restarts.
 */
export const epochOf = (incarnation: number): number =>
  Math.floor(incarnation / INCARNATIONS_PER_EPOCH);
/** A timer can fire slightly early by the monotonic clock, so every wait has a minimum. */
const MIN_WAIT_MS = 1;

/** Returns the NATS gossip subject of one node, or the broadcast subject. */
export const gossipSubject = (cluster: string, to: NodeId | 'all'): string =>
  `skein.${cluster}.gossip.${to}`;

/** Runs the membership protocol over a bus. */
export class Gossip {
  readonly #options: GossipOptions;
  readonly #dispatch: (event: GossipEvent) => void;
  #membership: Membership;
  readonly #datagrams: SealedDatagrams;
  readonly #refused: RefusedPackets;
  readonly #health = new PeerHealth();
  #received = 0;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  /** Starts gossiping immediately. */
  constructor(options: GossipOptions) {
    this.#options = options;
    const { self, identity, epoch, cluster, facts, bus, ports, log, wire } = options;
    const { clock, timers, random } = ports;
    this.#dispatch = options.dispatch ?? ((event) => this.handle(event));
    this.#membership = this.#newMembership(epoch * INCARNATIONS_PER_EPOCH, facts);
    this.#refused = new RefusedPackets({ timers, log });
    this.#datagrams = new SealedDatagrams({
      self: { node: self, thread: THREAD },
      identity,
      epoch,
      subjectOf: (node) => gossipSubject(cluster, node),
      bus,
      clock,
      timers,
      random,
      refused: this.#refused,
      wire,
      useOf: (node, payload, isMet) =>
        this.#membership.useOf({ node, said: payload, isMet }, clock.monotonicMs()),
      isWelcome: () => this.#membership.isWelcome(clock.monotonicMs()),
      onConfirmed: (node) => this.#dispatch({ kind: 'met', node }),
      onPacket: (from, body) => this.#dispatch({ kind: 'packet', from, body }),
      onBroadcast: (from, payload) => this.#dispatch({ kind: 'call', from, said: payload }),
    });
    bus.onReturn(() => this.#dispatch({ kind: 'reconnected' }));
    this.#advance();
  }

  handle(event: GossipEvent): void {
    if (this.#isClosed) return;
    switch (event.kind) {
      case 'packet':
        return this.#receive(event.from, event.body);
      case 'call':
        return this.#receiveBroadcast(event.from, event.said);
      case 'met':
        return this.#execute(this.#membership.met(event.node));
      case 'reconnected':
        this.#execute(this.#membership.reconnected(this.#options.ports.clock.monotonicMs()));
        return this.#advance();
      case 'timer':
        return this.#advance();
    }
  }

  /**
   * Discards probes, suspicions and queued updates. The members' signed statements are verified
   * again and carried over, so a member that dies at this moment is still probed and declared dead.
   */
  restart(): void {
    const { own, others } = this.#membership.statements();
    const nowMs = this.#options.ports.clock.monotonicMs();
    this.#membership = this.#newMembership(own.incarnation, own.facts);
    this.describe(own.facts);
    for (const payload of others) {
      const sync = { kind: 'sync', said: [payload], known: null, isReply: true } as const;
      this.#execute(this.#membership.receive(payload.node, sync, nowMs));
    }
    this.#advance();
  }

  /** Returns the members that are not dead or left, including this node. */
  members(): readonly MemberReport[] {
    return this.#membership.members();
  }

  get healthScore(): number {
    return this.#membership.healthScore;
  }

  get counts(): GossipCounts {
    return { ...this.#datagrams.counts, receivedPackets: this.#received };
  }

  /** Returns how reliably each member answers this node's probes. */
  peerHealth(): readonly PeerHealthReport[] {
    return this.#health.report(this.#options.ports.clock.monotonicMs());
  }

  /** Returns the wire version mismatches, by node. */
  mismatches(): Mismatches {
    return this.#refused.mismatches();
  }

  /** Returns the number of rejected packets and statements, by reason. */
  refused(): RefusalCounts {
    return this.#refused.totals();
  }

  describe(facts: MemberFacts): void {
    this.#execute(this.#membership.describe(facts));
  }

  /** Announces that this node is leaving, and stops. */
  close(): void {
    if (this.#isClosed) return;
    this.#execute(this.#membership.leave());
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#datagrams.close();
  }

  #newMembership(incarnation: number, facts: MemberFacts): Membership {
    const { self, identity, cluster, ports, times } = this.#options;
    return new Membership({
      self,
      signer: statementSignerOf(self, identity, cluster),
      facts,
      incarnation,
      random: ports.random,
      nowMs: ports.clock.monotonicMs(),
      times,
    });
  }

  #advance(): void {
    const { clock, timers } = this.#options.ports;
    const nowMs = clock.monotonicMs();
    this.#execute(this.#membership.advance(nowMs));
    this.#timer?.cancel();
    if (this.#isClosed) return;
    const waitMs = Math.max(MIN_WAIT_MS, this.#membership.nextMs - nowMs);
    this.#timer = timers.after(waitMs, () => this.#dispatch({ kind: 'timer' }));
  }

  #receive(from: NodeId, body: Uint8Array): void {
    const message = decodeGossip(body);
    if (message.ok) this.#handleMessage(from, message.value);
    else this.#refuse('malformed', from);
  }

  #receiveBroadcast(from: NodeId, payload: unknown): void {
    const statement = readStatement(payload);
    if (statement.ok)
      this.#handleMessage(from, { kind: 'hello', digest: null, said: [statement.value] });
    else this.#refuse('malformed', from);
  }

  #handleMessage(from: NodeId, message: GossipMessage): void {
    if (this.#isClosed) return;
    this.#received++;
    const nowMs = this.#options.ports.clock.monotonicMs();
    this.#health.heard(from, nowMs);
    if (message.kind === 'ack') this.#health.answered(from, message.seq, nowMs);
    this.#execute(this.#membership.receive(from, message, nowMs), from);
    // The message may have created a deadline earlier than the current timer.
    this.#advance();
  }

  /** Executes the state machine's outputs. `from` is the sender of the message that caused them. */
  #execute(outputs: readonly MembershipOutput[], from?: NodeId): void {
    for (const output of outputs) {
      switch (output.kind) {
        case 'changed':
          if (isGone(output.member)) this.#health.forget(output.member.node);
          this.#datagrams.forgetEarlier(output.member.node, epochOf(output.member.incarnation));
          this.#options.onChange?.(output.member);
          break;
        case 'forged':
          this.#refuse('forged', from ?? output.node);
          break;
        case 'send':
          if (output.to === 'all') this.#broadcast(output.message.said);
          else this.#send(output.to, output.message);
      }
    }
  }

  #send(to: NodeId, message: GossipMessage): void {
    const nowMs = this.#options.ports.clock.monotonicMs();
    if (message.kind === 'ping') this.#health.asked(to, message.seq, nowMs);
    this.#datagrams.send(to, encodeGossip(message));
  }

  /** A broadcast carries only the sender's own statement. */
  #broadcast([own]: readonly Statement[]): void {
    this.#datagrams.broadcast(own?.bytes ?? null);
  }

  #refuse(reason: 'malformed' | 'forged', from: NodeId): void {
    this.#refused.count(reason, `${from}/${THREAD}`);
  }
}

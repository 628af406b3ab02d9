/** The options and outputs of the membership state machine. */
import type { NodeId, Random } from '../../contracts/index.ts';
import type { MemberFacts, MemberReport } from './member.ts';
import type { GossipMessage } from './messages.ts';
import type { StatementSigner } from './statement.ts';

export interface MembershipTimes {
  /** The protocol period, in which one member is probed. Defaults to 300 ms. */
  readonly probeMs: number;
  /** The ack timeout, after which indirect probes start. Defaults to 120 ms. */
  readonly answerMs: number;
  /**
   * How long a dead or left member is remembered, so that stale gossip cannot revive it. Defaults
   * to 60 s.
   */
  readonly rememberMs: number;
  /**
   * The interval between broadcast hellos in a small cluster; it grows in a large one. Defaults to
   * 10 s.
   */
  readonly helloMs: number;
}

export const MEMBERSHIP_TIMES: MembershipTimes = {
  probeMs: 300,
  answerMs: 120,
  rememberMs: 60_000,
  helloMs: 10_000,
};

export interface MembershipOptions {
  readonly self: NodeId;
  readonly signer: StatementSigner;
  /** Must be higher than any incarnation used before a restart. */
  readonly incarnation: number;
  readonly facts: MemberFacts;
  readonly random: Random;
  readonly nowMs: number;
  readonly times?: MembershipTimes;
}

export type MembershipOutput =
  | { readonly kind: 'send'; readonly to: NodeId | 'all'; readonly message: GossipMessage }
  /** A member joined, changed status or updated its metadata. */
  | { readonly kind: 'changed'; readonly member: MemberReport }
  /** A statement was not signed by its claimed author. */
  | { readonly kind: 'forged'; readonly node: NodeId };

/** A received broadcast hello. */
export interface BroadcastHello {
  readonly node: NodeId;
  readonly said: unknown;
  /** Whether a handshake with the sender's current incarnation has completed. */
  readonly isMet: boolean;
}

/** The control messages between a node's main thread and its membership thread. */
import type { ExitReason } from '../../contracts/index.ts';
import type { Mismatches, RefusalCounts } from '../../transport/index.ts';
import type { GossipCounts } from './gossip.ts';
import type { MemberFacts, MemberReport } from './member.ts';
import type { PeerHealthReport } from './peer-health.ts';

/** A node's gossip counters and its view of the other members' health. */
export interface GossipReport {
  readonly counts: GossipCounts;
  readonly refused: RefusalCounts;
  readonly mismatches: Mismatches;
  /** The Lifeguard local health score, from 0 (healthy) to 8. */
  readonly healthScore: number;
  readonly peers: readonly PeerHealthReport[];
}

export type ToGossip =
  | { readonly kind: 'describe'; readonly facts: MemberFacts }
  | { readonly kind: 'report'; readonly id: number }
  /** Fault injection: the gossip actor fails with this reason. */
  | { readonly kind: 'kill'; readonly reason: ExitReason }
  | { readonly kind: 'leave' };

export type FromGossip =
  | { readonly kind: 'ready' }
  /** The gossip actor failed, and the supervisor on its thread restarted it. */
  | { readonly kind: 'restarted'; readonly reason: string }
  | { readonly kind: 'changed'; readonly member: MemberReport }
  | { readonly kind: 'report'; readonly id: number; readonly report: GossipReport };

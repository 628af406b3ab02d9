/** What a node and its thread of membership say to each other. */
import type { ExitReason } from '../../contracts/index.ts';
import type { Mismatches, RefusalCounts } from '../../transport/index.ts';
import type { GossipCounts } from './gossip.ts';
import type { MemberFacts, MemberReport } from './member.ts';
import type { PeerHealthReport } from './peer-health.ts';

/** What a node's gossip has counted, and how it sees its peers. */
export interface GossipReport {
  readonly counts: GossipCounts;
  readonly refused: RefusalCounts;
  readonly mismatches: Mismatches;
  /** How much the node doubts itself: 0 to 8. */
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

/** What a node and its thread of membership say to each other. */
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
  | { readonly kind: 'leave' };

export type FromGossip =
  | { readonly kind: 'ready' }
  | { readonly kind: 'changed'; readonly member: MemberReport }
  | { readonly kind: 'report'; readonly id: number; readonly report: GossipReport };

/**
 * Member state, and the precedence between two reports about a member (SWIM: Das, Gupta, Motivala
 * 2002, 4.2).
 */
import type { NodeId } from '../../contracts/index.ts';

/** A member's SWIM status. `left` means that it shut down gracefully, so it is never suspected. */
export type MemberStatus = 'alive' | 'suspect' | 'dead' | 'left';

/**
 * The metadata that a member publishes. It is small, because every `alive` statement carries it.
 */
export interface MemberFacts {
  readonly labels: Readonly<Record<string, string>>;
  /** From 0 (idle) to 1 (at capacity). */
  readonly load: number;
  /** The lowest and highest wire version that the member supports. */
  readonly wire: readonly [min: number, max: number];
  /** A `draining` member accepts no new work. */
  readonly state: 'ready' | 'draining';
  /** A digest of the member's skills. Other nodes fetch the list when the digest changes. */
  readonly skills: string;
}

/** A member's status and metadata, as this node sees them. */
export interface MemberReport {
  readonly node: NodeId;
  readonly status: MemberStatus;
  /** Only the member increases it: on restart, on a metadata change, and to refute a suspicion. */
  readonly incarnation: number;
  /** The node that reported this status. Independent reports shorten a suspicion. */
  readonly by: NodeId;
  readonly facts: MemberFacts;
}

const RANK: Readonly<Record<MemberStatus, number>> = { alive: 0, suspect: 1, dead: 2, left: 3 };

/** Returns whether a member is dead or has left. */
export const isGone = ({ status }: Pick<MemberReport, 'status'>): boolean =>
  status === 'dead' || status === 'left';

/** A higher incarnation wins. At equal incarnations, the more severe status wins. */
export function overrides(
  report: Pick<MemberReport, 'status' | 'incarnation'>,
  known: Pick<MemberReport, 'status' | 'incarnation'> | undefined,
): boolean {
  if (!known) return true;
  if (report.incarnation !== known.incarnation) return report.incarnation > known.incarnation;
  return RANK[report.status] > RANK[known.status];
}

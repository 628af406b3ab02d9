/** The state kept for one other member, with the signed statements that support it. */
import { memberHash } from './digest.ts';
import { isGone, type MemberReport } from './member.ts';
import { type Claim, reportOf, type SelfStatement, type Statement } from './statement.ts';
import { MOURNERS, type Suspicion } from './suspicion.ts';

/** The first suspicion and two confirmations. */
const CLAIMS_MAX = 3;

export interface KnownMember {
  readonly said: SelfStatement;
  /** The hash of the member's own statement, for digests. */
  readonly hash: number;
  /**
   * For a suspect, enough claims to minimise the suspicion timeout. For a dead member, enough to
   * convince other nodes.
   */
  readonly claims: readonly Claim[];
  readonly report: MemberReport;
  readonly suspicion: Suspicion | undefined;
  readonly goneAtMs: number;
}

export const byItsWord = (said: SelfStatement, nowMs: number): KnownMember => ({
  said,
  hash: memberHash(said.node, said.incarnation),
  claims: [],
  report: reportOf(said),
  suspicion: undefined,
  goneAtMs: isGone(said) ? nowMs : 0,
});

export const suspected = (
  { said, hash }: KnownMember,
  claim: Claim,
  suspicion: Suspicion,
): KnownMember => ({
  said,
  hash,
  claims: [claim],
  report: { ...reportOf(said), status: 'suspect', by: claim.by },
  suspicion,
  goneAtMs: 0,
});

export const buried = (member: KnownMember, own: Claim, nowMs: number): KnownMember => ({
  ...member,
  claims: [own, ...member.claims.filter(isDeath)].slice(0, MOURNERS),
  report: { ...reportOf(member.said), status: 'dead', by: own.by },
  suspicion: undefined,
  goneAtMs: nowMs,
});

/** Adds a claim, keeping claims of death first. */
export function withClaim(member: KnownMember, claim: Claim): KnownMember {
  const claims = [claim, ...member.claims.filter(({ by }) => by !== claim.by)];
  const sorted = [...claims.filter(isDeath), ...claims.filter((each) => !isDeath(each))];
  return { ...member, claims: sorted.slice(0, CLAIMS_MAX) };
}

/** Returns whether the claim changes what this node knows or gossips. */
export function isNewsOf(known: KnownMember, claim: Claim): boolean {
  const { status } = known.report;
  if (status === 'dead') return isDeath(claim) && !isMournedBy(known, claim);
  return status !== 'left' && (known.suspicion?.needs(claim.by, claim.status) ?? true);
}

/**
 * Returns whether a claim of death is redundant, because there are enough or its author has already
 * made one.
 */
const isMournedBy = ({ claims }: KnownMember, { by }: Claim): boolean => {
  const deaths = claims.filter(isDeath);
  return deaths.length >= MOURNERS || deaths.some((each) => each.by === by);
};

export const allOf = ({ said, claims }: KnownMember): readonly Statement[] => [said, ...claims];

export const isDeath = ({ status }: Statement): boolean => status === 'dead';

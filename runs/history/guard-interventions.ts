/** The decisions of guards that a run's report lists: those that have changed or stopped something. */
import type { GuardDecision } from '../../sandbox/index.ts';

/** A decision of a guard, other than a pass. */
export interface GuardIntervention extends Omit<GuardDecision, 'verdict' | 'usage' | 'approval'> {
  readonly step: string;
  readonly verdict: Exclude<GuardDecision['verdict'], 'pass'>;
}

const LISTED_MAX = 20;

/** If the list is full, rewrites leave it first, because a guard may make one for every sentence. */
export function withDecision(
  listed: readonly GuardIntervention[] | undefined,
  { step, guard, on, tool, verdict, reason }: GuardDecision & { readonly step: string },
): readonly GuardIntervention[] | undefined {
  if (verdict === 'pass') return listed;
  const all = [
    ...(listed ?? []),
    { step, guard, on, ...(tool && { tool }), verdict, ...(reason && { reason }) },
  ];
  if (all.length <= LISTED_MAX) return all;
  return all.toSpliced(
    Math.max(
      0,
      all.findIndex((each) => each.verdict === 'rewrite'),
    ),
    1,
  );
}

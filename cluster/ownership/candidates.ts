/** Derives the candidates for key placement from the membership list. */

import { isGone, type MemberReport } from '../membership/member.ts';
import { type Candidate, weightUnderLoad } from './placement.ts';

/** Who is alive, as far as this node knows; the busier, the fewer keys. Who drains keeps those it has until they are handed over. */
export const candidatesAmong = (members: readonly MemberReport[]): readonly Candidate[] =>
  members
    .filter((member) => !isGone(member))
    .map(({ node, facts: { labels, load, state } }) => ({
      node,
      labels,
      weight: state === 'draining' ? 0 : weightUnderLoad({ capacity: 1, loadRatio: load }),
    }));

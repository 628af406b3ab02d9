/** The settings and resources that all nodes of a simulation share. */
import type { LeaseTerms } from '../../cluster/index.ts';
import type { NodeId, SkillPackage } from '../../contracts/index.ts';
import type { Ledger } from './delegated-skills.ts';
import type { VirtualActorShared } from './virtual-actors.ts';

export interface ClusterContext {
  readonly lease: LeaseTerms;
  readonly patienceMs: number;
  readonly handOverAfterMs: number;
  readonly isTroubled: () => boolean;
  readonly virtual: VirtualActorShared;
  readonly ledger: Ledger;
  /** The skills installed on each node, in all its incarnations. */
  readonly skills: ReadonlyMap<NodeId, readonly SkillPackage[]>;
}

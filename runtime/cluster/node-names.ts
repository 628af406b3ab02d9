/** Opens the actor names of a node. Without a cluster they are kept in memory. */
import { NameRegistry } from '../../cluster/index.ts';
import { success } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { memoryState } from '../../store/index.ts';
import type { NodeCluster } from './node-cluster.ts';
import type { Cluster } from './open-cluster.ts';

export const openNodeNames = (
  system: ActorSystem,
  cluster: Pick<Cluster, 'openState'> | undefined,
  membership: Pick<NodeCluster, 'members' | 'declaredDead'> | undefined,
): NameRegistry =>
  new NameRegistry({
    system,
    openState: async () => cluster?.openState('actors', system.log) ?? success(memoryState()),
    statusOf: (node) => {
      if (membership?.members().some((member) => member.node === node)) return 'member';
      return membership?.declaredDead().includes(node) ? 'dead' : 'unknown';
    },
  });

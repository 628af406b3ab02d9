/** Connects deployments to the other parts of a node. */
import type { TenantId } from '../../contracts/index.ts';
import type { NodeBase, NodeServices } from '../services/node-services.ts';
import type { NodeActors } from '../services/package-actors.ts';
import { admitUpload } from './admit-upload.ts';
import { DeploymentStore } from './deployment-store.ts';
import { NodeDeployments } from './node-deployments.ts';

export function openDeployments(
  { options, ports, opened, main }: NodeBase,
  { halts, effects }: NodeServices,
  actors: () => NodeActors | undefined,
): NodeDeployments {
  const { registry, definitions } = opened.skills;
  return new NodeDeployments({
    store: new DeploymentStore(opened.values),
    ports,
    log: main.system.log,
    isInCluster: opened.cluster !== undefined,
    replicas: async () => [],
    admit: (tenant, upload) =>
      admitUpload(upload, {
        sandbox: definitions,
        requireSigned: options.requireSigned,
        halted: halts.judge({ tenant: tenant as TenantId }),
        ceiling: effects.tenants.ceilingOf(tenant),
        isReserved: (name) => registry.find(name).ok || actors()?.isProgramKind(name) === true,
      }),
  });
}

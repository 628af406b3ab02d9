/** Connects deployments to the other parts of a node. */
import type { WorkflowSandbox } from '../../actors/index.ts';
import {
  DATA_FORMAT,
  DEPLOYMENT_LABEL,
  failure,
  isBuiltInHash,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import { type RunFilter, refusesInput } from '../../runs/index.ts';
import { SourceBuilder } from '../../skills/index.ts';
import { auditTo } from '../policy/audit-operator.ts';
import type { NodeActors } from '../services/durable-actors.ts';
import type { NodeBase, NodeServices } from '../services/node-services.ts';
import { admitUpload } from './admit-upload.ts';
import { DeploymentStore } from './deployment-store.ts';
import { NodeDeployments, type NodeDeploymentsParts } from './node-deployments.ts';
import { DeploymentUpkeep } from './upkeep.ts';

/** The parts of the node that do not exist yet when deployments are opened. */
interface LaterParts
  extends Pick<
    NodeDeploymentsParts,
    'replicas' | 'tenants' | 'deliveriesOf' | 'schedulesOf' | 'outcomes' | 'subscribe'
  > {
  readonly stopping: AbortSignal;
  readonly sandbox: () => WorkflowSandbox;
  readonly actors: () => NodeActors | undefined;
  readonly searchRuns: (filter: RunFilter) => ReturnType<NodeDeploymentsParts['search']>;
}

export function openDeployments(
  { options, ports, opened, main }: NodeBase,
  { halts, effects }: NodeServices,
  {
    actors,
    outcomes,
    replicas,
    sandbox,
    schedulesOf,
    searchRuns,
    stopping,
    subscribe,
    tenants,
    deliveriesOf,
  }: LaterParts,
): { readonly deployments: NodeDeployments; readonly upkeep: DeploymentUpkeep } {
  const { registry, definitions } = opened.skills;
  const isStrict = options.sandbox?.level === 'strict';
  const builder = new SourceBuilder({ separatesTenants: isStrict });
  stopping.addEventListener('abort', () => builder.close());
  const parts: NodeDeploymentsParts = {
    store: new DeploymentStore(opened.values),
    ports,
    log: main.system.log,
    isInCluster: opened.cluster !== undefined,
    format: () => opened.stores.activeFormat?.() ?? DATA_FORMAT,
    isStrict,
    actors: () =>
      actors()?.stored ?? valueIn<never>(failure('OVERLOADED', { reason: 'the node is starting' })),
    deliveriesOf,
    schedulesOf,
    refusesInput: (run) => refusesInput(run, sandbox(), effects.tenants.ceilingOf(run.tenant)),
    outcomes,
    replicas,
    subscribe,
    tenants,
    audit: auditTo(opened.stores.journal, main.system.log),
    search: (tenant, id, which) =>
      searchRuns({ limit: 1, ...which, tenant, label: `${DEPLOYMENT_LABEL}=${id}`, isWhole: true }),
    build: (tenant, files, { reuseContext }) =>
      builder.build({
        tenant,
        files,
        reuseContext,
        packages: effects.tenants.offersOf(tenant)?.packages ?? [],
        project: process.cwd(),
      }),
    admit: async (tenant, upload) =>
      admitUpload(upload, {
        refresh: async () => actors()?.hostDeployed(),
        sandbox: definitions,
        unpack: ports.unpackUpload,
        requireSigned: options.requireSigned,
        halted: halts.judge({ tenant: tenant as TenantId }),
        ceiling: effects.tenants.ceilingOf(tenant),
        isBuiltIn: (name) => {
          const found = registry.find(name);
          return found.ok && isBuiltInHash(found.value.contentHash);
        },
        isReserved: (name) => registry.find(name).ok || actors()?.isProgramKind(name) === true,
      }),
  };
  const deployments = new NodeDeployments(parts);
  return {
    deployments,
    upkeep: new DeploymentUpkeep({ ...parts, deployments, clock: ports.clock }),
  };
}

/** Connects the triggers of tenants to the other parts of a node. */
import { DEFAULT_TENANT, LIMITS, valueIn } from '../../contracts/index.ts';
import { findByName } from '../../runs/index.ts';
import type { NodeVirtual } from '../cluster/node-virtual.ts';
import type { NodeConfig } from '../cluster-config/node-config.ts';
import { hasStoredSubscriber } from '../deployments/failure-subscriptions.ts';
import type { NodeDeployments } from '../deployments/node-deployments.ts';
import type { NodeBase, NodeServices } from '../services/node-services.ts';
import type { TenantStorage } from '../storage/tenant-storage.ts';
import { NodeTriggers, type NodeTriggersParts } from './node-triggers.ts';

interface OtherParts extends Pick<NodeTriggersParts, 'cipher'> {
  readonly base: NodeBase;
  readonly services: NodeServices;
  readonly config: NodeConfig;
  readonly storage: Pick<TenantStorage, 'admitNow'>;
  readonly deployments: NodeDeployments;
  readonly workflows: Partial<Pick<NodeTriggersParts, 'publicUrl'>>;
  readonly virtual: NodeVirtual | undefined;
}

export function openTriggers(
  parts: OtherParts,
  node: NodeTriggersParts['node'],
  searchRuns: NodeTriggersParts['searchRuns'],
): NodeTriggers {
  const { ports, opened } = parts.base;
  const { tenants } = parts.services.effects;
  const { lookup, events } = parts.deployments;
  return new NodeTriggers({
    node,
    ports,
    timers: ports.timers,
    values: opened.values,
    cipher: parts.cipher,
    virtual: () => parts.virtual?.actors,
    publicUrl: () => parts.workflows.publicUrl?.(),
    refusal: (tenant) => tenants.refusal(tenant),
    admitBytes: (tenant, bytes) => parts.storage.admitNow(tenant, 'actors', bytes),
    format: () => opened.stores.activeFormat?.(),
    limitsOf: (tenant) => tenants.ceilingOf(tenant),
    schedulesMax: (tenant) => valueIn(tenants.of(tenant)).schedules ?? LIMITS.tenantSchedules,
    subscribersOf: (tenant, name, id) => events.subscribers(tenant, name, id),
    isSubscribed: (tenant) => hasStoredSubscriber(lookup, tenant),
    searchRuns,
    onDelayed: (reason) => opened.log.warn('the event of a failed run is delayed', { reason }),
    routeEvent: (tenant, delivery) => events.route(tenant, delivery),
    find: (tenant, name) =>
      findByName(name, {
        registry: opened.skills.registry,
        deployments: lookup,
        tenant,
        isBareName: true,
      }),
    isConfigured: (tenant, id) => {
      const configured = parts.config.schedules.get(id);
      return configured !== undefined && (configured.request.tenant ?? DEFAULT_TENANT) === tenant;
    },
  });
}

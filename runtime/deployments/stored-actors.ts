/** Reads a tenant's stored actors by the names that their code uses, without activating them. */
import {
  type IsSharedKind,
  moduleKey,
  type StoredActorState,
  storedName,
} from '../../actors/index.ts';
import type { Census, VirtualActors } from '../../cluster/index.ts';
import { type Result, type TenantId, valueIn } from '../../contracts/index.ts';
import type { ActorVersions } from './actor-versions.ts';

/** Its methods reject if a partition does not answer. */
export interface StoredActors {
  readonly versions: Pick<ActorVersions, 'describe' | 'conversions' | 'turns'>;
  /** Only the actors of a `hosted` kind can be read. The others have never had code, or their code was removed. */
  readonly presenceOf: (tenant: TenantId, kind: string) => Promise<'hosted' | 'stored' | 'absent'>;
  readonly census: (tenant: TenantId, kind: string, handlers: readonly string[]) => Promise<Census>;
  readonly record: (
    tenant: TenantId,
    kind: string,
    key: string,
  ) => Promise<StoredActorState | undefined>;
}

interface StoredActorsParts extends Pick<StoredActors, 'versions'> {
  readonly virtual: VirtualActors;
  readonly hostDeployed: () => Promise<Result<void>>;
  readonly isHostedHere: (type: string) => boolean;
  readonly isSharedKind: IsSharedKind;
}

export function storedActors(parts: StoredActorsParts): StoredActors {
  const { versions, virtual, hostDeployed, isHostedHere, isSharedKind } = parts;
  const addressOf = (tenant: TenantId, kind: string, key: string) => {
    const stored = storedName({ kind, tenant, key }, isSharedKind);
    return { kind: stored.kind, key: moduleKey(tenant, stored.key) };
  };
  return {
    versions,
    presenceOf: async (tenant, kind) => {
      valueIn(await hostDeployed());
      const { kind: type } = addressOf(tenant, kind, '');
      if (isHostedHere(type) || virtual.accessOf(type).length > 0) return 'hosted';
      return (await virtual.tenants.isStored(type)) ? 'stored' : 'absent';
    },
    census: async (tenant, kind, handlers) => {
      valueIn(await hostDeployed());
      const { kind: type, key: prefix } = addressOf(tenant, kind, '');
      const groups = await virtual.tenants.census(type, prefix, handlers);
      return groups.map((group) => ({
        ...group,
        sample: group.sample.map((key) => key.slice(prefix.length)),
      }));
    },
    record: async (tenant, kind, key) => {
      const address = addressOf(tenant, kind, key);
      const { state } = valueIn(await virtual.queries.inspect(address.kind, address.key));
      return state as StoredActorState | undefined;
    },
  };
}

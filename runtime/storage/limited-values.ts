/** Applies the storage quotas of tenants to `ctx.kv`. */
import { type Json, KeyedMutex, type KeyValue } from '../../contracts/index.ts';
import { tenantOfSpace } from '../../store/index.ts';
import type { TenantStorage } from './tenant-storage.ts';

const sizeOf = (key: string, value: Json): number => Buffer.byteLength(key + JSON.stringify(value));

/** A write that adds nothing is never refused. */
export function limitedValues(
  values: KeyValue,
  storage: Pick<TenantStorage, 'admit' | 'isLimited'>,
): KeyValue {
  const keys = new KeyedMutex();
  const limitedTenantOf = (space: string): string | undefined => {
    const tenant = tenantOfSpace(space);
    return tenant && storage.isLimited(tenant, 'kv') ? tenant : undefined;
  };
  /** The operations on a key keep their order, although a write may wait for a measurement. */
  const inOrder = <T>(space: string, key: string, work: () => Promise<T>): Promise<T> =>
    limitedTenantOf(space) ? keys.take(`${space} ${key}`, work) : work();
  return {
    get: (space, key) => inOrder(space, key, () => values.get(space, key)),
    delete: (space, key) => inOrder(space, key, () => values.delete(space, key)),
    put: (space, key, value, options) =>
      inOrder(space, key, async () => {
        const tenant = limitedTenantOf(space);
        if (!tenant) return values.put(space, key, value, options);
        const before = await values.get(space, key);
        if (!before.ok) return before;
        const growth = sizeOf(key, value) - (before.value ? sizeOf(key, before.value.value) : 0);
        const admitted = growth > 0 ? await storage.admit(tenant, 'kv', growth) : before;
        return admitted.ok ? values.put(space, key, value, options) : admitted;
      }),
    list: (space, options) => values.list(space, options),
    close: () => values.close(),
  };
}

/** The API keys that a tenant's record holds. Such a key ends with the name of its tenant. */
import { hash, timingSafeEqual } from 'node:crypto';
import type { Random, TenantId } from '../../contracts/index.ts';
import type { TenantAccess } from '../../runtime/index.ts';
import { type Caller, randomKey } from './api-keys.ts';

const TENANT_KEY = /^skein_([0-9a-f]{8})_[0-9a-f]{64}_([A-Za-z0-9][\w.-]{0,63})$/;

export function newTenantKey(
  tenant: string,
  random: Random,
): { id: string; key: string; hash: string } {
  const { id, key: start } = randomKey(random);
  const key = `${start}_${tenant}`;
  return { id, key, hash: hash('sha256', key) };
}

/** Returns the tenant that a key claims to belong to. */
export const tenantInKey = (key = ''): string | undefined => TENANT_KEY.exec(key)?.[2];

/** Returns undefined if the key is unknown or expired. */
export function holderOfTenantKey(
  key: string,
  record: TenantAccess | null,
  nowMs: number,
): Caller | undefined {
  const [, id, tenant] = TENANT_KEY.exec(key) ?? [];
  const found = record?.keys.find((each) => each.id === id);
  if (!found || (found.expiresAtMs !== null && found.expiresAtMs <= nowMs)) return undefined;
  if (!timingSafeEqual(hash('sha256', key, 'buffer'), Buffer.from(found.hash, 'hex')))
    return undefined;
  return {
    id: found.id,
    name: found.name,
    role: found.role,
    tenant: tenant as TenantId,
    isHosted: true,
  };
}

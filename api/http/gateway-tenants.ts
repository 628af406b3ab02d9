/** Decides for which tenant a request acts, and whether that tenant's state allows it. */
import type { IncomingMessage } from 'node:http';
import {
  DEFAULT_TENANT,
  type Failure,
  failure,
  isSafeName,
  type Ports,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { refuseInactive } from '../../runtime/index.ts';
import { TENANT_HEADER } from '../client/protocol.ts';
import { type ApiKeys, type Caller, hasRole } from './api-keys.ts';
import { isSessionToken, type SessionCache } from './login/session-cache.ts';
import type { Quotas } from './quotas.ts';
import type { TenantCache } from './tenant-cache.ts';
import { holderOfTenantKey, tenantInKey } from './tenant-keys.ts';

export interface GatewayTenantsParts {
  readonly records: TenantCache;
  readonly sessions: SessionCache;
  readonly keys: Pick<ApiKeys, 'callerOf'> & Partial<Pick<ApiKeys, 'list'>>;
  readonly quotas: Pick<Quotas, 'configuredTenants'>;
  readonly clock: Ports['clock'];
}

export class GatewayTenants {
  readonly records: TenantCache;
  readonly sessions: SessionCache;
  readonly #parts: GatewayTenantsParts;

  constructor(parts: GatewayTenantsParts) {
    this.records = parts.records;
    this.sessions = parts.sessions;
    this.#parts = parts;
  }

  /** Prepares `callerOf`. Fails if only the node can tell whether the key is valid, and it is unavailable. */
  async loadKey(key = ''): Promise<Result<unknown> | undefined> {
    const tenant = tenantInKey(key);
    if (tenant === undefined) return isSessionToken(key) ? this.sessions.load(key) : undefined;
    await this.records.refreshIfOld(tenant);
    // The key may have been created through another gateway just now.
    return this.callerOf(key) ? undefined : this.records.refresh(tenant);
  }

  /** Knows the keys of the cluster's configuration, those of tenants, and the tokens of sessions. */
  callerOf(key: string): Caller | undefined {
    const tenant = tenantInKey(key);
    if (tenant === undefined)
      return (isSessionToken(key) ? this.sessions : this.#parts.keys).callerOf(key);
    // An open connection checks its key repeatedly, and so learns of a revocation.
    void this.records.refreshIfOld(tenant);
    return holderOfTenantKey(key, this.records.of(tenant), this.#parts.clock.wallMs());
  }

  /** Returns the caller as the tenant that its request names. Fails with ROLE_MISSING or ARGUMENT_INVALID. */
  async actingAs(caller: Caller, headers: IncomingMessage['headers']): Promise<Result<Caller>> {
    const tenant = String(headers[TENANT_HEADER] ?? caller.tenant) as TenantId;
    const isOther = tenant !== caller.tenant;
    if (isOther && caller.role !== 'admin')
      return failure('ROLE_MISSING', { role: 'admin', has: caller.role });
    if (isOther && !isSafeName(tenant)) {
      const expected = 'a letter or digit, and up to 63 more or any of . _ -';
      return failure('ARGUMENT_INVALID', {
        argument: 'tenant',
        found: tenant.slice(0, 100),
        expected,
      });
    }
    await this.records.refreshIfOld(tenant);
    const { id, name, role } = caller;
    return success(isOther ? { id, name, role, tenant, isHosted: true } : caller);
  }

  /** Fails with TENANT_NOT_FOUND or TENANT_SUSPENDED if the caller may not change its tenant's data now. */
  async refuseChange(caller: Caller): Promise<Failure | undefined> {
    if (!this.#refusal(caller)) return undefined;
    // The tenant may have been created or resumed through another gateway just now.
    const refreshed = await this.records.refresh(caller.tenant);
    return refreshed.ok ? this.#refusal(caller) : refreshed;
  }

  /**
   * Returns a check for a stream that opens now. It fails with TENANT_NOT_FOUND once the stream's tenant has been deleted,
   * because a new tenant can have the same name.
   */
  watchDeletion(tenant: TenantId): () => Promise<Failure | undefined> {
    const opened = this.records.of(tenant);
    // A tenant that a file or a key names may have no record yet, or only that of a deleted one.
    const bornAtMs = opened && opened.state !== 'deleted' ? opened.createdAtMs : Infinity;
    return async () => {
      await this.records.refreshIfOld(tenant);
      const { state, createdAtMs = 0 } = this.records.of(tenant) ?? {};
      const isDeleted = state === 'deleted' && opened?.state !== 'deleted';
      return isDeleted || createdAtMs > bornAtMs
        ? failure('TENANT_NOT_FOUND', { tenant })
        : undefined;
    };
  }

  /** Returns the tenants that exist without a record, because a file or a key names them. */
  configured(): readonly string[] {
    const keys = this.#parts.keys.list?.();
    const named = keys?.ok ? keys.value.map(({ tenant }) => tenant) : [];
    return [...new Set([DEFAULT_TENANT, ...named, ...this.#parts.quotas.configuredTenants()])];
  }

  exists(tenant: string): boolean {
    const { state = 'deleted' } = this.records.of(tenant) ?? {};
    return state !== 'deleted' || this.configured().includes(tenant);
  }

  #refusal({ tenant, role, isHosted, scope }: Caller): Failure | undefined {
    const state = this.records.of(tenant)?.state;
    const mayBeMissing = isHosted || (scope && state === 'deleted');
    if (mayBeMissing && !this.exists(tenant)) return failure('TENANT_NOT_FOUND', { tenant });
    // The platform can repair a suspended tenant. Nodes still start nothing for it.
    return state === 'suspended' && hasRole(role, 'operator')
      ? undefined
      : refuseInactive(tenant, state);
  }
}

/** Defines a control request that a tenant's key may send, and the checks that all of them share. */
import { type Failure, failure, type Result } from '../../../contracts/index.ts';
import type { ApiRequest } from '../operation.ts';

/** A control request. `name` is the parameter of its path, and `body` has passed the route's schema. */
export type TenantRequest = ApiRequest<unknown, Readonly<Record<string, unknown>>>;

export interface TenantCommand {
  /** A command for a `runner` makes a change, so its handler must check the policy. */
  readonly role: 'reader' | 'runner';
  /** Must confine the request to the caller's tenant, because the node trusts whatever it receives. */
  readonly handle: (request: TenantRequest) => Promise<Result<unknown>>;
}

/** Commands by the method and the path pattern of their route. */
export type TenantCommands = Readonly<Record<string, TenantCommand>>;

export const reading = (handle: TenantCommand['handle']): TenantCommand => ({
  role: 'reader',
  handle,
});

export const changing = (handle: TenantCommand['handle']): TenantCommand => ({
  role: 'runner',
  handle,
});

/** Refuses what only the platform may do. */
export const needsAdmin = ({ caller }: Pick<TenantRequest, 'caller'>): Failure =>
  failure('ROLE_MISSING', { role: 'admin', has: caller.role });

/** Fails with ROLE_MISSING if a request names another tenant, whether or not that exists. */
export const refuseOtherTenant = (request: TenantRequest, named: unknown): Failure | undefined =>
  named === undefined || named === request.caller.tenant ? undefined : needsAdmin(request);

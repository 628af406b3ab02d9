/** Serves the control requests that a key may send only within its tenant. A route that is not listed is refused. */
import { failure, type Result } from '../../../contracts/index.ts';
import { hasRole } from '../api-keys.ts';
import { roleFor } from '../remote-access.ts';
import { ACTOR_COMMANDS } from './actors.ts';
import { APPROVAL_COMMANDS } from './approvals.ts';
import type { TenantCommands, TenantRequest } from './command.ts';
import { DEPLOYMENT_COMMANDS } from './deployments.ts';
import { DIAGNOSTIC_COMMANDS } from './diagnostics.ts';
import { JOB_COMMANDS } from './jobs.ts';
import { LIVE_RUN_COMMANDS } from './live-runs.ts';
import { QUERY_COMMANDS } from './queries.ts';
import { RUN_COMMANDS } from './runs.ts';
import { SCHEDULE_COMMANDS } from './schedules.ts';

export const TENANT_COMMANDS: TenantCommands = {
  ...QUERY_COMMANDS,
  ...RUN_COMMANDS,
  ...LIVE_RUN_COMMANDS,
  ...JOB_COMMANDS,
  ...ACTOR_COMMANDS,
  ...DIAGNOSTIC_COMMANDS,
  ...DEPLOYMENT_COMMANDS,
  ...APPROVAL_COMMANDS,
  ...SCHEDULE_COMMANDS,
};

/** `route` is the method and the path pattern. Fails with ROLE_MISSING, TENANT_SUSPENDED, or as the command does. */
export async function serveTenantCommand(
  route: string,
  request: TenantRequest,
): Promise<Result<unknown>> {
  const { caller, tenants, body } = request;
  const command = Object.hasOwn(TENANT_COMMANDS, route) ? TENANT_COMMANDS[route] : undefined;
  const role = command?.role ?? roleFor(route, body) ?? 'admin';
  if (!command || !hasRole(caller.role, role))
    return failure('ROLE_MISSING', { role, has: caller.role });
  const refused = role === 'runner' && (await tenants.refuseChange(caller));
  return refused || command.handle(request);
}

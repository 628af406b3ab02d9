/** The requests with which a tenant's key lists its schedules. */
import { success } from '../../../contracts/index.ts';
import { schedulesOf, shownErrorOf } from '../schedules.ts';
import { needsAdmin, reading, refuseOtherTenant, type TenantCommands } from './command.ts';

export const SCHEDULE_COMMANDS: TenantCommands = {
  'GET /v1/schedules': reading(async (request) => {
    const found = await schedulesOf(request);
    if (!found.ok) return found;
    return success(
      found.value.map((each) => ({ ...each, error: shownErrorOf(each, request.caller) })),
    );
  }),
  'POST /v1/triggers': reading(async (request) => {
    const { node, caller, body } = request;
    if (body.kind !== 'listSchedules') return needsAdmin(request);
    return (
      refuseOtherTenant(request, body.tenant) ??
      node.post('/v1/triggers', { ...body, tenant: caller.tenant })
    );
  }),
};

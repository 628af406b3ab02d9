/** The requests with which a tenant's key lists and controls its schedules. */
import { success } from '../../../contracts/index.ts';
import { actOnSchedule, type ScheduleAction, schedulesOf, shownErrorOf } from '../schedules.ts';
import {
  changing,
  needsAdmin,
  reading,
  refuseOtherTenant,
  type TenantCommands,
} from './command.ts';

export const SCHEDULE_COMMANDS: TenantCommands = {
  'GET /v1/schedules': reading(async (request) => {
    const found = await schedulesOf(request);
    if (!found.ok) return found;
    return success(
      found.value.map((each) => ({ ...each, error: shownErrorOf(each, request.caller) })),
    );
  }),
  'POST /v1/schedules/:name': changing(async (request) => {
    const { caller, body } = request;
    const done =
      refuseOtherTenant(request, body.tenant) ??
      (await actOnSchedule(request, body.wish as ScheduleAction));
    return done.ok ? success({ ...done.value, error: shownErrorOf(done.value, caller) }) : done;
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

/** The requests with which a tenant's key calls, inspects and repairs its actors. */
import Type, { type Static } from 'typebox';
import { checker, closed, type Result, success } from '../../../contracts/index.ts';
import { checkBody } from '../../control/socket.ts';
import { viewerOf } from '../actor-inspection.ts';
import { repairOperationOf } from '../actor-repairs.ts';
import { askPermitted } from '../auth.ts';
import { askActor, MessageSchema, visibleActiveActors } from '../durable-actors.ts';
import { nameOf } from '../tenant-runs.ts';
import {
  changing,
  reading,
  refuseOtherTenant,
  type TenantCommands,
  type TenantRequest,
} from './command.ts';

const query = (path: string) =>
  reading(async (request) => {
    const { node, caller, body } = request;
    return (
      refuseOtherTenant(request, body.tenant) ??
      request.inTurn(() => node.post(path, { ...body, ...viewerOf(caller) }))
    );
  });

const CallSchema = Type.Object(
  {
    ...MessageSchema.properties,
    skill: Type.String({ minLength: 1, maxLength: 200 }),
    idempotencyKey: Type.Optional(Type.String({ minLength: 1, maxLength: 255 })),
  },
  closed,
);
const checkCall = checker(CallSchema);

async function call(request: TenantRequest): Promise<Result<unknown>> {
  const { tenant, ...given } = request.body;
  const checked = refuseOtherTenant(request, tenant) ?? checkBody(given, checkCall);
  if (!checked.ok) return checked;
  const { skill, idempotencyKey, ...body } = given as Static<typeof CallSchema>;
  const answer = await askActor({
    ...request,
    name: skill,
    body,
    idempotencyKey,
    askPermitted: (message) => askPermitted(request, 'askActor', message),
  });
  return answer.ok ? success(answer.value.reply) : answer;
}

export const ACTOR_COMMANDS: TenantCommands = {
  'POST /v1/actors': changing(call),
  'POST /v1/actor-queries/active': reading(
    async (request) =>
      refuseOtherTenant(request, request.body.tenant) ??
      request.inTurn(() => visibleActiveActors(request, request.body)),
  ),
  'POST /v1/actor-queries/failing': query('/v1/actor-queries/failing'),
  'POST /v1/actor-queries/inspect': query('/v1/actor-queries/inspect'),
  'POST /v1/actor-queries/list': query('/v1/actor-queries/list'),
  'POST /v1/actor-repairs': changing(async (request) => {
    const { node, caller, body, permit } = request;
    const permitted =
      refuseOtherTenant(request, body.tenant) ??
      (await permit(`${body.kind}/${body.key}`.slice(0, 600), repairOperationOf(body.repair)));
    const own = { ...body, ...viewerOf(caller), by: nameOf(caller) };
    return permitted.ok ? node.post('/v1/actor-repairs', own) : permitted;
  }),
};

/** The operations on one run that a tenant's key may send. They follow the rules of the public API. */
import type { Result } from '../../../contracts/index.ts';
import type { RunReport } from '../../../runs/index.ts';
import { forkWithinQuotas, retryWithinQuotas } from '../run-quotas.ts';
import { latestRun, nameOf, tenantRun } from '../tenant-runs.ts';
import {
  changing,
  needsAdmin,
  reading,
  type TenantCommand,
  type TenantCommands,
  type TenantRequest,
} from './command.ts';

/** The fields that each action takes. A new budget or a supplied output would overrule the platform. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  cancel: ['by'],
  pause: ['by'],
  resume: [],
  upgrade: ['by'],
  retry: ['by', 'newCode', 'skills', 'idempotencyKey'],
  fork: ['by', 'from', 'input', 'newCode', 'mayRepeat', 'idempotencyKey'],
  signal: ['by', 'name', 'value', 'idempotencyKey', 'callerTrace'],
  update: ['by', 'name', 'value', 'idempotencyKey', 'callerTrace', 'timeoutMs'],
};

async function permittedRun(request: TenantRequest, action: string): Promise<Result<RunReport>> {
  // A fork copies the run that is named, even if that has continued as new.
  const found = await (action === 'fork' ? tenantRun : latestRun)(request, request.name);
  const permitted = found.ok ? await request.permit(found.value.run.runId, `${action}Run`) : found;
  return permitted.ok ? found : permitted;
}

const runAction = (action: string, fields: readonly string[]): TenantCommand =>
  changing(async (request) => {
    const { node, caller, body } = request;
    if (Object.keys(body).some((field) => !fields.includes(field))) return needsAdmin(request);
    const run = await permittedRun(request, action);
    if (!run.ok) return run;
    const order = fields.includes('by') ? { ...body, by: nameOf(caller) } : body;
    const post = (more = {}) =>
      node.post(`/v1/runs/${run.value.run.runId}/${action}`, { ...order, ...more });
    const keyed = { ...request, idempotencyKey: body.idempotencyKey?.toString() };
    if (action === 'fork') return forkWithinQuotas(keyed, run.value, post);
    return action === 'retry' ? retryWithinQuotas(keyed, run.value, post) : post();
  });

export const RUN_COMMANDS: TenantCommands = {
  ...Object.fromEntries(
    Object.entries(FIELDS).map(([action, fields]) => [
      `POST /v1/runs/:id/${action}`,
      runAction(action, fields),
    ]),
  ),
  'POST /v1/runs/:id/query': reading(async (request) => {
    const found = await latestRun(request, request.name);
    if (!found.ok) return found;
    const path = `/v1/runs/${found.value.run.runId}/query`;
    return request.inTurn(() => request.node.post(path, request.body));
  }),
};

/** The requests about jobs that a tenant's key may send. Without a tenant, a node would take them to be for all tenants. */
import { success } from '../../../contracts/index.ts';
import type { JobResults } from '../../../runtime/index.ts';
import { jobCallerOf } from '../auth.ts';
import { nameOf } from '../tenant-runs.ts';
import {
  changing,
  reading,
  refuseOtherTenant,
  type TenantCommands,
  type TenantRequest,
} from './command.ts';
import { redactedError } from './redaction.ts';

async function ask<Answer>(request: TenantRequest, path: string, fields: object = {}) {
  const { node, caller, body } = request;
  return (
    refuseOtherTenant(request, body.tenant) ??
    node.post<Answer>(path, { ...body, ...fields, tenant: caller.tenant })
  );
}

export const JOB_COMMANDS: TenantCommands = {
  'POST /v1/jobs': changing(async (request) => {
    const { caller, body, permit } = request;
    const permitted =
      refuseOtherTenant(request, body.tenant) ?? (await permit(caller.tenant, 'createJob'));
    // The job checks the policy and the quotas for each run in the name of `caller`.
    const sender = { by: nameOf(caller), caller: jobCallerOf(caller) };
    return permitted.ok ? ask(request, '/v1/jobs', sender) : permitted;
  }),
  'POST /v1/jobs/cancel': changing(async (request) => {
    const { caller, body, permit } = request;
    const permitted = await permit(String(body.id).slice(0, 100), 'cancelJob');
    return permitted.ok ? ask(request, '/v1/jobs/cancel', { by: nameOf(caller) }) : permitted;
  }),
  'POST /v1/jobs/list': reading((request) => ask(request, '/v1/jobs/list')),
  'POST /v1/jobs/report': reading((request) => ask(request, '/v1/jobs/report')),
  'POST /v1/jobs/results': reading(async (request) => {
    const found = await ask<JobResults>(request, '/v1/jobs/results');
    if (!found.ok) return found;
    const results = found.value.results.map((each) =>
      each.error ? { ...each, error: redactedError(each.error) } : each,
    );
    return success({ ...found.value, results });
  }),
};

/** The traces and the failed actor turns that a tenant's key may read. */
import { DEFAULT_TENANT, isCorrelationId, type Result, success } from '../../../contracts/index.ts';
import type { WholeTrace } from '../../../runtime/index.ts';
import { partKindOf, type SpanRecord } from '../../../telemetry/index.ts';
import { viewerOf } from '../actor-inspection.ts';
import { withVisibleTurns } from '../visible-turns.ts';
import { reading, refuseOtherTenant, type TenantCommands, type TenantRequest } from './command.ts';
import { redactedSpan } from './redaction.ts';

async function shown(
  request: TenantRequest,
  spans: readonly SpanRecord[],
): Promise<Result<readonly SpanRecord[]>> {
  const visible = await withVisibleTurns(request, spans);
  return visible.ok ? success(visible.value.map(redactedSpan)) : visible;
}

/** The trace of another tenant looks like one that does not exist. */
async function spansOfCorrelationId(request: TenantRequest): Promise<Result<unknown>> {
  const { node, caller, name } = request;
  if (!isCorrelationId(name)) return success([]);
  const found = await request.inTurn(() => node.get<readonly SpanRecord[]>(`/v1/traces/${name}`));
  if (!found.ok) return found;
  const owners = found.value
    .filter(partKindOf)
    .map(({ attributes }) => attributes['skein.tenant'] ?? DEFAULT_TENANT);
  const isOwn = owners.length > 0 && owners.every((owner) => owner === caller.tenant);
  return isOwn ? shown(request, found.value) : success([]);
}

async function wholeTrace(request: TenantRequest): Promise<Result<WholeTrace>> {
  const { node, caller, body } = request;
  const wanted = { id: body.id, tenant: caller.tenant };
  const found =
    refuseOtherTenant(request, body.tenant) ??
    (await request.inTurn(() => node.post<WholeTrace>('/v1/traces', wanted)));
  if (!found.ok) return found;
  const spans = await shown(request, found.value.spans);
  return spans.ok ? success({ ...found.value, spans: spans.value }) : spans;
}

/** For a tenant's key, a search in all tenants is one in its own. */
async function failedTurns(request: TenantRequest): Promise<Result<unknown>> {
  const { node, caller, body } = request;
  const search = { ...body, ...viewerOf(caller), isAllTenants: false };
  return (
    refuseOtherTenant(request, body.isAllTenants ? undefined : body.tenant) ??
    request.inTurn(() => node.post('/v1/actor-queries/failures', search))
  );
}

export const DIAGNOSTIC_COMMANDS: TenantCommands = {
  'GET /v1/traces/:id': reading(spansOfCorrelationId),
  'POST /v1/traces': reading(wholeTrace),
  'POST /v1/actor-queries/failures': reading(failedTurns),
};

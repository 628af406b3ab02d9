/** Lets a tenant's key start a run and follow it. The rules of the public API apply to both. */
import {
  CALLER_ID_LABEL,
  type Plan,
  type Result,
  type RunId,
  success,
} from '../../../contracts/index.ts';
import type { StreamPage } from '../../../runs/index.ts';
import type { ControlRun } from '../../control/client.ts';
import { RUN_STREAM_PATH, type RunLine } from '../../control/protocol.ts';
import { announcement } from '../../control/run-lines.ts';
import { commandLines } from '../command-lines.ts';
import type { EventData } from '../operation.ts';
import { type RunRequest, startRun, tenantRun } from '../tenant-runs.ts';
import {
  changing,
  needsAdmin,
  reading,
  refuseOtherTenant,
  type TenantCommands,
  type TenantRequest,
} from './command.ts';
import { redactedError, redactedEvent, redactedOutcome } from './redaction.ts';

function follow({ node, signal }: TenantRequest, run: RunId): EventData {
  return commandLines(async (write) => {
    // The client follows the run again if it loses the connection before the first event.
    write(announcement(run));
    const take = (line: RunLine): void => {
      const event = 'event' in line && redactedEvent(line.event);
      if (event) write({ event });
      if ('outcome' in line) write({ outcome: redactedOutcome(line.outcome) });
    };
    const followed = await node.lines(`/v1/runs/${run}/follow`, {}, take, { signal });
    return followed.ok ? followed : { ok: false, error: redactedError(followed.error) };
  });
}

function publicTarget(target: ControlRun['target']): RunRequest | undefined {
  if (target.kind === 'plan') return { plan: target.plan as Plan };
  if (target.kind !== 'skill') return undefined;
  return { skill: target.skill, ...(target.deployment && { deployment: target.deployment }) };
}

async function start(request: TenantRequest): Promise<Result<EventData>> {
  const given = request.body as unknown as ControlRun;
  const { target, tenant, idempotencyKey, startByMs, by: _, ...rest } = given;
  const { input, labels, key, signal, ...reserved } = rest;
  const named = publicTarget(target);
  // Grants, a profile or a chosen run ID would overrule the platform.
  if (!named || Object.keys(reserved).length > 0) return needsAdmin(request);
  // `skein run --id` sends the ID as both the idempotency key and a label.
  const { [CALLER_ID_LABEL]: id, ...ownLabels } = labels ?? {};
  const hasId = id !== undefined && id === idempotencyKey;
  const body = {
    ...named,
    ...(input !== undefined && { input }),
    ...(hasId ? { id, labels: ownLabels } : labels && { labels }),
    ...(key !== undefined && { key }),
    ...(signal && { signal }),
    ...(startByMs !== undefined && { startBy: new Date(startByMs).toJSON() ?? '' }),
  };
  const operations = signal ? ['createRun', 'signalRun'] : ['createRun'];
  const started =
    refuseOtherTenant(request, tenant) ??
    (await startRun({ ...request, body, query: {}, idempotencyKey, operations }));
  return started.ok ? success(follow(request, started.value)) : started;
}

async function streamPage(request: TenantRequest): Promise<Result<StreamPage>> {
  const { node, caller, body } = request;
  const page =
    refuseOtherTenant(request, body.tenant) ??
    (await node.postFrequent<StreamPage>(RUN_STREAM_PATH, { ...body, tenant: caller.tenant }));
  if (!page.ok || !page.value.end?.error) return page;
  return success({ ...page.value, end: { error: redactedError(page.value.end.error) } });
}

const ofOwnRun = (answer: (request: TenantRequest, run: RunId) => Promise<Result<unknown>>) =>
  reading(async (request) => {
    const found = await tenantRun(request, request.name);
    return found.ok ? answer(request, found.value.run.runId) : found;
  });

export const LIVE_RUN_COMMANDS: TenantCommands = {
  'POST /v1/runs': changing(start),
  'POST /v1/runs/:id/follow': ofOwnRun(async (request, run) => success(follow(request, run))),
  'GET /v1/runs/:id/durability': ofOwnRun(({ node }, run) =>
    node.get(`/v1/runs/${run}/durability`),
  ),
  [`POST ${RUN_STREAM_PATH}`]: reading(streamPage),
};

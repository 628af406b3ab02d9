/** Delivers the calls of `ctx.runs` that an actor's outbox holds. */
import { type ContractTerms, namesOfStored, type RunMessage } from '../../actors/index.ts';
import { parseVirtualAddress, type TurnFailure } from '../../cluster/index.ts';
import {
  failure,
  type Result,
  type SkeinError,
  success,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import type { WorkflowParts } from '../engine/run/run-args.ts';
import { type DeploymentLookup, findByName } from '../engine/start/deployment-lookup.ts';
import { sendEvent } from './send-event.ts';
import { isDelay, type Sending, sendStart, sendToRun } from './send-request.ts';

export interface ActorRequestParts {
  readonly system: ActorSystem;
  readonly workflows: Pick<WorkflowParts, 'calls' | 'deliveries' | 'events'>;
  readonly registry: Pick<SkillRegistry, 'find'>;
  readonly deployments?: DeploymentLookup | undefined;
  /** Returns the grants and limits of a tenant's actors, which the runs that they start get too. */
  readonly terms: (tenant: TenantId, code?: Pick<RunMessage, 'deployment'>) => ContractTerms;
  readonly stopping: AbortSignal;
  readonly onRefused: (refusal: TurnFailure) => void;
}

/** An actor cannot catch these errors, and each of them passes, so its request waits. */
const WAITS: ReadonlySet<string> = new Set([
  'QUOTA_EXCEEDED',
  'HALTED',
  'TENANT_SUSPENDED',
  'APPROVAL_REQUIRED',
]);
const STOPPING = failure('NODE_AWAY', { reason: 'the node is stopping' });

/** Fails if the message must be sent again. One that can never be delivered is reported, and counts as done. */
export async function deliverFromActor(
  message: RunMessage,
  parts: ActorRequestParts,
): Promise<Result<void>> {
  const sent = await send(message, parts);
  if (sent.ok) return success(undefined);
  const { error } = sent;
  // The policy of a stopping node denies everything.
  if (isDelay(error) || WAITS.has(error.code) || parts.stopping.aborted) return sent;
  parts.onRefused(refusalOf(message, error));
  return success(undefined);
}

/** The turn has been committed, so its author finds the refusal only among the actor's failures. */
function refusalOf({ request, sender, callerTrace }: RunMessage, error: SkeinError): TurnFailure {
  const stored = valueIn(parseVirtualAddress(sender.by));
  return {
    address: sender.by,
    tenant: sender.tenant,
    kind: sender.skill,
    key: namesOfStored(stored.kind, stored.key).key,
    method: `ctx.runs.${request.action}`,
    version: undefined,
    cause: 'message',
    attempt: 1,
    correlationId: sender.correlationId,
    callerTrace,
    error: {
      ...error,
      message: `${subjectOf(request)} was refused, and is not retried: ${error.message}`,
    },
  };
}

function subjectOf(request: RunMessage['request']): string {
  if (request.action === 'publish') return `the event ${request.name}`;
  if (request.action === 'start') return `the start of ${request.workflow}`;
  return request.action === 'signal' ? `the signal ${request.name}` : 'the cancellation';
}

async function send(
  { request, sender, callerTrace, context, deployment, requestedAtMs }: RunMessage,
  { system, workflows, registry, deployments, terms, stopping }: ActorRequestParts,
): Promise<Result<unknown>> {
  const sending: Sending = {
    system,
    sender,
    callerTrace,
    requestedAtMs,
    calls: workflows.calls,
    abort: stopping,
    deliver: async (delivery) =>
      stopping.aborted ? STOPPING : workflows.deliveries().deliver(delivery),
  };
  if (request.action === 'publish')
    return sendEvent(request, { ...sending, context, publish: workflows.events.publish });
  if (request.action !== 'start') return sendToRun(request, sending);
  const { input = {} } = request;
  const routing = { isAccepted: true, input };
  const scope = { registry, deployments, tenant: sender.tenant, routing };
  const own = await findByName(request.workflow, { ...scope, deployment });
  // The actor's version may have been deleted while the request waited.
  const isDeleted = !own.ok && own.error.code === 'DEPLOYMENT_NOT_FOUND';
  const code = isDeleted ? await findByName(request.workflow, scope) : own;
  if (!code.ok) return code;
  const basis = {
    name: code.value.manifest.name,
    wanted: request.workflow,
    code: code.value,
    terms: {
      ...terms(sender.tenant, { deployment: code.value.deployment ?? deployment }),
      ...(context && { callerContext: context }),
    },
    folder: process.cwd(),
  };
  return sendStart(request, basis, sending);
}

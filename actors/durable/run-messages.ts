/** Turns a turn's calls of `ctx.runs` into durable messages, which are committed with the turn. */
import { hash } from 'node:crypto';
import { RUNS_KIND, type VirtualContext } from '../../cluster/index.ts';
import {
  type CallerContext,
  causedBy,
  type Failure,
  newCorrelationId,
  type Result,
  type SkillPackage,
  success,
  type TraceHeaders,
  type TurnOutput,
} from '../../contracts/index.ts';
import { type RunsRequest, readRunsRequest } from '../../contracts/schemas.ts';
import { principalOf } from '../../sandbox/index.ts';
import type { RunsSender } from '../workflow/local-calls.ts';
import type { DurableActorTurn } from './turn-request.ts';

/** The payload of such a message. */
export interface RunMessage {
  readonly request: RunsRequest;
  readonly sender: RunsSender;
  /** Set for a start by a deployed actor, whose run gets no more than that actor's grants. */
  readonly deployment?: SkillPackage['deployment'];
  readonly callerTrace?: TraceHeaders | undefined;
  /** The context of the turn's caller, which a new run inherits. */
  readonly context?: CallerContext | undefined;
  /** The time of the turn. The message is delivered later, and the runs that it starts must see the events in between. */
  readonly requestedAtMs?: number;
}

const TASK_BYTES = 16;

/** Returns the requests of a turn. Fails with ARGUMENT_INVALID. */
export function runRequestsIn({ runs = [] }: TurnOutput): Result<readonly RunsRequest[]> {
  const requests: RunsRequest[] = [];
  for (const given of runs) {
    const request = readRunsRequest(given);
    if (!request.ok) return request;
    requests.push(request.value);
  }
  return success(requests);
}

/** Fails a turn that starts a workflow which is not registered, while its caller can still learn of that. */
export function refuseUnknownWorkflows(
  output: TurnOutput,
  find: (name: string) => Result<SkillPackage>,
): Failure | undefined {
  const requests = runRequestsIn(output);
  if (!requests.ok) return requests;
  return requests.value
    .flatMap((request) => (request.action === 'start' ? find(request.workflow) : []))
    .find((found) => !found.ok);
}

/** Each address has its own queue, so a request that must wait holds up none for another run. */
function addressOf(request: RunsRequest): readonly unknown[] {
  // No workflow has a name with a space, so the events of one name have a queue of their own.
  if (request.action === 'publish') return [`event ${request.name}`];
  if (request.action === 'start') return [request.workflow, request.options?.key];
  return typeof request.run === 'string' ? [request.run] : [request.run.workflow, request.run.key];
}

/** Adds the requests of a successful turn to its outbox. */
export function sendRunRequests(
  requests: readonly RunsRequest[],
  code: SkillPackage,
  { tenant, callerTrace, context }: Pick<DurableActorTurn, 'tenant' | 'callerTrace' | 'context'>,
  { address, clock, trace, random, send }: VirtualContext,
): void {
  for (const request of requests) {
    const sender = {
      principal: principalOf(code, tenant),
      tenant,
      skill: code.manifest.name,
      by: address,
      task: `${address}#${Buffer.from(random.bytes(TASK_BYTES)).toString('hex')}`,
      correlationId: trace?.correlationId ?? newCorrelationId(random),
    };
    const key = hash('sha256', JSON.stringify([address, ...addressOf(request)]), 'base64url');
    const startsRuns = request.action === 'start' || request.action === 'publish';
    send?.({ kind: RUNS_KIND, key }, request.action, {
      request,
      sender,
      callerTrace: trace ? causedBy(trace, callerTrace) : callerTrace,
      ...(startsRuns && { requestedAtMs: Math.floor(clock.wallMs()) }),
      ...(startsRuns && context && { context }),
      ...(request.action === 'start' &&
        code.deployment && { deployment: { ...code.deployment, workflows: [] } }),
    } satisfies RunMessage);
  }
}

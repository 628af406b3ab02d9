/** Takes a call of `ctx.runs.publish` through the policy to the events of its tenant. */
import { hash } from 'node:crypto';
import {
  type CallerContext,
  causedBy,
  eventChainLength,
  failure,
  type Json,
  LIMITS,
  type Result,
  success,
  withChainedEvent,
} from '../../contracts/index.ts';
import type { RunsRequest } from '../../contracts/schemas.ts';
import type { RunEvents } from '../triggers/waits/messages.ts';
import { idempotencyKeyOf, type Sending } from './send-request.ts';

export interface EventSending extends Omit<Sending, 'deliver' | 'system'> {
  readonly publish: RunEvents['publish'];
  /** The context of the sender's caller, which the subscribers inherit. */
  readonly context: CallerContext | undefined;
}

const ID_LENGTH = 32;
const SPAN_ID_LENGTH = 16;

/**
 * Publishes an event. Its default ID follows from the request, so a repeat is dropped. Fails with WORKFLOW_LIMIT_EXCEEDED,
 * or as the policy or the events actor does.
 */
export async function sendEvent(
  request: Extract<RunsRequest, { readonly action: 'publish' }>,
  sending: EventSending,
): Promise<Result<{ readonly id: string }>> {
  const { calls, sender, abort, callerTrace, context, publish, requestedAtMs } = sending;
  const { name, payload, options } = request;
  if (eventChainLength(callerTrace) >= LIMITS.eventChain)
    return failure('WORKFLOW_LIMIT_EXCEEDED', {
      workflow: sender.skill,
      limit: LIMITS.eventChain,
      unit: `events that cause one another, so it cannot publish ${name}`,
    });
  const allowed = await calls.authorize(
    {
      name: 'runs.publish',
      resource: { type: 'Event', id: name },
      attributes: {},
      request: request as Json,
    },
    sender,
    abort,
  );
  if (!allowed.ok) return allowed;
  const id = options?.id ?? `evt-${idempotencyKeyOf(sending).slice(0, ID_LENGTH)}`;
  // With tracing off, the sender has no context that could carry the length of the chain.
  const standIn = {
    correlationId: sender.correlationId,
    spanId: hash('sha256', sender.task).slice(0, SPAN_ID_LENGTH),
  };
  const published = await publish(sender.tenant, {
    name,
    id,
    publisher: sender.by,
    ...(payload !== undefined && { payload }),
    ...(context && { context }),
    ...(requestedAtMs !== undefined && { requestedAtMs }),
    callerTrace: withChainedEvent(callerTrace ?? causedBy(standIn, undefined)),
  });
  return published.ok ? success({ id }) : published;
}

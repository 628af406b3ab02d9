/**
 * Decides when a reminder or a durable message that keeps failing is reported to the application. The notice is a durable
 * message that is committed with the failed attempt, so a crash neither loses nor repeats it.
 */
import {
  type ActorFailingEvent,
  DEFAULT_TENANT,
  handlesFailure,
  type SkeinError,
} from '../../contracts/index.ts';
import { FAILURES_MIN } from './failing-rows.ts';
import { type OutgoingMessage, RUNS_KIND } from './outbox.ts';
import type { Cause } from './turn-causes.ts';
import type { TurnFacts } from './turn-report.ts';
import type { TurnTrace } from './turn-trace.ts';

/** The payload of the notice. The erasure of a tenant finds it by `sender`. */
export type FailureNotice = {
  readonly eventId: string;
  readonly failure: ActorFailingEvent;
  readonly sender: { readonly tenant: string };
};

export interface FailedAttempt {
  readonly cause: Cause;
  readonly error: SkeinError;
  readonly trace: TurnTrace;
  readonly facts: Partial<TurnFacts>;
}

/** These errors come from an operator's decision, and say nothing about the work. */
const STOPPED: ReadonlySet<string> = new Set(['TENANT_SUSPENDED', 'HALTED']);

/** Returns whether the payload of a message for `RUNS_KIND` is such a notice. */
export const isFailureNotice = (payload: unknown): payload is FailureNotice =>
  typeof payload === 'object' && payload !== null && 'failure' in payload;

/** Returns the notice for an attempt, unless it needs none. `stored` names the actor unless its turn has. */
export function failureNotice(
  { cause, error, trace, facts }: FailedAttempt,
  stored: Pick<TurnFacts, 'kind' | 'key'>,
): OutgoingMessage | undefined {
  const isDue = (cause.failures ?? 0) + 1 >= FAILURES_MIN && !cause.isPublished;
  if (!isDue || STOPPED.has(error.code)) return undefined;
  const { correlationId, spanId } = trace.context;
  const tenant = facts.tenant ?? DEFAULT_TENANT;
  const payload: FailureNotice = {
    eventId: `actor-${spanId}`,
    sender: { tenant },
    failure: {
      tenant,
      kind: facts.kind ?? stored.kind,
      key: facts.key ?? stored.key,
      trigger: cause.fired ? 'reminder' : 'message',
      id: cause.messageId ?? cause.type,
      method: facts.method ?? cause.type,
      code: error.code,
      correlationId,
      causedByHandler: handlesFailure(trace.callerTrace),
    },
  };
  // Each notice has a queue of its own, so one that must wait holds up no other.
  return { kind: RUNS_KIND, key: spanId, type: 'failure', payload };
}

/** The timeouts and the retry policy of a workflow's call, which allow more than those of a plan's step. */
import Type, { type Static } from 'typebox';
import { closed, LIMITS } from '../../contracts/index.ts';
import { RetrySchema } from '../../contracts/schemas.ts';
import type { CallStep } from '../engine/calls/workflow-call-options.ts';

const HEARTBEAT_TIMEOUT_MS_MIN = 1_000;
/** The default of the longest backoff if retries go on for a stated time. */
const TIMED_BACKOFF_MS = 60_000;

const duration = (minimum: number) =>
  Type.Optional(Type.Integer({ minimum, maximum: LIMITS.workflowWallMs }));

export const TimingSchema = Type.Object({
  retry: Type.Optional(
    Type.Object(
      {
        attempts: Type.Optional(Type.Integer({ minimum: 1 })),
        for: duration(0),
        minMs: duration(0),
        maxMs: duration(0),
        jitterRatio: RetrySchema.properties.jitterRatio,
      },
      closed,
    ),
  ),
  timeoutMs: duration(1),
  heartbeatTimeout: duration(HEARTBEAT_TIMEOUT_MS_MIN),
});

export type Timing = Pick<CallStep, 'retry' | 'retryForMs' | 'timeoutMs' | 'heartbeatTimeoutMs'>;

/** Applies the defaults. */
export function timingOf({
  retry,
  timeoutMs,
  heartbeatTimeout,
}: Static<typeof TimingSchema>): Timing {
  const timeouts = {
    ...(heartbeatTimeout && {
      heartbeatTimeoutMs: heartbeatTimeout,
      timeoutMs: LIMITS.workflowWallMs,
    }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  };
  if (!retry) return timeouts;
  const { for: retryForMs, attempts = Number.MAX_SAFE_INTEGER, ...backoff } = retry;
  return retryForMs === undefined
    ? { ...timeouts, retry: { attempts, ...backoff } }
    : { ...timeouts, retryForMs, retry: { attempts, maxMs: TIMED_BACKOFF_MS, ...backoff } };
}

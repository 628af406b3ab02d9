/** Names a run to its client before it starts, in case the connection is lost before the first event. */
import {
  type CorrelationId,
  NO_USAGE,
  type RunId,
  unconfirmedStart,
} from '../../contracts/index.ts';
import type { ControlRun } from './client.ts';
import type { RunLine } from './protocol.ts';

/** Returns whether nothing in a request determines its run's ID. */
export const needsRunId = ({ runId, idempotencyKey, key }: ControlRun): boolean =>
  runId === undefined && idempotencyKey === undefined && key === undefined;

/** The line has the form of an outcome, which a client of an earlier release replaces with the real one. */
export const announcement = (runId: RunId): RunLine => ({
  isProvisional: true,
  outcome: {
    ...unconfirmedStart(runId, 'the connection was lost'),
    runId,
    correlationId: '' as CorrelationId,
    attempts: 0,
    usage: NO_USAGE,
    elapsedMs: 0,
  },
});

/**
 * Executes a run and writes its events as lines. The first line names the run, in case the connection
 * is lost before the first event.
 */
import {
  type CorrelationId,
  NO_USAGE,
  type Result,
  type RunId,
  success,
  unconfirmedStart,
} from '../../contracts/index.ts';
import type { ExecuteRequest } from '../../runs/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { ControlRun, RunAnswer } from './client.ts';
import type { Call } from './group-queries.ts';
import type { RunLine } from './protocol.ts';
import type { RunStarter } from './run-start.ts';

/** Returns whether nothing in a request determines its run's ID. */
const needsRunId = ({ runId, idempotencyKey, key }: ControlRun): boolean =>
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

export const runnerOf =
  (node: SkeinNode): RunStarter['run'] =>
  async (run, onEvent, signal, onNamed) => {
    const runId = needsRunId(run) ? node.gateway.reserveRunId() : undefined;
    if (runId) onNamed(runId);
    const request: ExecuteRequest = { ...run, ...(runId && { runId }) };
    return success({
      outcome: await node.execute(request, onEvent, signal, { failsAtQuota: true }),
    });
  };

export const streamRun = (
  run: RunStarter['run'],
  { body, write, signal }: Call,
): Promise<Result<RunAnswer>> =>
  run(
    body as ControlRun,
    (event) => write({ event }),
    signal,
    (runId) => write(announcement(runId)),
  );

/** Executes an MCP tool call as a run: it reports progress, and becomes a task if it has to wait. */
import type { CallToolResult, ServerContext } from '@modelcontextprotocol/server';
import { declaresTasksExtension } from '@modelcontextprotocol/server/ext/tasks';
import {
  latestRun,
  nameOf,
  runContinues,
  type Session,
  startRun,
  waitForRun,
} from '../../../../api/http/index.ts';
import { failure, type SkeinError } from '../../../../contracts/index.ts';
import { realPorts } from '../../../../host/index.ts';
import type { RunEvent } from '../../../../runs/index.ts';
import { describeStatus, Progress } from './progress.ts';
import { errorResult, failed, refusalResult, resultOf } from './results.ts';
import { hasFinished, workingTask } from './tasks.ts';

/** How long a call is held open for a client without tasks. */
const WAIT_MS = 600_000;
/** A call that can be repeated is answered before the 60 s after which the official clients give up. */
const WAIT_WITH_KEY_MS = 50_000;
/** A call that is still busy after this time becomes a task too. */
const WAIT_BEFORE_TASK_MS = 5_000;
const SUSPENSIONS: ReadonlySet<RunEvent['type']> = new Set([
  'step.waiting',
  'step.paused',
  'run.paused',
  'run.parked',
]);

/** What to run, as `startRun` takes it. */
export type RunOfCall = Pick<Parameters<typeof startRun>[0], 'body' | 'target'> & {
  readonly idempotencyKey?: string | undefined;
};

/**
 * Returns the call's result, or a task if the client supports tasks and the run has not finished.
 * The run is cancelled if the client cancels or disconnects first, because it could not get the result
 * any more. With an idempotency key it can, so that run continues.
 */
export async function callAsRun(
  session: Session,
  context: ServerContext,
  { idempotencyKey, ...run }: RunOfCall,
): Promise<CallToolResult> {
  const { node, caller, signal } = session;
  const hasKey = idempotencyKey !== undefined;
  if (signal.aborted && !hasKey)
    return errorResult(failure('RUN_CANCELLED', { reason: 'the call was cancelled' }).error);
  const takesTasks = declaresTasksExtension(context);
  const progress = new Progress(context, realPorts.timers);
  const suspended = new AbortController();
  // The start is not abandoned with the call, because cancelling the run needs its ID.
  const answered = new AbortController();
  let isRepeat = hasKey;
  const onEvent = (event: RunEvent): void => {
    isRepeat = false;
    progress.report(event);
    if (takesTasks && SUSPENSIONS.has(event.type)) suspended.abort();
  };
  try {
    const request = { ...session, ...run, query: {}, idempotencyKey, onEvent };
    const started = await startRun({ ...request, signal: answered.signal });
    if (!started.ok) return refusalResult(started.error);
    // A repeat gets no events, so it reports the state in which it finds the run.
    const earlier = isRepeat ? await latestRun(session, started.value) : undefined;
    if (earlier?.ok && !hasFinished(earlier.value)) {
      progress.send(describeStatus(earlier.value));
      if (takesTasks && earlier.value.run.state !== 'running') suspended.abort();
    }
    const until = AbortSignal.any([signal, suspended.signal]);
    const heldMs = hasKey ? WAIT_WITH_KEY_MS : WAIT_MS;
    const waitMs = takesTasks ? WAIT_BEFORE_TASK_MS : heldMs;
    if (!until.aborted) await waitForRun({ node, signal: until }, started.value, waitMs);
    if (signal.aborted && !hasKey)
      await node.post(`/v1/runs/${started.value}/cancel`, { by: nameOf(caller) });
    const found = await latestRun(session, started.value);
    const unread = (error: SkeinError) =>
      refusalResult(runContinues({ idempotencyKey }, started.value, error).error);
    if (!found.ok) return unread(found.error);
    // The SDK's type for a handler's result has no case for tasks.
    if (takesTasks && (suspended.signal.aborted || !hasFinished(found.value)))
      return { resultType: 'task', ...workingTask(found.value) } as unknown as CallToolResult;
    if (hasKey && !hasFinished(found.value)) {
      const advice = 'Repeat this call with the same arguments to get its result.';
      return failed(`Run ${started.value} continues. ${describeStatus(found.value)} ${advice}`);
    }
    const result = await resultOf(session, found.value);
    return result.ok ? result.value : unread(result.error);
  } finally {
    progress.stop();
    answered.abort();
  }
}

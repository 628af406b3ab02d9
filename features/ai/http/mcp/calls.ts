/** Executes an MCP tool call as a run: it reports progress, and becomes a task if it has to wait. */
import type { CallToolResult, ServerContext } from '@modelcontextprotocol/server';
import { declaresTasksExtension } from '@modelcontextprotocol/server/ext/tasks';
import {
  latestRun,
  nameOf,
  type Session,
  startRun,
  waitForRun,
} from '../../../../api/http/index.ts';
import { realPorts } from '../../../../host/index.ts';
import type { RunEvent } from '../../../../runs/index.ts';
import { Progress } from './progress.ts';
import { refusalResult, resultOf } from './results.ts';
import { hasFinished, workingTask } from './tasks.ts';

/** How long a call is held open for a client without tasks. */
const WAIT_MS = 600_000;
/** A call that is still busy after this time becomes a task too. */
const WAIT_BEFORE_TASK_MS = 5_000;
const SUSPENSIONS: ReadonlySet<RunEvent['type']> = new Set([
  'step.waiting',
  'step.paused',
  'run.paused',
  'run.parked',
]);

/** What to run, as `startRun` takes it. */
export type RunOfCall = Pick<Parameters<typeof startRun>[0], 'body' | 'target'>;

/**
 * Returns the call's result, or a task if the client supports tasks and the run has not finished.
 * The run is cancelled if the client disconnects first, because nobody could learn its ID.
 */
export async function callAsRun(
  session: Session,
  context: ServerContext,
  run: RunOfCall,
): Promise<CallToolResult> {
  const { node, caller, signal } = session;
  const takesTasks = declaresTasksExtension(context);
  const progress = new Progress(context, realPorts.timers);
  const suspended = new AbortController();
  const onEvent = (event: RunEvent): void => {
    progress.report(event);
    if (takesTasks && SUSPENSIONS.has(event.type)) suspended.abort();
  };
  try {
    const request = { ...session, ...run, query: {}, idempotencyKey: undefined, onEvent };
    const started = await startRun(request);
    if (!started.ok) return refusalResult(started.error);
    const until = AbortSignal.any([signal, suspended.signal]);
    const waitMs = takesTasks ? WAIT_BEFORE_TASK_MS : WAIT_MS;
    if (!until.aborted) await waitForRun({ node, signal: until }, started.value, waitMs);
    if (signal.aborted) await node.post(`/v1/runs/${started.value}/cancel`, { by: nameOf(caller) });
    const found = await latestRun(session, started.value);
    if (!found.ok) return refusalResult(found.error);
    // The SDK's type for a handler's result has no case for tasks.
    if (takesTasks && (suspended.signal.aborted || !hasFinished(found.value)))
      return { resultType: 'task', ...workingTask(found.value) } as unknown as CallToolResult;
    const result = await resultOf(session, found.value);
    return result.ok ? result.value : refusalResult(result.error);
  } finally {
    progress.stop();
  }
}

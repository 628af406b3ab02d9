/** Executes one run on a temporary node, for `skein run` when no node is running. */
import { type ControlRun, startSingleRunServer } from '../../api/index.ts';
import { counted, type Result, success } from '../../contracts/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import { printNote } from '../shared/output.ts';
import { startTemporaryNode } from '../shared/temporary-node.ts';
import type { Answer, RunOptions } from './run-options.ts';

export async function runOnTemporaryNode(
  request: ControlRun,
  options: RunOptions,
  onEvent: (event: RunEvent) => void,
): Promise<Result<Answer>> {
  const { data, quiet, json } = options;
  const note = quiet || json ? () => undefined : printNote;
  let over: Promise<unknown> = Promise.resolve();
  const started = await startTemporaryNode({
    ...options,
    // A single run would not use a second thread.
    threads: options.threads ?? 1,
    mayBeLocal: true,
    beforeClose: () => over,
  });
  if (!started.ok) return started;
  const node = started.value;
  note(`No node is running on ${data}. Using temporary node ${node.id}.`);
  let hasStarted = false;
  let server: ReturnType<typeof startSingleRunServer> | undefined;
  let detached = 0;
  const ended = node.execute(request, (event) => {
    if (event.type === 'run.started' && !hasStarted) {
      hasStarted = true;
      // Ctrl-C cancels the run, so that the next node started here does not resume it.
      process.once('SIGINT', () => {
        over = ended;
        void node.runs.cancel(event.runId, 'Ctrl-C');
      });
      // Signals, queries and votes from another terminal must reach a workflow.
      if (event.isWorkflow) server = startSingleRunServer(node, data);
      void server?.then((opened) => opened.ok || printNote(`warning: ${opened.error.message}`));
    }
    if (event.type === 'step.paused' && event.wait.kind === 'child' && event.wait.isDetached)
      detached++;
    onEvent(event);
  });
  const outcome = await ended;
  const spans = await node.trace(outcome.correlationId, 'asked');
  const control = await server;
  if (control?.ok) await control.value.close();
  await node.close();
  if (detached > 0)
    note(
      `The run started ${counted(detached, 'detached run')}. Any that are unfinished resume with: skein up`,
    );
  return success({ outcome, spans });
}

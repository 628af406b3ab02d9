/** Gives the listeners and tools of a run the async context of their own caller. */
import type { StructuredOutcome } from '../contracts/index.ts';
import { bindContext, captureContext } from '../host/index.ts';
import type { ExecuteRequest, RunControl, RunEvent } from '../runs/index.ts';
import type { NodeParts } from './node-parts.ts';

/** Starts a run. Until the call returns, `onEvent` and the run's tools see the current context. */
export function executeForCaller(
  { runs, workflows }: Pick<NodeParts, 'runs' | 'workflows'>,
  request: ExecuteRequest,
  onEvent: (event: RunEvent) => void,
  left?: AbortSignal,
): Promise<StructuredOutcome> {
  const context = captureContext();
  let detach: (() => void) | undefined;
  let isWaiting = true;
  const listener = (event: RunEvent): void => {
    if (event.type === 'run.started' && isWaiting)
      detach ??= workflows.calls.callers.attach(event.runId, context);
    return context(() => onEvent(event));
  };
  return runs.execute(request, listener, left).finally(() => {
    isWaiting = false;
    detach?.();
  });
}

/** Replaces `follow` in place, so that each listener sees the context in which it was passed. */
export function bindFollowers(control: RunControl): void {
  const unbound = control.follow.bind(control);
  const follow: RunControl['follow'] = (run, onEvent, left) =>
    unbound(run, onEvent && bindContext(onEvent), left);
  Object.assign(control, { follow });
}

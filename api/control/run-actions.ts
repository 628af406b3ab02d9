/** Requests the operations of `RUN_OPERATIONS` from a node or a group, with their types. */
import type { RunAction, RunActionAnswer, RunActionBody } from '../../runs/index.ts';
import type { ControlClient } from './client.ts';

/** Performs an operation on a run. Fails as its method of `node.runs` does, or as `ControlClient.post` does. */
export const actOnRun = <Action extends Exclude<RunAction, 'durability'>>(
  node: Pick<ControlClient, 'post'>,
  action: Action,
  run: string,
  body: RunActionBody<Action>,
): RunActionAnswer<Action> =>
  node.post(`/v1/runs/${encodeURIComponent(run)}/${action}`, body) as RunActionAnswer<Action>;

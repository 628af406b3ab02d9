/** The states that commands show and filter by. A cancelled run is stored as failed, with its own code. */
import type { RunFilter, RunState, RunSummary } from '../../runs/index.ts';

export type ShownState = RunState | 'cancelled';

const CANCELLED = 'RUN_CANCELLED';
export const CLEANING_UP = 'cancellation requested; the run is still cleaning up';

export const shownStateOf = ({ state, code }: Pick<RunSummary, 'state' | 'code'>): ShownState =>
  code === CANCELLED ? 'cancelled' : state;

/** Returns the error code of a run that has failed or waits for a tool, and the state of any other. */
export const outcomeText = (run: Pick<RunSummary, 'state' | 'code'>): string =>
  run.code === null || run.code === CANCELLED || run.state === 'waiting'
    ? shownStateOf(run)
    : run.code;

/** Returns the filter that selects the runs in a state. */
export function inState(state: ShownState): Pick<RunFilter, 'state' | 'code' | 'withoutCancelled'> {
  if (state === 'cancelled') return { state: 'failed', code: CANCELLED };
  return state === 'failed' ? { state, withoutCancelled: true } : { state };
}

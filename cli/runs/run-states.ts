/** How commands show the state of a run. */
import { CANCELLED, shownStateOf } from '../../runs/history/run-states.ts';
import type { RunSummary } from '../../runs/index.ts';

export type ShownState = ReturnType<typeof shownStateOf>;

export const CLEANING_UP = 'cancellation requested; the run is still cleaning up';

/** Returns the error code of a run that has failed or waits for a tool, and the state of any other. */
export const outcomeText = (run: Pick<RunSummary, 'state' | 'code'>): string =>
  run.code === null || run.code === CANCELLED || run.state === 'waiting'
    ? shownStateOf(run)
    : run.code;

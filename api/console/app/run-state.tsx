/** How the state and the duration of a run are shown on every page. */
import type { RunSummaryView } from 'skein/client';
import { span } from './session.ts';

export const CANCELLED = 'RUN_CANCELLED';

/** Returns the time from a run's start to its latest change, including the time that it was suspended. */
export const totalMsOf = ({ startedAt, changedAt }: RunSummaryView): number =>
  Date.parse(changedAt) - Date.parse(startedAt);

/** Returns a finished run's total duration. */
export const durationOf = (run: RunSummaryView): string =>
  run.elapsedMs === null ? '' : span(totalMsOf(run));

/** A cancelled run is not shown as a failure. */
export const State = ({ run }: { run: Pick<RunSummaryView, 'state' | 'code'> }) =>
  run.code === CANCELLED ? (
    <span class="state dim">cancelled</span>
  ) : (
    <span class={`state ${run.state}`}>{run.state}</span>
  );

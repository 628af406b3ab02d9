/** Selects runs by the states that users see. A cancelled run is stored as failed, with its own code. */
import type { FilterState } from '../../contracts/index.ts';
import type { RunSelection, RunState, RunSummary } from './run-summary.ts';

/** The error code of a cancelled run, whose state is `failed`. */
export const CANCELLED = 'RUN_CANCELLED';

/** A state that a selection can name. */
export type SelectedState = FilterState | RunState;

const UNFINISHED: readonly SelectedState[] = ['running', 'waiting', 'paused'];

/** Returns the state under which a run is shown. */
export const shownStateOf = ({
  state,
  code,
}: Pick<RunSummary, 'state' | 'code'>): RunState | 'cancelled' =>
  code === CANCELLED ? 'cancelled' : state;

/** Returns whether a run is in one of the states. */
export const isInStates = (run: RunSummary, states: readonly SelectedState[]): boolean =>
  states.includes(shownStateOf(run)) || (states.includes('open') && run.elapsedMs === null);

/** Replaces `states` with the fields that earlier releases know, if those select the same runs. */
export function withPlainStates(selection: RunSelection): RunSelection {
  const { states: given, ...others } = selection;
  if (!given || others.state !== undefined) return selection;
  const states = new Set(given.flatMap((state) => (state === 'open' ? UNFINISHED : state)));
  const plain = (fields: RunSelection): RunSelection => ({ ...others, ...fields });
  if (states.size === UNFINISHED.length && UNFINISHED.every((state) => states.has(state)))
    return plain({ isOpen: true });
  const [only, second] = states;
  if (only === undefined || only === 'open' || second !== undefined) return selection;
  if (only === 'cancelled')
    return others.code === undefined ? plain({ state: 'failed', code: CANCELLED }) : selection;
  return plain({ state: only, ...(only === 'failed' && { withoutCancelled: true }) });
}

/** Names the run that has superseded another, as the one who cancelled it. */
export const laterRun = (run: string): string => `the later run ${run}`;

/** Returns the later run that the message of a RUN_CANCELLED error names, if it names one. */
export const laterRunIn = (message: string): string | undefined =>
  /: the later run (run-\w+) cancelled it/.exec(message)?.[1];

/** Tells a run that broke halfway from one whose request was invalid. Both may have the same error code. */
import { ERROR_TABLE, type SkeinError } from '../../../contracts/index.ts';
import type { RunRecord } from '../../history/run-record.ts';
import { FIRST_LABEL } from '../../workflow/definition.ts';

/** Returns whether an input error counts against the objectives, as other errors always do. */
export function isMidwayFailure({ code }: SkeinError, { started, steps }: RunRecord): boolean {
  if (ERROR_TABLE[code]?.category !== 'input') return false;
  // The skills that a request names are resolved before its run starts.
  if (code === 'SKILL_NOT_FOUND' || FIRST_LABEL in started.labels) return true;
  return [...steps.values()].some(({ called }) =>
    [...called.values()].some(({ state }) => state === 'done'),
  );
}

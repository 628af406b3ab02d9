/** The order of run lists, which is total and the same on every node, and cursors into it. */

import type { RunPosition } from './run-summary.ts';

/** Compares runs by start time, then by run ID, both descending. */
export const newestFirst = (a: RunPosition, b: RunPosition): number =>
  b.startedAtMs - a.startedAtMs || Number(a.runId < b.runId) - Number(a.runId > b.runId);

/** Returns the cursor of the page that follows a run. */
export const cursorAfter = ({ startedAtMs, runId }: RunPosition): string =>
  `${startedAtMs}_${runId}`;

/** Parses the result of `cursorAfter`. Returns undefined for any other text. */
export function parseCursor(cursor: string): RunPosition | undefined {
  const [, time, runId] = /^(\d{1,16}(?:\.\d{1,20})?)_([\w.-]{1,100})$/.exec(cursor) ?? [];
  return runId === undefined ? undefined : { startedAtMs: Number(time), runId };
}

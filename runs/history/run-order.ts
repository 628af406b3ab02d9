/** The orders of run lists. Each is total and the same on every node. */

import type { RunPosition } from '../../contracts/index.ts';
import type { ListPosition, RunOrder } from './run-summary.ts';

/** The execution time by which an unfinished run is sorted. */
export const UNFINISHED_MS = -1;

/** Compares runs by start time, then by run ID, both descending. */
export const newestFirst = (a: RunPosition, b: RunPosition): number =>
  b.startedAtMs - a.startedAtMs || Number(a.runId < b.runId) - Number(a.runId > b.runId);

/** The comparison function of each order. */
export const RUN_ORDERS: Readonly<Record<RunOrder, (a: ListPosition, b: ListPosition) => number>> =
  {
    newest: newestFirst,
    oldest: (a, b) => newestFirst(b, a),
    slowest: (a, b) =>
      (b.elapsedMs ?? UNFINISHED_MS) - (a.elapsedMs ?? UNFINISHED_MS) || newestFirst(a, b),
  };

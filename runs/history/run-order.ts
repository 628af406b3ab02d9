/** The order of run lists, which is total and the same on every node. */

import type { RunPosition } from '../../contracts/index.ts';

/** Compares runs by start time, then by run ID, both descending. */
export const newestFirst = (a: RunPosition, b: RunPosition): number =>
  b.startedAtMs - a.startedAtMs || Number(a.runId < b.runId) - Number(a.runId > b.runId);

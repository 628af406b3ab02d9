/** Reads the cursor of a request for a page of runs. */

import Type from 'typebox';
import { parseCursor } from '../../contracts/index.ts';
import type { RunFilter } from '../../runs/index.ts';

/** A start time, followed by a run ID or, in a cursor of an earlier release, by a count. */
export const CursorSchema = Type.Union(
  [
    Type.String({ pattern: '^\\d{1,16}(\\.\\d{1,20})?_[\\w.-]{1,100}$' }),
    Type.String({ pattern: '^\\d{1,16}(\\.\\d{1,9})?-\\d{1,4}$' }),
  ],
  { description: 'The `next` value of the previous page.' },
);

/** Returns the filter that selects the page, and how many of its first results to skip. */
export function pageStartOf(
  cursor: string | undefined,
): Pick<RunFilter, 'after' | 'untilMs'> & { readonly skipped: number } {
  if (cursor === undefined) return { skipped: 0 };
  const after = parseCursor(cursor);
  if (after) return { after, skipped: 0 };
  // The count is the number of runs with that start time that the client already has.
  const [atMs = 0, skipped = 0] = cursor.split('-').map(Number);
  return { untilMs: atMs * (1 + Number.EPSILON), skipped };
}

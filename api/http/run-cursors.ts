/** Writes and reads the cursors of pages of runs. */

import Type from 'typebox';
import { cursorAfter, failure, parseCursor, type Result, success } from '../../contracts/index.ts';
import type { RunFilter, RunOrder, RunSummary } from '../../runs/index.ts';

const POSITION = '\\d{1,16}(\\.\\d{1,20})?_[\\w.-]{1,100}';
const ORDER_PREFIX = '(oldest~|slowest~(\\d{1,16}(\\.\\d{1,24})?(e-\\d{1,3})?)?~)';

/**
 * A start time, followed by a run ID or, in a cursor of an earlier release, by a count. The cursor
 * of another order than `newest` begins with that order, and for `slowest` with the execution time.
 */
export const CursorSchema = Type.Union(
  [
    Type.String({ pattern: `^${POSITION}$` }),
    Type.String({ pattern: `^${ORDER_PREFIX}${POSITION}$` }),
    Type.String({ pattern: '^\\d{1,16}(\\.\\d{1,9})?-\\d{1,4}$' }),
  ],
  { description: 'The `next` value of the previous page.' },
);

/** The filter that selects a page, and how many of its first results to skip. */
type PageStart = Pick<RunFilter, 'after' | 'untilMs'> & { readonly skipped: number };

/** Returns the cursor of the page that follows a run. */
export function cursorOf(run: RunSummary, order: RunOrder): string {
  const prefixes = { newest: [], oldest: [order], slowest: [order, run.elapsedMs ?? ''] };
  return [...prefixes[order], cursorAfter(run)].join('~');
}

/** Fails with ARGUMENT_INVALID if the cursor belongs to a list in another order. */
export function pageStartOf(cursor: string | undefined, order: RunOrder): Result<PageStart> {
  if (cursor === undefined) return success({ skipped: 0 });
  const parts = cursor.split('~');
  const after = parseCursor(parts.pop() ?? '');
  const [itsOrder = 'newest', elapsed] = parts;
  if (itsOrder !== order)
    return failure('ARGUMENT_INVALID', {
      argument: 'query/cursor',
      found: `a cursor for the order ${itsOrder}`,
      expected: `a cursor for the order ${order}`,
    });
  if (after)
    return success({
      after: elapsed ? { ...after, elapsedMs: Number(elapsed) } : after,
      skipped: 0,
    });
  // The count is the number of runs with that start time that the client already has.
  const [atMs = 0, skipped = 0] = cursor.split('-').map(Number);
  return success({ untilMs: atMs * (1 + Number.EPSILON), skipped });
}

/** Reads the `since` and `until` parameters of a query. */
import {
  failure,
  parseTimestamp,
  type Result,
  success,
  TIMESTAMP_EXPECTED,
} from '../../contracts/index.ts';

/** Fails with ARGUMENT_INVALID. */
export function timeRangeOf(
  since: string | undefined,
  until: string | undefined,
): Result<{ readonly sinceMs?: number; readonly untilMs?: number }> {
  const range: Record<string, number> = {};
  for (const [name, text] of Object.entries({ since, until })) {
    if (text === undefined) continue;
    const atMs = parseTimestamp(text);
    if (atMs === undefined) {
      const argument = `query/${name}`;
      return failure('ARGUMENT_INVALID', { argument, found: text, expected: TIMESTAMP_EXPECTED });
    }
    range[`${name}Ms`] = atMs;
  }
  return success(range);
}

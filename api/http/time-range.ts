/** Reads the `since` and `until` parameters of a query. */
import {
  failure,
  parseTimestamp,
  type Result,
  success,
  TIMESTAMP_EXPECTED,
} from '../../contracts/index.ts';

/** `names` are those of the parameters. Fails with ARGUMENT_INVALID. */
export function timeRangeOf(
  since: string | undefined,
  until: string | undefined,
  names: readonly string[] = ['since', 'until'],
): Result<{ readonly sinceMs?: number; readonly untilMs?: number }> {
  const range: Record<string, number> = {};
  for (const [at, [name, text]] of Object.entries({ since, until }).entries()) {
    if (text === undefined) continue;
    const atMs = parseTimestamp(text);
    if (atMs === undefined) {
      const argument = `query/${names[at]}`;
      return failure('ARGUMENT_INVALID', { argument, found: text, expected: TIMESTAMP_EXPECTED });
    }
    range[`${name}Ms`] = atMs;
  }
  return success(range);
}

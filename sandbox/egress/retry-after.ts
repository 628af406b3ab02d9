/** Decides whether and when an HTTP response asks for a retry. */

/** The official OpenAI and Anthropic clients retry these statuses. */
export const isRetryableStatus = (status: number): boolean =>
  status === 408 || status === 409 || status === 429 || status >= 500;

const DECIMAL = /^\d{1,9}(\.\d+)?$/;
const HTTP_DATE = /^[A-Z][a-z]{2,8}, \d\d[ -][A-Z][a-z]{2}[ -]\d{2,4} \d\d:\d\d:\d\d GMT$/;

const timeOf = (header = ''): number | undefined =>
  (HTTP_DATE.test(header) && Date.parse(header)) || undefined;

/**
 * Returns the delay in `retry-after-ms` or `Retry-After`. A date is compared with the response's own
 * `Date` if it has one, because the two clocks may disagree.
 * https://www.rfc-editor.org/rfc/rfc9110#section-10.2.3
 */
export function retryAfterMs(
  headers: Readonly<Record<string, string>>,
  nowMs: number | undefined,
): number | undefined {
  const { 'retry-after-ms': milliseconds = '', 'retry-after': after = '', date } = headers;
  if (DECIMAL.test(milliseconds)) return Math.ceil(Number(milliseconds));
  if (DECIMAL.test(after)) return Math.ceil(Number(after) * 1_000);
  const [untilMs, fromMs] = [timeOf(after), timeOf(date) ?? nowMs];
  if (untilMs === undefined || fromMs === undefined) return undefined;
  return Math.max(0, Math.ceil(untilMs - fromMs));
}

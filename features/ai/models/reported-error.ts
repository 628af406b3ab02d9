/** Finds an error that a provider reports inside a response with a successful status. */

export interface ReportedError {
  /** The error as the provider wrote it. */
  readonly error: unknown;
  /** The HTTP status that corresponds to the error. */
  readonly status: number;
}

const STATUSES: ReadonlyMap<unknown, number> = new Map([
  ['invalid_request_error', 400],
  ['authentication_error', 401],
  ['permission_error', 403],
  ['not_found_error', 404],
  ['request_too_large', 413],
  ['rate_limit_error', 429],
]);

/** These finish reasons mean that the provider abandoned the answer. */
const INTERRUPTION = /^(error|abort|insufficient_system_resource)$|^function_call_filter|MALFORMED/;

/** Gemini wraps an error in a list, vLLM sends it bare, and OpenRouter puts it into the choice. */
function errorIn(value: Readonly<Record<string, unknown>>): unknown {
  const body = Array.isArray(value) ? Object(value[0]) : value;
  if (body.error) return body.error;
  if (body.object === 'error' || body.type === 'error') return body;
  const { error, finish_reason: reason } = Object(body.choices?.[0]);
  return error || (INTERRUPTION.test(`${reason}`) && `the answer ended with the reason ${reason}`);
}

/** Takes a response body or one event of a stream. */
export function reportedError(value: Readonly<Record<string, unknown>>): ReportedError | undefined {
  const error = errorIn(value);
  if (!error) return undefined;
  const { type, code } = Object(error);
  const isStatus = /^[45]\d\d$/.test(`${code}`);
  return { error, status: isStatus ? Number(code) : (STATUSES.get(type) ?? 500) };
}

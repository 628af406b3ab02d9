/** Converts a service's error response to a failure that keeps its reason. */
import { type Failure, failure, printable } from '../../contracts/index.ts';
import { isRetryableStatus } from '../egress/retry-after.ts';

interface ErrorResponse {
  readonly status: number;
  /** The body, with secrets already redacted. */
  readonly body: string;
  /** The delay that the service asks for before a retry. */
  readonly delayMs?: number | undefined;
  /** Describes how the service reported the error. Default: its status. */
  readonly summary?: string;
}

/** Returns SERVICE_BUSY, SERVICE_FAILED or SERVICE_REFUSED. */
export function statusFailure(
  service: string,
  { status, body, delayMs, summary = `it responded with status ${status}` }: ErrorResponse,
): Failure {
  const { message, code } = errorIn(body);
  const explanation = printable(message).trim().slice(0, 300);
  const retryAfter = delayMs === undefined ? {} : { retryAfterMs: delayMs };
  // OpenAI reports a lack of credit with the status of a rate limit, but waiting does not help.
  const lacksCredit = code === 'insufficient_quota';
  if (status === 429 && !lacksCredit)
    return failure('SERVICE_BUSY', {
      service,
      ...retryAfter,
      ...(explanation ? { reason: explanation } : {}),
    });
  const reason = explanation ? `${summary}: ${explanation}` : summary;
  if (isRetryableStatus(status) && !lacksCredit)
    return failure('SERVICE_FAILED', { service, reason, ...retryAfter });
  const serviceCode = typeof code === 'string' && /^[\w.-]{1,100}$/.test(code) ? code : undefined;
  return failure('SERVICE_REFUSED', {
    service,
    reason,
    status,
    ...(serviceCode ? { serviceCode } : {}),
  });
}

/**
 * Reads `{ error: { message, code } }`, `{ error }`, `{ message }` or `{ detail }`, which Gemini
 * wraps in a list, or plain text as Slack sends it. An HTML error page has no usable message.
 */
function errorIn(body: string): { readonly message: string; readonly code?: unknown } {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    return { message: body.trimStart().startsWith('<') ? '' : body.slice(0, 1_000) };
  }
  const first: unknown = Array.isArray(parsed) ? parsed[0] : parsed;
  const { error, message, detail, code } = Object(first) as Readonly<Record<string, unknown>>;
  const found = [Object(error).message, message, error, detail, first].find(
    (each) => typeof each === 'string',
  );
  // Mistral and other servers that use FastAPI list the invalid fields.
  const fields: unknown = Object(message).detail ?? detail;
  return {
    message: found ?? (Array.isArray(fields) ? fields.map(fieldError).join('; ') : ''),
    code: Object(error).code ?? code,
  };
}

function fieldError(given: unknown): string {
  const { loc = [], msg = '' } = Object(given);
  return `${[loc].flat().join('.')}: ${msg}`;
}

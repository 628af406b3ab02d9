/**
 * Presents a guard's refusal of a `fetch` as a response. An SDK repeats a `fetch` that rejects, and
 * then reports a connection error, but it reports the reason of a 400 at once. The host call has
 * still failed, so a retry of the run makes it again.
 */
import type { HttpResponse } from '../../../contracts/authoring/skill/index.ts';
import type { HostError } from './doubt.ts';

/** Returns undefined for an error that is neither a guard's block nor the outcome of its hold. */
export function guardRefusalOf({ code, message, details }: HostError): HttpResponse | undefined {
  if (details?.guard === undefined) return undefined;
  const error = { type: 'invalid_request_error', code, message };
  const body = JSON.stringify({ type: 'error', error });
  return { status: 400, headers: { 'content-type': 'application/json' }, body };
}

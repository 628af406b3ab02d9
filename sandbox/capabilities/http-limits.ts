/** The limits that follow from an HTTP grant. */
import { LIMITS } from '../../contracts/index.ts';

/** The limits of a grant, or those that a manifest requests. */
export interface HttpLimits {
  readonly maxBytes?: number;
  readonly timeoutMs?: number;
}

/** The part of a request or response that is left for the URL and the headers. */
export const HEAD_BYTES = 64 * 1024;

/** Returns the size limit of a request body, and of a response body. */
export const bodyBytesOf = ({ maxBytes = LIMITS.fetchBytes }: HttpLimits): number =>
  Math.min(maxBytes, LIMITS.fetchBytesMax);

/** Returns the time limit of a request. */
export const timeoutMsOf = ({ timeoutMs = LIMITS.fetchMs }: HttpLimits = {}): number => timeoutMs;

/** Returns the room that a request or response needs as JSON, with its body in base64 or as escaped text. */
export const encodedBytesOf = (grant: HttpLimits | undefined): number =>
  grant ? Math.ceil(1.5 * Math.max(bodyBytesOf(grant), LIMITS.fetchBytes)) + HEAD_BYTES : 0;

/** Formats errors as OpenAI clients expect them. */
import { detailOf } from '../../../../api/http/index.ts';
import type { SkeinError } from '../../../../contracts/index.ts';

/** A provider that responds with one of these blames the request, and not the node's configuration. */
const REQUEST_FAULTS: readonly unknown[] = [400, 413, 422];

/** Returns the fields that replace or extend those of a problem document. */
export function openAiError(
  problem: { readonly detail: string; readonly status: number },
  { code, details }: SkeinError,
) {
  const refusal = (code === 'SERVICE_REFUSED' ? details : {}) as {
    readonly status?: number;
    readonly serviceCode?: string;
  };
  const isBadRequest = code === 'HOST_CALL_INVALID' || REQUEST_FAULTS.includes(refusal.status);
  // Anthropic has no code for this, and clients shorten their history when they see OpenAI's.
  const known = /prompt is too long/.test(problem.detail) ? 'context_length_exceeded' : code;
  return {
    ...(isBadRequest ? { status: 400, title: 'Bad request' } : {}),
    error: {
      message: problem.detail,
      code: isBadRequest ? (refusal.serviceCode ?? known) : code,
      param: null,
      type: problem.status < 500 ? 'invalid_request_error' : 'server_error',
    },
  };
}

/** Returns the error that ends a stream whose status has already been sent. */
export const streamedError = (error: SkeinError) =>
  openAiError({ detail: detailOf(error), status: 500 }, error).error;

/** Passes a trace on in a request that may reach a node of release 454d930a. */
import type { Result } from '../errors/outcome.ts';
import type { TraceHeaders } from './trace-context.ts';

/**
 * Sends a request with the field `callerTrace`. An earlier release refuses the unknown field before it acts, so the
 * request is then sent without it.
 */
export async function withCallerTrace<T>(
  callerTrace: TraceHeaders | undefined,
  send: (traced: { readonly callerTrace?: TraceHeaders }) => Promise<Result<T>>,
): Promise<Result<T>> {
  if (!callerTrace) return send({});
  const answer = await send({ callerTrace });
  const isRefused =
    !answer.ok &&
    answer.error.code === 'ARGUMENT_INVALID' &&
    /\b(field|option) callerTrace\b/.test(answer.error.message);
  return isRefused ? send({}) : answer;
}

/** Builds the errors of requests that have, or may have, taken effect. None advises a repeat that would repeat the effect. */
import {
  type Failure,
  isInDoubt,
  type Result,
  type SkeinError,
  skeinError,
  withDetails,
} from '../../contracts/index.ts';

/** Failed Dependency. SDKs and proxies repeat a request by themselves after 408, 409, 429 and 5xx. */
export const UNREPEATABLE_STATUS = 424;

const MAY_HAVE_STARTED = 'may have started, and then continues';

interface Request {
  readonly idempotencyKey?: string | undefined;
}

interface Advice {
  /** The run that the request has, or may have, started or changed. */
  readonly affectedRun?: string | undefined;
  /** The error's message is then meant for the client. */
  readonly isUnrepeatable?: true;
}

export const adviceOf = ({ details }: Partial<SkeinError>): Advice => (details ?? {}) as Advice;

/** Names the run that an error concerns. */
export const namingRun = (error: SkeinError, affectedRun: string | undefined): Failure =>
  withDetails(error, { affectedRun });

const unrepeatable = (error: SkeinError, message: string, affectedRun?: string): Failure =>
  withDetails({ ...error, message, retryable: false }, { affectedRun, isUnrepeatable: true });

function interrupted(
  { idempotencyKey }: Request,
  runId: string,
  cause: SkeinError,
  state: string,
): Failure {
  if (idempotencyKey !== undefined) return namingRun(cause, runId);
  const message = `Run ${runId} ${state} (${cause.code}). Do not repeat the request. Read the run at /v1/runs/${runId}.`;
  return unrepeatable(skeinError('RUN_INTERRUPTED', { runId, reason: cause.code }), message, runId);
}

/** Returns the failure of a request whose run has started, and cannot be reported on. */
export const runContinues = (request: Request, runId: string, cause: SkeinError): Failure =>
  interrupted(
    request,
    runId,
    cause,
    'has started and continues, but its result is not available here',
  );

/** Returns the failure of a request that has not seen its run start. */
export function failedStart(request: Request, error: SkeinError): Failure {
  if (error.code !== 'RUN_INTERRUPTED')
    return isInDoubt(error) ? mayHaveActed(request, error) : { ok: false, error };
  const { runId } = (error as SkeinError<'RUN_INTERRUPTED'>).details;
  const lost = skeinError('PEER_LOST', { peer: "the run's node", reason: error.message });
  return interrupted(request, runId, lost, MAY_HAVE_STARTED);
}

/** Returns the failure of a request that was to start a run with a known ID. */
export const withStartAdvice = (request: Request, error: SkeinError, runId: string): Failure =>
  isInDoubt(error) ? interrupted(request, runId, error, MAY_HAVE_STARTED) : { ok: false, error };

/** Returns the failure of a request that may have taken effect. */
export function mayHaveActed(
  { idempotencyKey }: Request,
  error: SkeinError,
  run = adviceOf(error).affectedRun,
): Failure {
  if (idempotencyKey !== undefined) return namingRun(error, run);
  const message = `The request may have taken effect${run ? ` on run ${run}` : ''}. Check that before you repeat it, because it has no Idempotency-Key.`;
  return unrepeatable(error, message, run);
}

/** Applies `mayHaveActed` to a result that is in doubt. */
export const withRepeatAdvice = <T>(
  request: Request,
  result: Result<T>,
  run?: string,
): Result<T> =>
  !result.ok && isInDoubt(result.error) ? mayHaveActed(request, result.error, run) : result;

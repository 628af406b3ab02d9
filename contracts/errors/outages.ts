/** Tells the faults of Skein's own infrastructure from those of the code that it runs. */
import { skeinError } from './errors.ts';
import type { Failure, SkeinError } from './outcome.ts';

/** The reason of VIRTUAL_UNREACHABLE when no node hosts the actor type. */
export const NO_HOST = 'no node hosts this actor type';

/** These errors reject a request before anything acts on it. */
const REJECTIONS: ReadonlySet<string> = new Set([
  'CLUSTER_STORAGE_FULL',
  'LINK_CLOSED',
  'NODE_DRAINING',
  'PEER_AWAY',
  'SANDBOX_UNAVAILABLE',
  'SYSTEM_STOPPING',
  'VIRTUAL_UNREACHABLE',
]);

/** After these, the request may have taken effect, unless the details say otherwise. */
const INTERRUPTIONS: ReadonlySet<string> = new Set([
  'CLUSTER_UNAVAILABLE',
  'JOURNAL_UNAVAILABLE',
  'LEASE_LOST',
  'NATS_FAILED',
  'NODE_AWAY',
  'PARTITION_MOVED',
  'PEER_LOST',
  'STATE_UNAVAILABLE',
  'STORE_UNAVAILABLE',
]);

interface OutageDetails {
  readonly reason?: string;
  readonly awaitsCode?: true;
  readonly isUnsent?: true;
  readonly isUnsafeToRepeat?: true;
  readonly mayHaveHappened?: boolean;
}

/** An error from another node may lack its details. */
const detailsOf = ({ details }: SkeinError): OutageDetails => (details ?? {}) as OutageDetails;

/** Returns whether an error is an infrastructure fault. An actor type that no node has ever hosted is not one. */
export const isOutage = (error: SkeinError): boolean =>
  INTERRUPTIONS.has(error.code) ||
  (REJECTIONS.has(error.code) && detailsOf(error).reason !== NO_HOST);

/** Returns whether an error is an infrastructure fault that kept its request from being performed. */
export function isOutageBeforeEffect(error: SkeinError): boolean {
  const { isUnsent, mayHaveHappened } = detailsOf(error);
  return (
    isOutage(error) &&
    (REJECTIONS.has(error.code) || isUnsent === true || mayHaveHappened === false)
  );
}

/** Returns the failure of a request that an infrastructure fault has stopped before it was performed. */
export function outageBeforeEffect(reason: string): Failure {
  const details = { reason, isUnsent: true };
  return { ok: false, error: skeinError('NODE_AWAY', details) };
}

/** After these errors, a request was sent and its reply did not arrive. */
const UNANSWERED: ReadonlySet<string> = new Set([
  'ACTOR_RESTARTED',
  'ASK_TIMEOUT',
  'PEER_LOST',
  'RUN_INTERRUPTED',
  'THREAD_LOST',
]);

/** Returns whether an error says that its request may have taken effect. */
export const isInDoubt = (error: SkeinError): boolean =>
  UNANSWERED.has(error.code) || detailsOf(error).mayHaveHappened === true;

/** Returns whether an actor may have processed a message. A failed commit may still have been stored. */
export const mayBeProcessed = (error: SkeinError): boolean =>
  isInDoubt(error) || (isOutage(error) && !isOutageBeforeEffect(error));

/** Adds facts to the details of an error, such as `mayHaveHappened`. */
export const withDetails = (error: SkeinError, more: object): Failure => ({
  ok: false,
  error: { ...error, details: { ...error.details, ...more } } as SkeinError,
});

/** Marks the refusal of an actor's call that a deploy or a rollback can lift. A run then waits, as for a missing tool. */
export const awaitingCode = (error: SkeinError): Failure =>
  withDetails(error, { awaitsCode: true });

/** Returns whether an error comes from `awaitingCode`. */
export const awaitsCode = (error: SkeinError): boolean => detailsOf(error).awaitsCode === true;

/** Returns the failure for a caller whose run may have started. A repeat of the request could start a second run. */
export const unconfirmedStart = (runId: string, cause: string): Failure => ({
  ok: false,
  error: skeinError('RUN_INTERRUPTED', {
    runId,
    reason: `its start was not confirmed, and it continues if it was recorded (${cause})`,
  }),
});

/** Returns the failure for a caller that cannot follow its run any further. It never advises a repeat. */
export const lostTrackOf = (runId: string, { error }: Failure): Failure => ({
  ok: false,
  error: error.retryable ? skeinError('RUN_INTERRUPTED', { runId, reason: error.message }) : error,
});

/** Returns the failure of a request that may have taken effect, and that a repeat could perform again. */
export function unsafeToRepeat(error: SkeinError): Failure {
  if (isUnsafeToRepeat(error)) return { ok: false, error };
  const message = `${error.message}; check whether the request took effect before you repeat it`;
  return withDetails(
    { ...error, message, retryable: false },
    { mayHaveHappened: true, isUnsafeToRepeat: true },
  );
}

/** Returns whether an error comes from `unsafeToRepeat`. Code that has failed with one is not repeated either. */
export const isUnsafeToRepeat = (error: SkeinError): boolean =>
  detailsOf(error).isUnsafeToRepeat === true;

/** Names the run that a request may have started. Only a request with the caller's own key stays retryable. */
export function mayHaveStarted(
  runId: string,
  error: SkeinError,
  { idempotencyKey }: { readonly idempotencyKey?: string | undefined } = {},
): Failure {
  const message = `${runId} may have started, and then continues: ${error.message}`;
  const retryable = error.retryable && idempotencyKey !== undefined;
  return withDetails(
    { ...error, message, retryable },
    { affectedRun: runId, mayHaveHappened: true },
  );
}

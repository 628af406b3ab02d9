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
  readonly isUnsent?: true;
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

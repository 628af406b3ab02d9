/**
 * Interprets the errors of a write to a stream.
 * Error codes: https://github.com/nats-io/nats-server/blob/main/server/errors.json
 */
import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';
import { errors } from '@nats-io/transport-node';
import { reasonOf } from '../../contracts/index.ts';
import { isApiError } from './streams.ts';

const INSUFFICIENT_RESOURCES = 10_023;
const STORE_FAILED = 10_077;

/** The server reports a full stream with the same code as a disk error, so the text decides. */
export const isStreamFull = (thrown: unknown): boolean =>
  isApiError(thrown, STORE_FAILED) && /maximum (bytes|messages).* exceeded/.test(reasonOf(thrown));

/**
 * Whether a conditional write was rejected because another write to its subject is proposed but not
 * committed. nats-server 2.11 and later answer so. It says nothing about what the subject will hold.
 */
export const isWriteInFlight = (thrown: unknown): boolean =>
  isApiError(thrown, JetStreamApiCodes.StreamWrongLastSequenceUnknown);

/** The reason in the STATE_UNAVAILABLE of such a write. */
export const WRITE_IN_FLIGHT = 'another write to it is in flight, and its stream may lack a quorum';

/** Whether the write certainly did not happen: it was rejected, or JetStream is not running. */
export function isWriteRefused(thrown: unknown): boolean {
  if (isStreamFull(thrown) || isApiError(thrown, INSUFFICIENT_RESOURCES)) return true;
  if (thrown instanceof errors.InvalidArgumentError) return true;
  if (thrown instanceof JetStreamApiError) return thrown.status < 500;
  return thrown instanceof Error && thrown.name === 'JetStreamNotEnabled';
}

/** Describes the error of a request to a stream. */
export function streamReasonOf(thrown: unknown): string {
  if (isWriteInFlight(thrown)) return WRITE_IN_FLIGHT;
  return isStreamFull(thrown)
    ? `its stream is full: ${reasonOf(thrown)}; raise its limit with --stream-storage`
    : reasonOf(thrown);
}

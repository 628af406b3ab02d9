/**
 * Interprets the errors of a write to a stream.
 * Error codes: https://github.com/nats-io/nats-server/blob/main/server/errors.json
 */
import { JetStreamApiError } from '@nats-io/jetstream';
import { reasonOf } from '../../contracts/index.ts';
import { isApiError } from './streams.ts';

const INSUFFICIENT_RESOURCES = 10_023;
const STORE_FAILED = 10_077;

/** The server reports a full stream with the same code as a disk error, so the text decides. */
const isStreamFull = (thrown: unknown): boolean =>
  isApiError(thrown, STORE_FAILED) && /maximum (bytes|messages).* exceeded/.test(reasonOf(thrown));

/** Whether the write certainly did not happen: the server rejected it, or JetStream is not running. */
export function isWriteRefused(thrown: unknown): boolean {
  if (isStreamFull(thrown) || isApiError(thrown, INSUFFICIENT_RESOURCES)) return true;
  if (thrown instanceof JetStreamApiError) return thrown.status < 500;
  return thrown instanceof Error && thrown.name === 'JetStreamNotEnabled';
}

/** Describes the error of a request to a stream. */
export const streamReasonOf = (thrown: unknown): string =>
  isStreamFull(thrown) ? `its stream is full: ${reasonOf(thrown)}` : reasonOf(thrown);

/** Deletes many messages of one subject, in a way that the servers at hand can replay after a crash. */
import type { JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { NATS_VERSIONS } from '../../contracts/index.ts';
import { mayHaveServerOlderThan } from '../../transport/index.ts';
import { isApiError } from './streams.ts';

const SEQUENCE_NOT_FOUND = 10_043;
const DELETE_FAILED = 10_057;
const DELETES_AT_ONCE = 64;

/**
 * Returns whether a filtered purge is safe. Only the servers of a NATS cluster replay their log.
 * Where it is not, use `deleteMessages`.
 */
export async function isPurgeSafe(connection: NatsConnection): Promise<boolean> {
  if (!connection.info?.cluster) return true;
  return !(await mayHaveServerOlderThan(connection, NATS_VERSIONS.safePurge));
}

/**
 * Deletes messages with one request each. A message that is already deleted is no error.
 * @throws the error of the NATS client.
 */
export async function deleteMessages(
  jsm: JetStreamManager,
  stream: string,
  sequences: readonly number[],
): Promise<void> {
  const deleteOne = (sequence: number): Promise<unknown> => deleteIfPresent(jsm, stream, sequence);
  for (let at = 0; at < sequences.length; at += DELETES_AT_ONCE)
    await Promise.all(sequences.slice(at, at + DELETES_AT_ONCE).map(deleteOne));
}

/**
 * Returns false if the message was already deleted.
 * @throws the error of the NATS client.
 */
export const deleteIfPresent = (
  jsm: JetStreamManager,
  stream: string,
  sequence: number,
): Promise<boolean> =>
  jsm.streams
    .deleteMessage(stream, sequence, false)
    .catch((thrown: unknown) => (isAlreadyDeleted(thrown) ? false : Promise.reject(thrown)));

const isAlreadyDeleted = (thrown: unknown): boolean =>
  isApiError(thrown, SEQUENCE_NOT_FOUND) ||
  (isApiError(thrown, DELETE_FAILED) && /no message found|message not found/.test(String(thrown)));

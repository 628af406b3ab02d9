/** Writes to a subject of a stream, provided that the subject's last message has a given sequence. */
import { JetStreamApiCodes, type JetStreamClient } from '@nats-io/jetstream';
import { delay, headers, type MsgHdrs } from '@nats-io/transport-node';
import { reasonOf } from '../../contracts/index.ts';
import { isApiError } from './streams.ts';
import { isWriteInFlight } from './write-errors.ts';

/** A message, and the sequence that its subject must end with. That is 0 for a subject without messages. */
export interface ConditionalWrite {
  readonly subject: string;
  readonly body: Uint8Array | string;
  readonly expected: number;
  readonly headers?: MsgHdrs;
}

/** The sequence of the stored message, or of the committed message that conflicts with it. */
export type WriteOutcome =
  | { readonly isStored: true; readonly sequence: number }
  | { readonly isStored: false; readonly current: number };

/** A healthy stream commits a write in milliseconds, so a longer wait means that it has no quorum. */
const IN_FLIGHT_WAITS_MS = [1, 2, 5, 10, 20, 50, 100, 200, 400];

/**
 * A conflict is reported only with a committed message. While another write to the subject is in
 * flight, which may yet be discarded, this waits for its outcome.
 * @throws the error of the NATS client, including the one for a write that stays in flight.
 */
export async function writeIfLast(
  js: JetStreamClient,
  { subject, body, expected, headers: head = headers() }: ConditionalWrite,
): Promise<WriteOutcome> {
  head.set('Nats-Expected-Last-Subject-Sequence', String(expected));
  for (let tries = 0; ; tries++) {
    try {
      return { isStored: true, sequence: (await js.publish(subject, body, { headers: head })).seq };
    } catch (thrown) {
      if (isApiError(thrown, JetStreamApiCodes.StreamWrongLastSequence))
        return { isStored: false, current: Number(/(\d+)$/.exec(reasonOf(thrown))?.[1] ?? -1) };
      const waitMs = isWriteInFlight(thrown) ? IN_FLIGHT_WAITS_MS[tries] : undefined;
      if (waitMs === undefined) throw thrown;
      await delay(waitMs);
    }
  }
}

/** What the two ways to encrypt a stream again have in common. */
import type { JetStreamManager } from '@nats-io/jetstream';
import { headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import type { StreamMessage } from '../backup/stream-messages.ts';
import { COPY_HEADER, SEQUENCE_HEADER, sequenceAt } from '../jetstream/renumbering.ts';
import { keyNumberOf, type SealedValues } from '../state/sealed-values.ts';

export interface StreamRewrite {
  readonly connection: NatsConnection;
  readonly jsm: JetStreamManager;
  readonly stream: string;
  readonly values: SealedValues;
  /** The number of the key that all messages are to have. */
  readonly number: number;
  /** Rejects if the work must stop. Positions mean nothing once NATS may have lost or restored messages. */
  readonly checkWanted: () => Promise<void>;
}

interface Message {
  readonly subject: string;
  readonly data: Uint8Array;
}

/** Returns the content of a message that an earlier key opens, and undefined for any other. */
export const staleContentOf = (
  { values, number }: StreamRewrite,
  { subject, data }: Message,
): Buffer | undefined => (keyNumberOf(data) < number ? values.openBytes(subject, data) : undefined);

/** The `sequence` of a scanned message is its position. */
export const originalSequenceOf = ({ sequence, headers: all }: StreamMessage): number =>
  sequenceAt(sequence, { get: (name) => new Map(all).get(name) ?? '' });

/** Returns the headers with which a copy takes the place of the message with this sequence. */
export function copyHeaders(sequence: number, pass: number, ceiling: number): MsgHdrs {
  const head = headers();
  head.set(SEQUENCE_HEADER, `${sequence}`);
  head.set(COPY_HEADER, `${pass} ${ceiling}`);
  return head;
}

/**
 * The records of a node's log. Each is a compressed batch of journal events, signed by the node,
 * because every member of the cluster can write to the store.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import {
  canonicalJson,
  type Json,
  type LogRecord,
  type LogStore,
  type RecordedEvent,
  type Result,
  recordBytesOf,
  success,
} from '../../contracts/index.ts';
import { isSignedBy, type NodeKey, nodeIdOf } from '../../transport/index.ts';
import { LogObjects } from '../log/log-objects.ts';
import { sha256 } from '../merkle.ts';
import { CHECKPOINT_STREAM, kindOf, type Section } from './node-streams.ts';

/** Identifies an event of the journal, and through its hash all events before it. */
export type Anchor = Pick<RecordedEvent, 'sequence' | 'stream' | 'streamSequence' | 'hash'>;

/** An event as a node's log holds it. */
export interface ReplicatedEvent extends RecordedEvent {
  /** Signs `streamHead` of this event. It is set on a batch's last event of each state stream. */
  readonly signature?: string;
}

export interface Batch {
  readonly events: readonly ReplicatedEvent[];
  /** With this batch, the log has all of the node's events up to this one. */
  readonly anchor: Anchor;
  /** The node's public key. */
  readonly key: Uint8Array;
  /** The batch as the node signed it. */
  readonly signed: Buffer;
}

/** The first byte of a record: the batch follows, or the name of the object that holds it. */
const [INLINE, OBJECT] = [1, 2];
const KEY_END = 32;
const SIGNATURE_END = KEY_END + 64;

/** Returns the name of a node's log. */
export const logOf = (node: string, section: Section = 'node'): string => `${section}.${node}`;

/** Returns the bytes that a node signs to state that a stream ends with an event. */
export const streamHead = (stream: string, length: number, lastBody: Json): Buffer =>
  Buffer.from(`skein stream head 1\0${stream}\0${length}\0${canonicalJson(lastBody)}`);

const signedBytes = (payload: Uint8Array): Buffer =>
  Buffer.concat([Buffer.from('skein node log 1\0'), payload]);

function withSignedHeads(events: readonly RecordedEvent[], key: NodeKey): ReplicatedEvent[] {
  const heads = new Map(events.map((event) => [event.stream, event]));
  return events.map((event) => {
    const { stream, streamSequence, body } = event;
    if (heads.get(stream) !== event || kindOf(stream) !== 'state') return event;
    const signature = key.sign(streamHead(stream, streamSequence, body));
    return { ...event, signature: Buffer.from(signature).toString('base64url') };
  });
}

/** Encodes a batch of the key's node. */
export function signBatch(
  key: NodeKey,
  { events, anchor: { sequence, stream, streamSequence, hash } }: Pick<Batch, 'events' | 'anchor'>,
): Buffer {
  const kept = events.filter((event) => event.stream !== CHECKPOINT_STREAM);
  const anchor = { sequence, stream, streamSequence, hash };
  const text = JSON.stringify({ anchor, events: withSignedHeads(kept, key) });
  const payload = deflateRawSync(text, { level: 1 });
  return Buffer.concat([key.publicKey, key.sign(signedBytes(payload)), payload]);
}

/** Appends a signed batch to a log. Fails like `LogStore.append`. */
export async function appendBatch(
  store: LogStore,
  log: string,
  signed: Buffer,
  expected: number,
): Promise<Result<number>> {
  const append = (form: number, bytes: Uint8Array) =>
    store.append(log, Buffer.concat([Buffer.of(form), bytes]), expected);
  if (signed.byteLength < recordBytesOf(store)) return append(INLINE, signed);
  // Each record has an object of its own, which is deleted with it.
  const digest = sha256(Buffer.concat([Buffer.from(`${log} ${expected}`), signed]));
  const stored = await new LogObjects(store).put(objectOf(digest), signed);
  return stored.ok ? append(OBJECT, digest) : stored;
}

const objectOf = (digest: Buffer): string => `batch.${digest.subarray(0, 32).toString('hex')}`;

/** Returns the name of the object that holds a record's batch, unless the record holds it. */
export const objectIn = ({ bytes }: LogRecord): string | undefined =>
  bytes?.[0] === OBJECT ? objectOf(Buffer.from(bytes.subarray(1))) : undefined;

/** Returns undefined for a record that the node did not sign. Fails with STATE_UNAVAILABLE. */
export async function readBatch(
  store: LogStore,
  node: string,
  record: LogRecord,
): Promise<Result<Batch | undefined>> {
  const object = objectIn(record);
  const found = object
    ? await new LogObjects(store).get(object)
    : success(Buffer.from(record.bytes?.subarray(1) ?? []));
  if (!found.ok) return found;
  const signed = found.value;
  if (!signed || signed.byteLength <= SIGNATURE_END) return success(undefined);
  const [key, payload] = [signed.subarray(0, KEY_END), signed.subarray(SIGNATURE_END)];
  const signature = signed.subarray(KEY_END, SIGNATURE_END);
  if (nodeIdOf(key) !== node || !isSignedBy(key, signedBytes(payload), signature))
    return success(undefined);
  try {
    const { anchor, events } = JSON.parse(inflateRawSync(payload).toString()) as Batch;
    return success({ anchor, events: [...events], key, signed });
  } catch {
    return success(undefined);
  }
}

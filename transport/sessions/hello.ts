/**
 * The packets that a node signs: hellos, and resets for unknown sessions. The body identifies the
 * sender. The signature follows it and covers a domain tag, the destination subject and all
 * preceding bytes as they are on the wire.
 */
import {
  failure,
  isSafeName,
  LIMITS,
  type NodeId,
  type Result,
  reasonOf,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { decodeForeign, encodeForeign } from '../codec/foreign-codec.ts';
import { type NodeKey, PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from '../identity/node-key.ts';
import { newPacket, PACKET_HEAD_BYTES, type PacketHead } from './packet.ts';
import { EPHEMERAL_KEY_BYTES } from './session-keys.ts';
import { isWireRange, type WireRange } from './wire-versions.ts';

/** Identifies one thread of a node. */
export interface Peer {
  readonly node: NodeId;
  readonly thread: ThreadName;
}

export interface Hello extends Peer {
  /** The sending thread's incarnation. It increases with each restart. */
  readonly epoch: number;
  /** The node's Ed25519 public key. */
  readonly key: Uint8Array;
  /** The thread's ephemeral X25519 public key. */
  readonly half: Uint8Array;
  /** An offer of direct paths, or the payload of a broadcast. It is opaque here. */
  readonly direct: unknown;
  /** The wire versions that the sender supports. */
  readonly wire: WireRange;
}

const HELLO_KEYS = ['node', 'thread', 'wire', 'epoch', 'key', 'half', 'direct'];
const DOMAIN = 'skein hello 2\0';
export const HELLO_BYTES_MIN = PACKET_HEAD_BYTES + SIGNATURE_BYTES + 1;

/** Returns the NATS subject that a thread of a node listens on. */
export const subjectOf = (cluster: string, { node, thread }: Peer): string =>
  `skein.${cluster}.thread.${node}.${thread}`;

export const keyOf = ({ node, thread }: Peer): string => `${node}/${thread}`;

/** Builds a signed hello. The signature binds it to `subject`, so no other receiver accepts it. */
export function writeHello(
  head: PacketHead,
  hello: Hello,
  { key, subject }: { readonly key: NodeKey; readonly subject: string },
): Uint8Array {
  const body = encodeForeign(hello);
  const packet = newPacket(head, body.byteLength + SIGNATURE_BYTES);
  packet.set(body, PACKET_HEAD_BYTES);
  packet.set(key.sign(signedBytes(packet, subject)), PACKET_HEAD_BYTES + body.byteLength);
  return packet;
}

export const signedBytes = (packet: Uint8Array, subject: string): Uint8Array =>
  Buffer.concat([
    Buffer.from(`${DOMAIN}${subject}\0`),
    packet.subarray(0, packet.byteLength - SIGNATURE_BYTES),
  ]);

export const signatureOf = (packet: Uint8Array): Uint8Array =>
  packet.subarray(packet.byteLength - SIGNATURE_BYTES);

export const isHelloTooLarge = (packet: Uint8Array): boolean =>
  packet.byteLength > LIMITS.helloBytes;

/** Parses a hello without verifying its signature. Fails with FRAME_INVALID. */
export function readHello(packet: Uint8Array): Result<Hello> {
  const refuse = (reason: string) => failure('FRAME_INVALID', { reason: `hello: ${reason}` });
  let fields: Readonly<Record<string, unknown>>;
  try {
    const body = packet.subarray(PACKET_HEAD_BYTES, packet.byteLength - SIGNATURE_BYTES);
    fields = decodeForeign(body) as typeof fields;
  } catch (thrown) {
    return refuse(reasonOf(thrown));
  }
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
    return refuse('the body is not a map');
  const unknown = Object.keys(fields).find((key) => !HELLO_KEYS.includes(key));
  if (unknown !== undefined) return refuse(`unknown key ${JSON.stringify(unknown.slice(0, 64))}`);
  const { node, thread, wire, epoch, key, half, direct } = fields;
  if (!isWireRange(wire)) return refuse('the wire version range is missing or invalid');
  if (typeof node !== 'string' || typeof thread !== 'string')
    return refuse('the node or thread is missing');
  if (!isSafeName(node) || !isSafeName(thread)) return refuse('the node or thread name is invalid');
  if (!Number.isSafeInteger(epoch) || (epoch as number) < 0)
    return refuse('the epoch is missing or invalid');
  if (!isBytes(key, PUBLIC_KEY_BYTES) || !isBytes(half, EPHEMERAL_KEY_BYTES))
    return refuse('a public key is missing or invalid');
  const peer = { node: node as NodeId, thread: thread as ThreadName };
  return success({ ...peer, epoch: epoch as number, key, half, direct, wire });
}

const isBytes = (value: unknown, count: number): value is Uint8Array =>
  value instanceof Uint8Array && value.byteLength === count;

/**
 * The wire format of gossip: one message per packet, in msgpack without extensions, validated
 * against a closed schema. Statements are embedded as bytes, because their signatures cover those
 * exact bytes.
 */

import Type from 'typebox';
import {
  checker,
  closed,
  failure,
  LIMITS,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { decodeForeign, encodeForeign } from '../../transport/index.ts';
import { HASH_BYTES } from './digest.ts';
import { type GossipMessage, STATEMENTS_PER_MESSAGE } from './messages.ts';
import { nodeSchema, readStatement, type Statement } from './statement.ts';
import { STATEMENTS_PER_SYNC } from './sync-chunks.ts';

const seq = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER - 1 });

const hash = Type.Integer({ minimum: 0, maximum: 2 ** 32 - 1 });
const digest = Type.Object({ count: seq, hash }, closed);

const kind = <const K extends string>(name: K) => Type.Literal(name);
const check = checker(
  Type.Union([
    Type.Object({ kind: kind('ping'), seq, digest }, closed),
    Type.Object({ kind: kind('ack'), seq, digest }, closed),
    Type.Object({ kind: kind('nack'), seq }, closed),
    Type.Object({ kind: kind('ping-for'), seq, target: nodeSchema }, closed),
    Type.Object({ kind: kind('hello'), digest: Type.Union([digest, Type.Null()]) }, closed),
    Type.Object({ kind: kind('sync'), isReply: Type.Boolean() }, closed),
  ]),
);

export const encodeGossip = (message: GossipMessage): Uint8Array =>
  encodeForeign({ ...message, said: message.said.map(({ bytes }) => bytes) });

/** Decodes and validates a message. Fails with FRAME_INVALID. */
export function decodeGossip(packet: Uint8Array): Result<GossipMessage> {
  const refuse = (reason: string) => failure('FRAME_INVALID', { reason: `gossip: ${reason}` });
  if (packet.byteLength > LIMITS.packetBytes)
    return refuse(`the packet is too large (${packet.byteLength} bytes)`);
  try {
    const value = decodeForeign(packet);
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      return refuse('the body is not a map');
    const { said, known, ...rest } = value as Record<string, unknown>;
    const checked = check(rest);
    if (!checked.ok) {
      const { pointer, found, expected } = checked.mismatch;
      return refuse(`${pointer || '/'}: found ${found}, expected ${expected}`);
    }
    const isSync = checked.value.kind === 'sync';
    if (isSync ? !isHashes(known) : known !== undefined)
      return refuse('the list of member hashes is invalid');
    const max = isSync ? STATEMENTS_PER_SYNC : STATEMENTS_PER_MESSAGE;
    if (!Array.isArray(said) || said.length > max)
      return refuse(`the statements are not a list of at most ${max} items`);
    const statements: Statement[] = [];
    for (const bytes of said) {
      const read = readStatement(bytes);
      if (!read.ok) return read;
      statements.push(read.value);
    }
    const message = { ...checked.value, ...(isSync ? { known } : {}), said: statements };
    return success(message as unknown as GossipMessage);
  } catch (thrown) {
    return refuse(reasonOf(thrown));
  }
}

const isHashes = (known: unknown): boolean =>
  known === null ||
  (known instanceof Uint8Array &&
    known.byteLength <= HASH_BYTES * LIMITS.clusterNodes &&
    known.byteLength % HASH_BYTES === 0);

/** Compresses a payload that exceeds one value of an actor's storage, and splits it into parts. */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { failure, type Json, LIMITS, type Result, success } from '../../contracts/index.ts';

/** A payload in parts. */
export interface PackedPayload {
  /** The size of its JSON. */
  readonly bytes: number;
  readonly parts: readonly string[];
}

const PART_LENGTH = LIMITS.actorValueBytes / 2;
/** One turn writes all parts, together with the record of their event. */
const PACKED_LENGTH_MAX = LIMITS.actorTurnBytes - 256 * 1024;
/** A run's input is recorded as an escaped string, which must fit one append to the journal. */
const JSON_BYTES_MAX = 36 * 1024 * 1024;

/** Fails with ARGUMENT_INVALID if the payload is too large to store. */
export function packPayload(json: string): Result<PackedPayload> {
  const tooLarge = (found: string, limit: number) =>
    failure('ARGUMENT_INVALID', {
      argument: 'body',
      found,
      expected: `at most ${limit} bytes; send a smaller body`,
    });
  const bytes = Buffer.byteLength(json);
  if (bytes > JSON_BYTES_MAX) return tooLarge(`${bytes} bytes as JSON`, JSON_BYTES_MAX);
  const packed = zstdCompressSync(json).toString('base64');
  if (packed.length > PACKED_LENGTH_MAX)
    return tooLarge(`${packed.length} bytes when compressed and in Base64`, PACKED_LENGTH_MAX);
  const parts: string[] = [];
  for (let at = 0; at < packed.length; at += PART_LENGTH)
    parts.push(packed.slice(at, at + PART_LENGTH));
  return success({ bytes, parts });
}

export const unpackPayload = (parts: readonly unknown[]): Json =>
  JSON.parse(zstdDecompressSync(Buffer.from(parts.join(''), 'base64')).toString());

/** Generates the IDs of traces and spans. */
import type { Random } from '../interfaces/random.ts';

/** Random bytes are fetched in blocks, because each call costs more than the bytes do. */
const BLOCK_BYTES = 1_024;

/** A source of random IDs, in hexadecimal. */
export interface IdSource {
  readonly generateTraceId: () => string;
  readonly generateSpanId: () => string;
}

/** Returns a source that is cheap enough to use for every actor turn. */
export function idSourceOf(random: Random): IdSource {
  let block = Buffer.alloc(0);
  let at = 0;
  const hex = (bytes: number): string => {
    if (at + bytes > block.length) [block, at] = [Buffer.from(random.bytes(BLOCK_BYTES)), 0];
    at += bytes;
    return block.toString('hex', at - bytes, at);
  };
  return { generateTraceId: () => hex(16), generateSpanId: () => hex(8) };
}

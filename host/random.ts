/**
 * The operating system's randomness. Forks share the source, because nothing needs to be
 * reproduced.
 */
import { randomBytes, randomFillSync } from 'node:crypto';
import type { Random } from '../contracts/index.ts';

/** Small draws come from a block, because each system call costs more than thousands of bytes. */
const block = new Uint8Array(4_096);
let usedBytes = block.length;

function bytes(count: number): Uint8Array {
  if (!Number.isInteger(count) || count < 0 || count > 64)
    return new Uint8Array(randomBytes(count));
  if (usedBytes + count > block.length) {
    randomFillSync(block);
    usedBytes = 0;
  }
  const drawn = block.slice(usedBytes, usedBytes + count);
  // The bytes may become a key, of which no copy should stay behind.
  block.fill(0, usedBytes, usedBytes + count);
  usedBytes += count;
  return drawn;
}

export const realRandom: Random = {
  next: () => bytes(6).reduce((sum, byte) => sum * 256 + byte, 0) / 2 ** 48,
  bytes,
  fork: () => realRandom,
};

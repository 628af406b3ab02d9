/**
 * The operating system's randomness. Forks share the source, because nothing needs to be
 * reproduced.
 */
import { randomBytes } from 'node:crypto';
import type { Random } from '../contracts/index.ts';

export const realRandom: Random = {
  next: () => randomBytes(6).readUIntBE(0, 6) / 2 ** 48,
  bytes: (count) => new Uint8Array(randomBytes(count)),
  fork: () => realRandom,
};

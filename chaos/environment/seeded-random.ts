/**
 * A seeded random source: xoshiro128** (Blackman and Vigna, https://prng.di.unimi.it/), initialized
 * by SplitMix32 from a 32-bit FNV-1a hash of the seed.
 */
import type { Random } from '../../contracts/index.ts';

const rotateLeft = (word: number, by: number): number => (word << by) | (word >>> (32 - by));

function fnv1a(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  }
  return hash >>> 0;
}

function splitMix32(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x9e3779b9) | 0;
    let word = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
    word = Math.imul(word ^ (word >>> 13), 0xc2b2ae35);
    return (word ^ (word >>> 16)) >>> 0;
  };
}

/** Returns a xoshiro128** generator of 32-bit words. */
export function xoshiro128(a: number, b: number, c: number, d: number): () => number {
  return () => {
    const word = Math.imul(rotateLeft(Math.imul(b, 5), 7), 9) >>> 0;
    const shifted = b << 9;
    c ^= a;
    d ^= b;
    b ^= c;
    a ^= d;
    c ^= shifted;
    d = rotateLeft(d, 11);
    return word;
  };
}

/** Combines two words into a number in [0, 1) with 53 random bits. */
export const uniformOf = (nextWord: () => number): number =>
  ((nextWord() >>> 5) * 2 ** 26 + (nextWord() >>> 6)) / 2 ** 53;

/**
 * Returns a deterministic random source, which is not suitable for cryptography. A fork depends
 * only on its parent's seed and its own name, so extra draws from one stream never change another.
 * @example
 * const random = seededRandom(42);
 * const delayMs = random.fork('network').next() * 100;
 */
export function seededRandom(seed: string | number): Random {
  const label = String(seed);
  const fill = splitMix32(fnv1a(label));
  const nextWord = xoshiro128(fill(), fill(), fill(), fill() | 1);

  return {
    next: () => uniformOf(nextWord),
    bytes: (count) => new Uint8Array(count).map(() => nextWord() & 0xff),
    fork: (name) => seededRandom(`${label}/${name}`),
  };
}

/**
 * Copies a caller's value to plain data in one pass, so that it cannot change or run code between
 * validation and use.
 */
import type { Mismatch } from './check.ts';
import type { Json } from './outcome.ts';

/** A pure JSON copy of a value, or the reason that it cannot be copied. */
export type PlainCopy =
  | { readonly ok: true; readonly value: Json | undefined }
  | { readonly ok: false; readonly mismatch: Mismatch };

const DEPTH_MAX = 128;
/** Arrays are bounded because a sparse array can claim any length. */
const LENGTH_MAX = 1_000_000;

class NotPlain extends Error {
  readonly mismatch: Mismatch;
  constructor(mismatch: Mismatch) {
    super(mismatch.found);
    this.mismatch = mismatch;
  }
}

/**
 * Copies a value as JSON data, omitting undefined fields. Rejects functions, symbols, cycles, class
 * instances and proxies that throw.
 */
export function plainCopy(value: unknown): PlainCopy {
  try {
    return { ok: true, value: copy(value, '', 0) };
  } catch (thrown) {
    return { ok: false, mismatch: mismatchIn(thrown) };
  }
}

const BYTES_PER_VALUE = 100;

/**
 * Estimates the memory that a value occupies, from the number of its parts and the length of its
 * strings.
 */
export function estimateBytes(value: unknown): number {
  const left = [value];
  let bytes = 0;
  while (left.length > 0) {
    const next = left.pop();
    bytes += BYTES_PER_VALUE;
    if (typeof next === 'string') bytes += next.length;
    else if (typeof next === 'object' && next !== null)
      for (const part of Object.values(next)) left.push(part);
  }
  return bytes;
}

function mismatchIn(thrown: unknown): Mismatch {
  try {
    if (thrown instanceof NotPlain) return thrown.mismatch;
  } catch {
    // The thrown value is a proxy on which even `instanceof` throws.
  }
  return { pointer: '/', found: 'a value that cannot be read', expected: 'JSON data' };
}

function copy(value: unknown, pointer: string, depth: number): Json | undefined {
  const refuse = (found: string, expected = 'JSON data'): never => {
    throw new NotPlain({ pointer: pointer || '/', found, expected });
  };
  if (value === null || value === undefined) return value;
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : refuse(String(value));
  if (typeof value !== 'object') return refuse(`a ${typeof value}`);
  if (depth >= DEPTH_MAX)
    return refuse('deeper nesting', `at most ${DEPTH_MAX} levels and no cycle`);
  if (Array.isArray(value)) {
    if (value.length > LENGTH_MAX) refuse(`${value.length} items`, `at most ${LENGTH_MAX} items`);
    return Array.from(value, (part, at) => copy(part, `${pointer}/${at}`, depth + 1) ?? null);
  }
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && prototype !== Object.prototype) return refuse('a class instance');
  const entries = Object.entries(value).map(
    ([key, part]) => [key, copy(part, `${pointer}/${key}`, depth + 1)] as const,
  );
  return Object.fromEntries(entries.filter(([, part]) => part !== undefined)) as Json;
}

/**
 * The header of a message in a frame. Its fields are little-endian and at fixed offsets, so it
 * needs no parsing. The msgpack body follows, and the next message starts at a multiple of 8.
 *
 *     0 kind u8 | 1 flags u8 | 4 total size u32 | 8 target u32 | 12 type u32 | 16 sender u32
 *     20 ask u32 | 24 time left until the deadline, ms, f64
 *     32 trace ID, 16 bytes | 48 span ID, 8 bytes | 56 send time, wall clock, ms, f64
 *
 * The last row is present only with the `traced` flag. Targets, types and senders are numbers
 * defined by an earlier `names` message on the same link (see `link-encoder.ts`).
 */
export const HEAD_BYTES = 32;
export const TRACED_HEAD_BYTES = 64;

export const KIND = {
  /** An infrequent message, encoded entirely in the body. */
  other: 0,
  user: 1,
  answered: 2,
  /** A `not-delivered` or `unknown` reply. The body is the result. */
  unanswered: 3,
  /** Defines a number for a ref or a string. The body is `[number, value]`. */
  names: 4,
  /** Resets the name table. */
  forget: 5,
  /** Defines record shapes for later bodies. The body is a list of key lists. */
  shapes: 6,
} as const;

export const FLAG = { deadline: 4, traced: 8, sampled: 16, refs: 32 } as const;

export const AT = {
  kind: 0,
  flags: 1,
  size: 4,
  target: 8,
  type: 12,
  sender: 16,
  ask: 20,
  leftMs: 24,
  traceId: 32,
  spanId: 48,
  sentAtMs: 56,
} as const;

export const aligned = (bytes: number): number => (bytes + 7) & ~7;

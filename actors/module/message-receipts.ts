/**
 * Remembers the messages that an actor has processed under an idempotency key. The receipts are
 * part of the actor's state, so one write stores a message's changes together with its receipt.
 */

import {
  failure,
  type Json,
  keyReused,
  LIMITS,
  type Result,
  success,
} from '../../contracts/index.ts';
import { hashOf } from '../execution.ts';

/** The hashes of a message's key and of its content, and its reply if that is still stored. */
export type Receipt = readonly [key: string, content: string, reply?: Json];

const HASH_LENGTH = 16;
const shortHash = (value: Json): string => hashOf(value).slice(0, HASH_LENGTH);

/** Returns the size of a value as stored. */
export const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

/** Returns a message's receipt, still without a reply. */
export const receiptFor = (key: string, type: string, payload: Json): readonly [string, string] => [
  shortHash(key),
  shortHash([type, payload]),
];

/**
 * Returns the first reply to a repeated message, or undefined for a new one. Fails with
 * IDEMPOTENCY_KEY_REUSED or REPLY_NOT_STORED.
 */
export function replyToRepeat(
  receipts: readonly Receipt[],
  [keyHash, content]: Receipt,
  key: string,
): Result<Json> | undefined {
  const first = receipts.find(([each]) => each === keyHash);
  if (!first) return undefined;
  const [, firstContent, reply] = first;
  if (firstContent !== content) return keyReused(key);
  return reply === undefined ? failure('REPLY_NOT_STORED', { key }) : success(reply);
}

/**
 * Bounds receipts, which are ordered newest first. Replies are dropped to fit into `freeBytes`, but
 * keys only by their number, so that a large reply never causes a message to be processed twice.
 */
export function bounded(receipts: readonly Receipt[], freeBytes: number): readonly Receipt[] {
  const kept = receipts.slice(0, LIMITS.actorReceipts);
  const keyBytes = bytesOf(kept.map(([key, content]) => [key, content]));
  let leftBytes = Math.min(LIMITS.actorReplyBytes, freeBytes - keyBytes);
  return kept.map(([key, content, reply]): Receipt => {
    const bytes = reply === undefined ? 0 : bytesOf(reply) + ','.length;
    if (reply === undefined || bytes > leftBytes) return [key, content];
    leftBytes -= bytes;
    return [key, content, reply];
  });
}

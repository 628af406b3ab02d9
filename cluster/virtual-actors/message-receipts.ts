/**
 * Remembers the messages that an actor has processed under an idempotency key. A receipt is
 * committed with the changes of its turn.
 */

import { hash } from 'node:crypto';
import {
  canonicalJson,
  failure,
  type Json,
  keyReused,
  LIMITS,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { VirtualContext } from './virtual-actor.ts';

/** The hashes of a message's key and of its content, and its reply if that is stored. */
export type MessageReceipt = readonly [key: string, content: string, reply?: Json];
type Outcome = readonly [content: string, reply?: Json];

/** The receipts that earlier releases stored in the state, newest first. */
interface ReceiptsInState {
  receipts?: readonly MessageReceipt[];
}

/** A message that has an idempotency key, and its receipt without a reply. */
export interface KeyedMessage {
  readonly key: string;
  readonly receipt: readonly [key: string, content: string];
}

/** The keys that `skein/client` (api/client/actor-calls.ts) and an actor's turn generate for the repeats of one call. */
const GENERATED_KEY = /^skein-auto-[0-9a-f]{32}$/;
/** Returns such a key for a hexadecimal digest. Its receipt expires soon, and displaces no other. */
export const generatedKey = (digest: string): string => `skein-auto-${digest.slice(0, 32)}`;
const HASH_LENGTH = 16;
const shortHash = (value: Json): string =>
  hash('sha256', canonicalJson(value)).slice(0, HASH_LENGTH);

/** Hashes a message's idempotency key and its content. That includes the caller's identity, so that no other caller gets the reply. */
export const keyedMessage = (
  key: string,
  type: string,
  payload: Json,
  identity?: Json,
): KeyedMessage => ({
  key,
  receipt: [
    shortHash(key),
    shortHash(identity === undefined ? [type, payload] : [type, payload, identity]),
  ],
});

/**
 * Returns the first reply to a repeated message, or undefined for a new one. Fails with
 * IDEMPOTENCY_KEY_REUSED or REPLY_NOT_STORED.
 */
export function replyToRepeat(
  { key, receipt: [id, content] }: KeyedMessage,
  state: ReceiptsInState,
  ctx: VirtualContext,
): Result<Json> | undefined {
  const first = ctx.receipts?.get(id) ?? state.receipts?.find(([each]) => each === id)?.slice(1);
  if (!first) return undefined;
  const [firstContent, reply] = first as unknown as Outcome;
  if (firstContent !== content) return keyReused(key);
  // A turn that waits for a paused actor repeats its earlier calls for longer than such a receipt lasts.
  if (GENERATED_KEY.test(key)) ctx.receipts?.add({ id, value: first as Json, isTransient: true });
  return reply === undefined ? failure('REPLY_NOT_STORED', { key }) : success(reply);
}

/** Stores a message's receipt. A reply that is too large is left out, so the key is still remembered. */
export function addReceipt(
  { key, receipt: [id, content] }: KeyedMessage,
  reply: Json,
  ctx: VirtualContext,
): void {
  const fits = Buffer.byteLength(JSON.stringify(reply)) <= LIMITS.actorReplyBytes;
  const value = fits ? [content, reply] : [content];
  ctx.receipts?.add({ id, value, isTransient: GENERATED_KEY.test(key) });
}

/** Moves the receipts that an earlier release stored in the state to rows of their own. */
export function moveReceipts(state: ReceiptsInState, ctx: VirtualContext): void {
  if (!state.receipts) return;
  for (const [id, ...value] of state.receipts.toReversed())
    ctx.receipts?.add({ id, value: value as Json, isTransient: false });
  delete state.receipts;
}

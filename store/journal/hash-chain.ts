/**
 * The hash chain reveals changed, missing and reordered events. Each hash covers the previous hash
 * and the event's stored text, `hash(n) = sha256(hash(n - 1) + text(n))`, starting from 64
 * zeros.
 *
 * The chain has no key, so it detects only accidental changes. Anyone who can write the file can
 * compute a new chain.
 */
import { hash } from 'node:crypto';

/** The head of a hash chain: its length and its last hash. */
export interface ChainHead {
  /** The number of events, which is also the sequence of the last one. */
  readonly count: number;
  /** The hash of the last event, as 64 hex characters. */
  readonly hash: string;
}

/** The head of an empty chain. */
export const GENESIS: ChainHead = { count: 0, hash: '0'.repeat(64) };

/** Returns the hash of an event. The previous hash is hashed as hex text. */
export const linkHash = (previousHash: string, eventText: string): string =>
  hash('sha256', previousHash + eventText, 'hex');

/**
 * Like `linkHash`, but also returns the text as a slice of the flattened input. The original is a
 * rope of concatenated strings, and copying it again for storage would add 5% to an append.
 */
export function link(previousHash: string, eventText: string): { hash: string; text: string } {
  const linked = previousHash + eventText;
  return { hash: hash('sha256', linked, 'hex'), text: linked.slice(previousHash.length) };
}

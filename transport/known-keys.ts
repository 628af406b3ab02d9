/**
 * Whose key is whose: the ID has to follow from the key, and the list of members has to hold it.
 */
import type { Clock, NodeId } from '../contracts/index.ts';
import { MemberKeys } from './member-keys.ts';
import { keyText, type NodeKey, nodeIdOf } from './node-key.ts';

/** Tells whose signatures count. */
export interface KeyBook {
  /** Judges before the signature is looked at. */
  readonly accepts: (node: NodeId, publicKey: Uint8Array) => boolean;
}

/** Judges an end of a session again, once a second: who is taken off the list is a stranger from then on. */
export class Listed {
  readonly #book: KeyBook;
  readonly #clock: Clock;
  #judgedMs: number;

  /** It was judged just now. */
  constructor(book: KeyBook, clock: Clock) {
    this.#book = book;
    this.#clock = clock;
    this.#judgedMs = clock.monotonicMs();
  }

  isStill(node: NodeId, publicKey: Uint8Array | undefined): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (!publicKey || nowMs - this.#judgedMs < JUDGE_MS) return true;
    const isListed = this.#book.accepts(node, publicKey);
    // Who is not is judged at each packet, until the session has ended.
    if (isListed) this.#judgedMs = nowMs;
    return isListed;
  }
}
const JUDGE_MS = 1_000;

/** Who a thread is on the bus, and whom it believes. */
export interface Identity {
  readonly key: NodeKey;
  readonly book: KeyBook;
}

/** Those of the list in a file, which is read again when it changes. */
export const knownKeysOf = (memberKeysFile: string): KnownKeys =>
  new KnownKeys(new MemberKeys(memberKeysFile));

/** Takes the keys that stand on the list of members. */
export class KnownKeys implements KeyBook {
  readonly #members: Pick<MemberKeys, 'has'>;

  constructor(members: Pick<MemberKeys, 'has'>) {
    this.#members = members;
  }

  accepts(node: NodeId, publicKey: Uint8Array): boolean {
    return nodeIdOf(publicKey) === node && this.#members.has(keyText(publicKey));
  }
}

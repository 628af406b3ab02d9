/**
 * Key authorisation. A key is accepted if the node ID is derived from it and it is on the member
 * list.
 */
import type { Clock, NodeId } from '../contracts/index.ts';
import { MemberKeys } from './member-keys.ts';
import { keyText, type NodeKey, nodeIdOf } from './node-key.ts';

/** Decides which nodes' signatures are trusted. */
export interface KeyBook {
  /** Called before the signature is verified. */
  readonly accepts: (node: NodeId, publicKey: Uint8Array) => boolean;
}

/**
 * Rechecks a session's remote key once a second, so that removal from the member list ends the
 * session.
 */
export class Listed {
  readonly #book: KeyBook;
  readonly #clock: Clock;
  #judgedMs: number;

  /** The caller has just checked the key, so the first recheck is due in a second. */
  constructor(book: KeyBook, clock: Clock) {
    this.#book = book;
    this.#clock = clock;
    this.#judgedMs = clock.monotonicMs();
  }

  isStill(node: NodeId, publicKey: Uint8Array | undefined): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (!publicKey || nowMs - this.#judgedMs < JUDGE_MS) return true;
    const isListed = this.#book.accepts(node, publicKey);
    // A rejection is not cached: it repeats for every packet until the session ends.
    if (isListed) this.#judgedMs = nowMs;
    return isListed;
  }
}
const JUDGE_MS = 1_000;

/** A thread's own key and the keys that it trusts. */
export interface Identity {
  readonly key: NodeKey;
  readonly book: KeyBook;
}

/** Trusts the keys in a member list file, which is reloaded when it changes. */
export const knownKeysOf = (memberKeysFile: string): KnownKeys =>
  new KnownKeys(new MemberKeys(memberKeysFile));

/** Accepts the keys on the member list. */
export class KnownKeys implements KeyBook {
  readonly #members: Pick<MemberKeys, 'has'>;

  constructor(members: Pick<MemberKeys, 'has'>) {
    this.#members = members;
  }

  accepts(node: NodeId, publicKey: Uint8Array): boolean {
    return nodeIdOf(publicKey) === node && this.#members.has(keyText(publicKey));
  }
}

/**
 * Key authorisation. A key is accepted if the node ID is derived from it and it is on the member
 * list.
 */
import type { Clock, NodeId } from '../../contracts/index.ts';
import { MemberKeys } from './member-keys.ts';
import { keyText, type NodeKey, nodeIdOf } from './node-key.ts';

/** Decides which nodes' signatures are trusted. */
export interface TrustStore {
  /** Called before the signature is verified. */
  readonly accepts: (node: NodeId, publicKey: Uint8Array) => boolean;
}

/**
 * Rechecks a session's remote key once a second, so that removal from the member list ends the
 * session.
 */
export class KeyRecheck {
  readonly #trust: TrustStore;
  readonly #clock: Clock;
  #checkedMs: number;

  /** The caller has just checked the key, so the first recheck is due in a second. */
  constructor(book: TrustStore, clock: Clock) {
    this.#trust = book;
    this.#clock = clock;
    this.#checkedMs = clock.monotonicMs();
  }

  isStillTrusted(node: NodeId, publicKey: Uint8Array | undefined): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (!publicKey || nowMs - this.#checkedMs < RECHECK_MS) return true;
    const isListed = this.#trust.accepts(node, publicKey);
    // A rejection is not cached: it repeats for every packet until the session ends.
    if (isListed) this.#checkedMs = nowMs;
    return isListed;
  }
}
const RECHECK_MS = 1_000;

/** A thread's own key and the keys that it trusts. */
export interface Identity {
  readonly key: NodeKey;
  readonly book: TrustStore;
}

/** Trusts the keys in a member list file, which is reloaded when it changes. */
export const knownKeysOf = (memberKeysFile: string): KnownKeys =>
  new KnownKeys(new MemberKeys(memberKeysFile));

/** Accepts the keys on the member list. */
export class KnownKeys implements TrustStore {
  readonly #members: Pick<MemberKeys, 'has'>;

  constructor(members: Pick<MemberKeys, 'has'>) {
    this.#members = members;
  }

  accepts(node: NodeId, publicKey: Uint8Array): boolean {
    return nodeIdOf(publicKey) === node && this.#members.has(keyText(publicKey));
  }
}

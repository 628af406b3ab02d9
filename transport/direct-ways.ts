/** The interfaces between sessions and direct links. */
import type { Peer } from './hello.ts';

/**
 * A path for one session's packets that bypasses the bus. It is faster, and may close at any time.
 */
export interface DirectPath {
  readonly kind: 'unix' | 'tls';
  readonly send: (packet: Uint8Array) => void;
  readonly close: () => void;
}

/**
 * Negotiates direct paths through offers carried in hellos. Sessions treat the offers as opaque.
 */
export interface DirectWays {
  readonly offer: (session: SessionFacts) => unknown;
  /**
   * Called when the handshake completes, so a direct path can be dialled. Only the two sides know
   * `key`.
   */
  readonly opened: (session: SessionFacts, peerOffer: unknown, key: Uint8Array) => void;
  readonly ended: (session: SessionFacts) => void;
  readonly close: () => Promise<void>;
}

export interface SessionFacts {
  readonly id: number;
  readonly remoteId: number;
  readonly peer: Peer;
}

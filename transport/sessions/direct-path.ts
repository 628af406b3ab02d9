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
export interface DirectPathProvider {
  readonly offer: (session: SessionInfo) => unknown;
  /**
   * Called when the handshake completes, so a direct path can be dialled. Only the two sides know
   * `key`.
   */
  readonly opened: (session: SessionInfo, peerOffer: unknown, key: Uint8Array) => void;
  readonly ended: (session: SessionInfo) => void;
  readonly close: () => Promise<void>;
}

export interface SessionInfo {
  readonly id: number;
  readonly remoteId: number;
  readonly peer: Peer;
}

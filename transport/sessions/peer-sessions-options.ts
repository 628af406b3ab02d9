/** The options and status types of `PeerSessions`. */
import type { Clock, FramePort, PacketBus, Random, Timers } from '../../contracts/index.ts';
import type { Identity } from '../identity/known-keys.ts';
import type { Peer } from './hello.ts';
import type { RefusedPackets } from './refused-packets.ts';
import type { WireRange } from './wire-versions.ts';

/** The current path to a thread of another node. */
export interface PeerStatus extends Peer {
  readonly path: 'nats' | 'unix' | 'tls' | 'opening';
  /** Bytes that are queued, or sent but not acknowledged. */
  readonly backlogBytes: number;
}

export interface PeerSessionsOptions {
  readonly self: Peer;
  readonly identity: Identity;
  /**
   * This thread's incarnation, which increases with each restart. Hellos from earlier ones are
   * rejected.
   */
  readonly epoch: number;
  readonly cluster: string;
  readonly bus: PacketBus;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** Called when another node opens or reopens a session. */
  readonly onPeer: (peer: Peer, port: FramePort) => void;
  readonly refused: RefusedPackets;
  /** Defaults to the wire versions of this build. */
  readonly wire?: WireRange;
}

/** The close reason of a session that the remote side closed or no longer knows. */
export const CLOSED_BY_REMOTE = 'the remote side closed the session';

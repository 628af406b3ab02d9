/**
 * Connects an actor system to a bus, so that actors on other nodes can be reached like those on
 * other threads.
 */
import type { PacketBus, WhileAway } from '../contracts/index.ts';
import { type Identity, PeerSessions, RefusedPackets } from '../transport/index.ts';
import type { ActorSystem } from './actor-system.ts';

export interface JoinOptions {
  /**
   * Only systems with the same cluster name communicate. It may contain letters, digits, `-` and
   * `_`.
   */
  readonly cluster: string;
  readonly bus: PacketBus;
  readonly identity: Identity;
  /** Default: the system's epoch. */
  readonly epoch?: number;
  /** Default `park`. */
  readonly whileAway?: WhileAway;
  /**
   * Subtrees that other nodes may not send to, such as `root/kv` or `root/run-*`. Default: none.
   */
  readonly privatePaths?: readonly string[];
}

/**
 * Connects an actor system to the other nodes on a bus. Close the returned sessions before closing
 * the bus.
 */
export function joinBus(system: ActorSystem, options: JoinOptions): PeerSessions {
  const { node, thread, clock, timers, random, log } = system;
  const { nodes } = system.remote;
  const refused = new RefusedPackets({ timers, log });
  const sessions = new PeerSessions({
    epoch: system.epoch,
    ...options,
    self: { node, thread },
    clock,
    timers,
    random,
    onPeer: (peer, port) => void nodes.accept(peer, port),
    refused,
  });
  nodes.use((peer) => sessions.open(peer), {
    refuse: (peer) => refused.count('malformed', `${peer.node}/${peer.thread}`),
    whileAway: options.whileAway ?? 'park',
    privatePaths: options.privatePaths ?? [],
  });
  return sessions;
}

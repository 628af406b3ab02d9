/**
 * Connects one thread to a cluster, with its own NATS connection, its sessions and, where possible,
 * direct links.
 */
import {
  EPOCHS_PER_INCARNATION,
  MAIN_THREAD,
  type NodeId,
  type Result,
  type Streams,
  success,
  type WhileAway,
} from '../contracts/index.ts';
import { type ActorSystem, joinBus } from '../kernel/index.ts';
import {
  connectNats,
  DatagramRequests,
  DirectLinks,
  FAULT_CHANNEL,
  knownKeysOf,
  type Mismatches,
  type NatsAccess,
  nodeKeyOf,
  type PeerStatus,
  type RefusalCounts,
  RefusedPackets,
  type RequestServer,
  subjectOf,
} from '../transport/index.ts';

/** The cluster that a thread joins, and its credentials. */
export interface ClusterOptions {
  /** The cluster name: letters, digits, `-` and `_`. Only nodes with the same name communicate. */
  readonly name: string;
  readonly natsUrl: string;
  /** A NATS `.creds` file, or a file with an nkey seed. */
  readonly natsCredsFile?: string;
  /** The certificate authorities that are trusted for the NATS server. */
  readonly natsCaFile?: string;
  /** The node's secret key seed. */
  readonly keySeed: Uint8Array;
  /** The node's incarnation, which increases with each start. */
  readonly life: number;
  /** The path of the member list. */
  readonly memberKeysFile: string;
  /** Whether to use direct links. If false, all messages go through NATS. Defaults to true. */
  readonly isDirect?: boolean;
  /**
   * The local address that accepts direct links from other machines. Without it, only nodes on this
   * machine connect directly.
   */
  readonly directHost?: string;
  /** What happens to messages while NATS is unavailable. Defaults to `park`, which queues them. */
  readonly whileAway?: WhileAway;
  /** The paths of actors that reject messages from other nodes. */
  readonly privatePaths?: readonly string[];
}

/** Extracts the NATS address and credentials from the cluster options. */
export const natsAccessOf = (
  cluster: Pick<ClusterOptions, 'natsUrl' | 'natsCredsFile' | 'natsCaFile' | 'keySeed'>,
): NatsAccess => ({
  url: cluster.natsUrl,
  keySeed: cluster.keySeed,
  credsFile: cluster.natsCredsFile,
  caFile: cluster.natsCaFile,
});

/** A thread's connection to the cluster. */
export interface Joined {
  readonly peers: () => readonly PeerStatus[];
  readonly isConnected: () => boolean;
  /** Whether NATS is reachable but rejects this node's credentials. */
  readonly isRefused: () => boolean;
  readonly refused: () => RefusalCounts;
  readonly mismatches: () => Mismatches;
  /** Opens the channel for the requests of chaos experiments. A simulated node has none. */
  readonly openFaultChannel?: (server: RequestServer) => DatagramRequests;
  readonly close: () => Promise<void>;
}

/**
 * Connects a thread's actor system to a cluster. Fails with NATS_FAILED, NATS_CREDENTIALS_UNUSABLE
 * or PORT_UNAVAILABLE.
 */
export async function joinCluster(
  system: ActorSystem,
  options: ClusterOptions,
  { streams, isPatient = false }: { readonly streams: Streams; readonly isPatient?: boolean },
): Promise<Result<Joined>> {
  const { name: cluster, isDirect = true, directHost, whileAway } = options;
  const { node, thread, timers, random, log } = system;
  const bus = await connectNats({
    ...natsAccessOf(options),
    name: `${node}/${thread}`,
    log,
    isPatient,
    isSecond: thread !== MAIN_THREAD,
  });
  if (!bus.ok) return bus;
  const epoch = options.life * EPOCHS_PER_INCARNATION + (system.epoch % EPOCHS_PER_INCARNATION);
  const identity = { key: nodeKeyOf(options.keySeed), book: knownKeysOf(options.memberKeysFile) };
  const policy = {
    whileAway,
    ...(options.privatePaths ? { privatePaths: options.privatePaths } : {}),
  };
  const sessions = joinBus(system, { cluster, bus: bus.value, identity, epoch, ...policy });
  const host = directHost === undefined ? {} : { host: directHost };
  const direct = isDirect
    ? await DirectLinks.start({ sessions, streams, timers, random, log, ...host })
    : success(undefined);
  const close = async (): Promise<void> => {
    await sessions.close();
    await bus.value.close();
  };
  if (!direct.ok) {
    await close();
    return direct;
  }
  const openFaultChannel = (server: RequestServer): DatagramRequests =>
    new DatagramRequests(
      {
        self: { node, thread: FAULT_CHANNEL },
        subjectOf: (to) => subjectOf(cluster, { node: to as NodeId, thread: FAULT_CHANNEL }),
        identity,
        epoch,
        bus: bus.value,
        clock: system.clock,
        timers,
        random: random.fork(FAULT_CHANNEL),
        refused: new RefusedPackets({ timers, log, what: 'packets on the fault channel' }),
      },
      server,
    );
  return success({
    openFaultChannel,
    peers: () => sessions.status(),
    isConnected: bus.value.isConnected,
    isRefused: bus.value.isRefused,
    refused: () => sessions.refused(),
    mismatches: () => sessions.mismatches(),
    close,
  });
}

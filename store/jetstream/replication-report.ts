/** Reports how many copies of a cluster's streams exist, and what a power loss could cost. */
import type { JetStreamManager, PeerInfo, StreamInfo } from '@nats-io/jetstream';
import { jetstreamManager } from '@nats-io/jetstream';
import {
  BUCKETS,
  LIMITS,
  LOG_STREAMS,
  NATS_VERSIONS,
  PACKAGES_BUCKET,
} from '../../contracts/index.ts';
import { isNatsOlder, type Nats, SYNCING_SERVER } from '../../transport/index.ts';
import { watchingElections } from './elections.ts';
import { retryingDuringReloads } from './reloads.ts';
import { findStream } from './streams.ts';
import { describeUnsafeServers } from './unsafe-servers.ts';

/** The copies of one JetStream stream. */
export interface StreamCopies {
  readonly stream: string;
  /** The number of replicas in the stream's configuration. Null if the stream does not answer. */
  readonly configured: number | null;
  /** The number of copies that are in sync, including the leader's. 0 without a leader. */
  readonly current: number;
  /** The names of the servers whose copy is catching up. */
  readonly lagging: readonly string[];
  /** The names of the servers that the stream's leader does not hear from. */
  readonly offline: readonly string[];
  /** The stream's size, and its limit or -1. Absent if the stream does not answer. */
  readonly usage?: { readonly bytes: number; readonly maxBytes: number };
}

/** The copies of a cluster's data in JetStream. */
export interface Replication {
  /** The version of the nats-server that answered. */
  readonly serverVersion: string;
  /** The lowest number of replicas that any stream is configured with. Null if none answers. */
  readonly configured: number | null;
  /** The lowest number of in-sync copies of any stream. */
  readonly current: number;
  /** One sentence for each fault that costs a copy. Empty if all copies are in sync. */
  readonly warnings: readonly string[];
  /** What a power loss could cost, in words. */
  readonly powerLoss: string;
  /** Set if streams are replicated on servers that are too old for it. It names them. */
  readonly unsafe?: string;
  readonly streams: readonly StreamCopies[];
}

/** A leader sends a heartbeat every second. The server itself takes minutes to report a crash. */
const SILENT_NS = 5e9;
/** Under load, a healthy follower is always a few writes behind its leader. */
const LAG_TOLERATED = 64;

/** Returns the names of the streams that hold a cluster's data. */
export const streamNamesOf = (cluster: string): readonly string[] => [
  ...[...Object.values(BUCKETS), PACKAGES_BUCKET]
    .filter((name) => name !== BUCKETS.probe)
    .map((name) => `KV_SKEIN_${cluster}_${name}`),
  ...Object.values(LOG_STREAMS).map((name) => `SKEIN_${cluster}_${name}`),
];

/** Returns a JetStream manager with the timeout of shared state. It sends no request. */
export const managerOf = ({ connection }: Nats): Promise<JetStreamManager> =>
  jetstreamManager(watchingElections(retryingDuringReloads(connection)), {
    timeout: LIMITS.stateTimeoutMs,
    checkAPI: false,
  });

/** Asks every stream of a cluster for its copies. Returns null if the cluster has no stream yet. */
export async function readReplication(nats: Nats, cluster: string): Promise<Replication | null> {
  const jsm = await managerOf(nats);
  const asked = streamNamesOf(cluster).map((stream) =>
    findStream(jsm, stream).then(
      (info): StreamCopies[] => (info ? [{ ...copiesOf(info), usage: usageOf(info) }] : []),
      (): StreamCopies[] => [{ stream, configured: null, current: 0, lagging: [], offline: [] }],
    ),
  );
  const streams = (await Promise.all(asked)).flat();
  if (streams.length === 0) return null;
  const replication = replicationOf(streams, nats.connection.info?.version ?? 'unknown');
  if (nats.connection.info?.server_name === SYNCING_SERVER)
    return { ...replication, powerLoss: 'every write is synced to disk before it is acknowledged' };
  const isReplicated = streams.some(({ configured }) => configured !== 1);
  const unsafe = isReplicated ? await describeUnsafeServers(nats) : undefined;
  return unsafe === undefined ? replication : { ...replication, unsafe };
}

const usageOf = ({ state, config }: StreamInfo) => ({
  bytes: state.bytes,
  maxBytes: config.max_bytes,
});

/** Counts the copies of a stream as its leader reports them. */
export function copiesOf({
  config,
  cluster,
}: Pick<StreamInfo, 'config' | 'cluster'>): StreamCopies {
  const { name: stream, num_replicas: configured } = config;
  // A single server keeps one copy, whatever the configuration says.
  if (!cluster?.name) return { stream, configured: 1, current: 1, lagging: [], offline: [] };
  if (!cluster.leader) return { stream, configured, current: 0, lagging: [], offline: [] };
  const followers = Map.groupBy(cluster.replicas ?? [], stateOf);
  const names = (state: FollowerState): readonly string[] =>
    (followers.get(state) ?? []).map(({ name }) => name);
  const current = 1 + names('current').length;
  return { stream, configured, current, lagging: names('lagging'), offline: names('offline') };
}

type FollowerState = 'current' | 'lagging' | 'offline';

/** `active` is the time since the follower's last message, or 0 if the leader has had none. */
function stateOf({ offline, active, current, lag = 0 }: PeerInfo): FollowerState {
  if (offline || active === 0 || active > SILENT_NS) return 'offline';
  return current || (lag > 0 && lag <= LAG_TOLERATED) ? 'current' : 'lagging';
}

/** Summarises streams by the worst of them. */
export function replicationOf(
  streams: readonly StreamCopies[],
  serverVersion: string,
): Replication {
  const answers = streams.flatMap(({ configured }) => configured ?? []);
  const configured = answers.length > 0 ? Math.min(...answers) : null;
  const current = Math.min(...streams.map((each) => each.current));
  const warnings = warningsOf(streams);
  const powerLoss = powerLossOf(serverVersion, current);
  return { serverVersion, configured, current, warnings, powerLoss, streams };
}

function warningsOf(streams: readonly StreamCopies[]): readonly string[] {
  const most = Math.max(...streams.map(({ configured }) => configured ?? 0));
  const faults = streams.flatMap(({ stream, configured, current, lagging, offline }) =>
    [
      ...(current === 0 ? ['no leader answers'] : []),
      ...(configured !== null && configured < most
        ? [`fewer than ${most} replicas are configured`]
        : []),
      ...offline.map((server) => `the replica on ${server} is offline`),
      ...lagging.map((server) => `the replica on ${server} lags`),
    ].map((fault) => ({ fault, stream })),
  );
  return Array.from(
    Map.groupBy(faults, ({ fault }) => fault),
    ([fault, found]) => {
      const names = found.map(({ stream }) => stream);
      return `${fault} for ${names.length > 2 ? `${names.length} streams` : names.join(' and ')}`;
    },
  );
}

/**
 * JetStream acknowledges a write before it syncs it to disk. Only the system account can read a
 * server's `sync_interval`, so the version is all that a node can go by.
 */
function powerLossOf(version: string, copies: number): string {
  const event =
    copies > 1 ? 'a power loss on several NATS servers at once' : 'a power loss on one NATS server';
  const remedy = isNatsOlder(version, NATS_VERSIONS.syncInterval)
    ? `; nats-server ${version} cannot sync more often, but 2.10 has sync_interval`
    : `, unless sync_interval is set; nats-server ${version} does not show that setting to clients`;
  return `${event} can lose up to 2 minutes of acknowledged writes${remedy}`;
}

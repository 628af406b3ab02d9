/** Opens what a node needs before it can join a cluster: a NATS server and the member list. */

import { createHmac } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type {
  MemberReport,
  MembershipReport,
  PeerHealthReport,
  ReadJoinGuard,
  StorageSizes,
} from '../../cluster/index.ts';
import {
  ensureClusterJson,
  FollowedKeys,
  followReport,
  Incarnation,
  openClusterLogs,
  openClusterState,
  readKeyRing,
  type SharedBucket,
  useMasterKey,
} from '../../cluster/index.ts';
import {
  type ClusterLogs,
  failure,
  type Journal,
  type Log,
  type NodeId,
  OLDEST_WRITABLE_FORMAT,
  PACKAGES_BUCKET,
  type Result,
  type SharedState,
  success,
} from '../../contracts/index.ts';
import { realPorts, realStreams } from '../../host/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { sumCounts } from '../../runs/index.ts';
import type { BlobStore, LossMonitor } from '../../store/index.ts';
import {
  blobStoreObjects,
  DEFAULT_REPLICAS,
  type Objects,
  openJetStreamObjects,
  ReplicaMonitor,
  type Replication,
} from '../../store/index.ts';
import {
  type ClusterOptions,
  type Joined,
  joinCluster,
  natsAccessOf,
  PRIVATE_PATHS,
  type ThreadGroup,
} from '../../supervisor/index.ts';
import {
  dialNats,
  KnownKeys,
  keyText,
  MemberKeys,
  type Mismatches,
  nodeKeyOf,
  type PeerStatus,
  type RefusalCounts,
  RefusedPackets,
  type SlowConsumerCount,
  type TrustStore,
  withoutPassword,
} from '../../transport/index.ts';
import {
  commitClusterFormat,
  type NodeSecret,
  writeMarker,
  writeNodeKey,
} from '../data-directory/index.ts';
import type { ClusterMembership, NodeOptions } from '../node-options.ts';
import { tokenKeyFrom } from '../services/gateway-support.ts';
import { checkStorageSizes } from './check-storage-sizes.ts';
import { joinOrCreateCluster, memberEntryOf } from './join-cluster.ts';
import type { DelegationStatus } from './node-delegation.ts';
import { labelProblem } from './node-labels.ts';
import type { NodeMembers } from './node-members.ts';
import { StorageGuard } from './storage-guard.ts';

export interface PackagesState {
  readonly state: SharedState;
  readonly objects: Objects;
}

/** A node's access to its cluster. */
export interface Cluster {
  readonly options: ClusterOptions;
  /** Differs between any two clusters, whatever their names. */
  readonly id?: string;
  /** Maps members to their public keys. */
  readonly book: TrustStore;
  /**
   * Returns a member's operator, as this directory's list names it, or undefined for a non-member.
   */
  readonly operatorOf: (node: NodeId) => string | undefined;
  /** Returns a member's name in this directory's list. Names need not be unique. */
  readonly nameOf?: (node: NodeId) => string | undefined;
  /** Lists the members, whether or not they are running. */
  readonly nodes?: () => readonly NodeId[];
  /**
   * Connects the main thread. Fails with NATS_FAILED, NATS_CREDENTIALS_UNUSABLE or
   * PORT_UNAVAILABLE.
   */
  readonly join: (system: ActorSystem) => Promise<Result<Joined>>;
  /** Opens a bucket of shared state. Fails with NATS_FAILED or NATS_CREDENTIALS_UNUSABLE. */
  readonly openState: (bucket: SharedBucket, log: Log) => Promise<Result<SharedState>>;
  /** Opens the cluster's replicated logs. Fails like `openState`. Without it, runs stay on their node. */
  readonly openLogs?: (log: Log) => Promise<Result<ClusterLogs>>;
  /** Opens the store of published skill packages. Fails like `openState`. */
  readonly openPackages: (log: Log, store?: BlobStore) => Promise<Result<PackagesState>>;
  /** Notices when NATS has lost data. */
  readonly lossMonitor?: LossMonitor;
  /** Counts the entries of the shared state that were not written by a member. */
  readonly refused: () => RefusalCounts;
  /** Counts the slow consumers of the embedded NATS server, if the node runs one. */
  readonly slowConsumers?: (() => SlowConsumerCount) | undefined;
  /** Starts to adjust and report the replicas of the cluster's streams. */
  readonly monitorReplicas?: () => ReplicaMonitor;
  /** The key that signs actor tokens in a cluster without `tokenKeys`. It is the same on all members. */
  readonly tokenKey?: Uint8Array;
  /** Returns the key that signs actor tokens, followed by any other that a rotation in progress still accepts. */
  readonly tokenKeys?: () => readonly Uint8Array[];
  /** Returns what the last check of the node's membership has found. */
  readonly membership?: () => MembershipReport;
  /** Returns whether another process has started with this node's key. */
  readonly isSuperseded?: () => boolean;
  /** Keeps older releases out of the cluster from now on. Fails with CLUSTER_NOT_UPGRADED, or as NATS does. */
  readonly commitFormat?: (isBehind?: boolean) => Promise<Result<void>>;
  /** Creates an invitation. */
  readonly invite: (name: string) => Result<string>;
  readonly close: () => Promise<void>;
}

/** The connection from one thread of this node to a thread of another node. */
export interface PeerLink extends PeerStatus {
  readonly from: string;
}

export interface ClusterStatus {
  readonly name: string;
  readonly nats: string;
  /** Null when the node authenticates to NATS with its own key. */
  readonly natsCredsFile: string | null;
  readonly natsCaFile: string | null;
  /**
   * Connections that NATS closed because they read too slowly. Null when the server is external.
   */
  readonly slowConsumers: SlowConsumerCount | null;
  /** The node's public key, in the format of member lists. */
  readonly key: string;
  readonly isConnected: boolean;
  /** The copies of the cluster's data in JetStream. Null while NATS is unreachable. */
  readonly replication: Replication | null;
  readonly peers: readonly PeerLink[];
  /** The members that are not dead and have not left, as this node sees them. */
  readonly members: readonly MemberReport[];
  /** The members that stopped without leaving, and have neither returned nor been removed. */
  readonly unreachable: readonly NodeId[];
  /** The members that stopped gracefully within the last minute, as in a restart. Earlier releases omit it. */
  readonly justLeft?: readonly NodeId[];
  /** The Lifeguard local health score, from 0 (healthy) to 8. Null while it is unknown. */
  readonly doubt: number | null;
  /** How reliably each other node answers this node's probes. */
  readonly health: readonly PeerHealthReport[];
  /** The packets that the node's threads have rejected, by reason. */
  readonly refused: RefusalCounts;
  /** Counts of the calls that this node has delegated and has executed for others. */
  readonly delegation: DelegationStatus | null;
  /** Nodes that share no wire protocol version with this one, each with the reason. */
  readonly mismatches: Mismatches;
}

/**
 * Fails with ARGUMENT_INVALID, CONFIG_INVALID, FILE_UNREADABLE, FILE_UNWRITABLE,
 * INVITATION_REFUSED, NOT_A_MEMBER, PROGRAM_MISSING, NATS_FAILED or NATS_CREDENTIALS_UNUSABLE.
 */
export async function openCluster(
  { cluster = {}, dataDir, virtual }: NodeOptions,
  { seed: keySeed, life }: NodeSecret,
  log: Log,
  readGuard: ReadJoinGuard,
  journal?: Journal,
): Promise<Result<Cluster>> {
  const { natsCredsFile, natsCaFile, directHost, whileAway, memberKeysFile } = cluster;
  const label = labelProblem(cluster.labels ?? {});
  if (label) return failure('ARGUMENT_INVALID', { argument: 'labels', ...label });
  const sizes = { storageMiB: cluster.storageMiB, streamStorageMiB: cluster.streamStorageMiB };
  const checked = checkStorageSizes(sizes);
  if (!checked.ok) return checked;
  const nats = {
    natsCredsFile: natsCredsFile && resolve(natsCredsFile),
    natsCaFile: natsCaFile && resolve(natsCaFile),
  };
  const facts = { keySeed, life, privatePaths: PRIVATE_PATHS, ...nats, directHost, whileAway };
  // Earlier releases accepted `virtual: { replicas: 3 }` with an embedded server. The default gives
  // three copies wherever they are possible.
  const isDefault = virtual?.replicas === DEFAULT_REPLICAS && cluster.natsUrl === undefined;
  const replicas = cluster.replicas ?? (isDefault ? undefined : virtual?.replicas);
  const reliesOnReplicas = virtual?.terms?.isStateForgetful === false;
  const openShared = (options: ClusterOptions): Promise<Result<Shared>> =>
    openAsNextIncarnation(options, dataDir, { replicas, sizes, reliesOnReplicas }, log);
  if (memberKeysFile !== undefined) {
    const { name = 'default', natsUrl = '' } = cluster;
    const unlocked = await useMasterKey(dirname(memberKeysFile), cluster);
    if (!unlocked.ok) return unlocked;
    const shared = await openShared({
      ...facts,
      name,
      natsUrl,
      memberKeysFile: resolve(memberKeysFile),
    });
    if (!shared.ok) return shared;
    return success({
      ...shared.value,
      invite: () => cannotInvite('a node in a group'),
    });
  }
  const isTemporary = dataDir === 'memory';
  const folder = isTemporary ? await mkdtemp(join(tmpdir(), 'skein-cluster-')) : resolve(dataDir);
  if (isTemporary) writeMarker(folder, { format: OLDEST_WRITABLE_FORMAT });
  const remove = async (): Promise<void> => {
    if (isTemporary) await rm(folder, { recursive: true, force: true });
  };
  const { name, natsUrl, nodeName, join: invitation, sharesDevice } = cluster;
  const joined = await joinOrCreateCluster({
    dataDir: folder,
    keySeed,
    nodes: [memberEntryOf(keySeed, nodeName)],
    nodeName,
    sharesDevice,
    ...nats,
    cluster: name,
    natsUrl,
    join: invitation,
    joinSecret: cluster.joinSecret,
    keepMembersMs: cluster.keepMembersMs,
    joinSecretFile: cluster.joinSecretFile,
    masterKey: cluster.masterKey,
    masterKeyFile: cluster.masterKeyFile,
    masterKeyCommand: cluster.masterKeyCommand,
    replicas,
    ...sizes,
    natsSync: cluster.natsSync,
    log,
    trustedKeys: cluster.trustedKeys,
    readGuard,
    journal,
  });
  if (!joined.ok) {
    await remove();
    return joined;
  }
  const { members, server, close } = joined.value;
  const { access } = joined.value;
  const shared = await openShared({
    ...facts,
    name: joined.value.cluster,
    natsUrl: access.url,
    memberKeysFile: members.file,
    natsCredsFile: access.credsFile,
    natsCaFile: access.caFile,
  });
  if (!shared.ok) {
    await close();
    await remove();
    return shared;
  }
  return success({
    ...shared.value,
    slowConsumers: server?.slowConsumers,
    invite: (guest) => members.invite(guest, withoutPassword(access.url)),
    close: async () => {
      await shared.value.close();
      await close();
      await remove();
    },
  });
}

type Shared = Omit<Cluster, 'slowConsumers' | 'invite'>;

interface StorageSettings extends Pick<ClusterMembership, 'replicas'> {
  readonly sizes: StorageSizes;
  readonly reliesOnReplicas: boolean;
}

/** The returned options have the node's final incarnation, which may exceed the one on its disk. */
async function openAsNextIncarnation(
  options: ClusterOptions,
  dataDir: string,
  storage: StorageSettings,
  log: Log,
): Promise<Result<Shared>> {
  const { name: cluster, keySeed } = options;
  const { timers } = realPorts;
  const incarnation = await Incarnation.begin({
    bucket: { access: natsAccessOf(options), cluster, replicas: storage.replicas, timers, log },
    keySeed,
    life: options.life,
    ports: realPorts,
  });
  const { life } = incarnation;
  const isStored = life === options.life || dataDir === 'memory';
  const stored = isStored ? success(undefined) : writeNodeKey(dataDir, { seed: keySeed, life });
  const shared = stored.ok ? openSharedParts({ ...options, life }, dataDir, storage, log) : stored;
  if (!shared.ok) {
    await incarnation.close();
    return shared;
  }
  return success({
    ...shared.value,
    membership: followReport(options.memberKeysFile),
    isSuperseded: () => incarnation.isSuperseded,
    close: async () => {
      await shared.value.lossMonitor?.close();
      await incarnation.close();
    },
  });
}

/** Builds the parts that depend only on the member list and the cluster secret next to it. */
function openSharedParts(
  options: ClusterOptions,
  dataDir: string,
  { replicas, sizes, reliesOnReplicas }: StorageSettings,
  log: Log,
): Result<Omit<Shared, 'close'>> {
  const { name, memberKeysFile } = options;
  const place = ensureClusterJson(dirname(memberKeysFile), name, realPorts.random);
  if (!place.ok) return place;
  const secret = Buffer.from(place.value.secret, 'base64url');
  const ring = readKeyRing(dirname(memberKeysFile), place.value.secret);
  if (!ring.ok) return ring;
  const dataKeys = new FollowedKeys(dirname(memberKeysFile), place.value.secret, realPorts.clock);
  const what = 'shared state entries not written by a member';
  const refused = new RefusedPackets({ timers: realPorts.timers, log, what });
  const shared = { cluster: options, secret, dataKeys, replicas, ports: realPorts, refused };
  const members = new MemberKeys(memberKeysFile);
  const id = createHmac('sha256', secret).update(`cluster id ${name}`).digest('hex');
  const guard = new StorageGuard({ cluster: options, clusterId: id, dataDir, replicas, log });
  const openState = async (bucket: SharedBucket, by: Log) =>
    guard.state(bucket, await openClusterState(shared, bucket, by));
  return success({
    options,
    id,
    lossMonitor: guard.monitor,
    commitFormat: (isBehind) =>
      commitClusterFormat(
        {
          dataDir: dirname(memberKeysFile),
          cluster: name,
          access: { ...natsAccessOf(options), keySeed: options.keySeed },
          replicas,
          log,
          journal: undefined,
          recovers: false,
        },
        isBehind,
      ),
    book: new KnownKeys(members),
    tokenKeys: () => dataKeys.list({ inUse: true }).map(tokenKeyFrom),
    operatorOf: (node) => members.operatorOf(node),
    nameOf: (node) => members.nameOf(node),
    nodes: () => members.nodes(),
    join: (system) => joinCluster(system, options, { streams: realStreams }),
    openState,
    openLogs: async (by) => guard.logs(await openClusterLogs(shared, sizes, by)),
    openPackages: async (by, store) => {
      const state = await openState('skills', by);
      if (!state.ok) return state;
      const { nats } = state.value;
      const objects = await openJetStreamObjects({
        nats,
        cluster: name,
        name: PACKAGES_BUCKET,
        replicas,
      });
      if (!objects.ok) {
        await state.value.close();
        return objects;
      }
      const kept = store
        ? blobStoreObjects(store, () => dataKeys.list(), objects.value)
        : objects.value;
      return success({ state: state.value, objects: kept });
    },
    refused: () => refused.totals(),
    monitorReplicas: () => {
      const access = {
        ...natsAccessOf(options),
        name: `${nodeKeyOf(options.keySeed).id}/replicas`,
      };
      const dial = () => dialNats({ ...access, log, isSecond: true });
      const { timers } = realPorts;
      return new ReplicaMonitor({ dial, cluster: name, replicas, reliesOnReplicas, timers, log });
    },
  });
}

/** The failure of a node that cannot create invitations. */
export const cannotInvite = (found: string): Result<never> =>
  failure('ARGUMENT_INVALID', {
    argument: 'invite',
    found,
    expected:
      'a single node that was started with `cluster`; for a group, run `skein invite` on its directory',
  });

export async function clusterStatusOf(
  { options, slowConsumers, refused }: Cluster,
  joined: Joined | undefined,
  group: ThreadGroup,
  members: NodeMembers | undefined,
): Promise<Omit<ClusterStatus, 'delegation' | 'replication' | 'unreachable'>> {
  const { name, natsUrl, natsCredsFile = null, natsCaFile = null, keySeed } = options;
  const [reports, gossip] = await Promise.all([
    group.reports().then((found) => [...found]),
    members?.report(),
  ]);
  const links = (from: string, peers: readonly PeerStatus[]): readonly PeerLink[] =>
    peers.map((peer) => ({ from, ...peer }));
  return {
    name,
    nats: withoutPassword(natsUrl),
    natsCredsFile,
    natsCaFile,
    slowConsumers: slowConsumers?.() ?? null,
    key: keyText(nodeKeyOf(keySeed).publicKey),
    isConnected: joined?.isConnected() ?? false,
    members: members?.list() ?? [],
    doubt: gossip?.healthScore ?? null,
    health: gossip?.peers ?? [],
    peers: [
      ...links('main', joined?.peers() ?? []),
      ...reports.flatMap(([thread, { peers }]) => links(thread, peers)),
    ],
    mismatches: { ...joined?.mismatches(), ...gossip?.mismatches },
    refused: sumCounts([
      refused(),
      joined?.refused() ?? {},
      gossip?.refused ?? {},
      ...reports.map(([, { refused }]) => refused),
    ]),
  };
}

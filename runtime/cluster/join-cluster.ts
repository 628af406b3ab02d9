/** Joins or creates a cluster for a single node or a group: its member list and its NATS server. */

import fs from 'node:fs';
import { join } from 'node:path';
import type { ReadJoinGuard } from '../../cluster/index.ts';
import {
  ALL_MEMBERS,
  CLUSTER_JSON,
  type ClusterJson,
  ClusterMembers,
  ensureClusterJson,
  type Invitation,
  listTrustedKeys,
  OWN_LIST,
  readClusterJson,
  readInvitation,
  startEmbeddedNats,
  ticketOf,
  writeClusterJson,
} from '../../cluster/index.ts';
import {
  failure,
  isSafeName,
  type Journal,
  type Log,
  type Result,
  success,
} from '../../contracts/index.ts';
import { migrateClusterState, nodeDirsIn } from '../../data-directory/index.ts';
import { realPorts } from '../../host/index.ts';
import { HaltFolder } from '../../sandbox/index.ts';
import {
  keyText,
  type MemberLine,
  type NatsAccess,
  type NatsServer,
  nodeKeyOf,
} from '../../transport/index.ts';
import { checkReplicas, tryReplicas } from './check-replicas.ts';
import { agreeOnSecret } from './trusted-secret.ts';

export interface JoinOptions {
  readonly readGuard: ReadJoinGuard;
  readonly dataDir: string;
  /**
   * The cluster name. Default: the invitation's, then the one stored in the directory, then
   * `default`.
   */
  readonly cluster?: string;
  /** An invitation from `invite`. It is redeemed once, and later starts may pass it again. */
  readonly join?: string;
  /** Default: the invitation's URL, then the stored one, then an embedded server. */
  readonly natsUrl?: string;
  readonly natsCredsFile?: string;
  readonly natsCaFile?: string;
  readonly replicas?: number;
  /** The size limit of the retained runs, which only the administrator of an embedded server may set. */
  readonly storageMiB?: number;
  /** Public keys of the only other nodes that are members. */
  readonly trustedKeys?: readonly string[] | undefined;
  /** Allows sending salted hashes of this machine and its network to the inviting node. */
  readonly sharesDevice?: boolean;
  /** The private key seed of the group or of the single node. */
  readonly keySeed: Uint8Array;
  /** The nodes that join together. */
  readonly nodes: readonly Pick<MemberLine, 'key' | 'name'>[];
  readonly log: Log;
  /** The open journal of a single node, which a migration of the cluster's state may change. */
  readonly journal?: Journal | undefined;
  /** Whether such a migration may quarantine a damaged journal of a group. */
  readonly recovers?: boolean | undefined;
  /** Returns the IDs of the processes that still need the embedded server if this one dies. */
  readonly dependents?: (() => readonly number[]) | undefined;
}

/** A data directory's membership in a cluster. */
export interface JoinedCluster {
  readonly cluster: string;
  readonly access: NatsAccess;
  /** The embedded server. Undefined when NATS is external. */
  readonly server: NatsServer | undefined;
  readonly members: ClusterMembers;
  readonly close: () => Promise<void>;
}

/** Returns a node's entry for the member list of its own group. */
export const memberEntryOf = (
  keySeed: Uint8Array,
  name?: string,
): Pick<MemberLine, 'key' | 'name'> => {
  const { publicKey, id } = nodeKeyOf(keySeed);
  return { key: keyText(publicKey), name: name ?? id };
};

/**
 * Fails with ARGUMENT_INVALID, CONFIG_INVALID, FILE_UNREADABLE, FILE_UNWRITABLE,
 * INVITATION_REFUSED, PROGRAM_MISSING, NATS_FAILED or NATS_CREDENTIALS_UNUSABLE.
 */
export async function joinOrCreateCluster(options: JoinOptions): Promise<Result<JoinedCluster>> {
  const { dataDir, keySeed, replicas, nodes, trustedKeys, log } = options;
  const trusting = trustedKeys && { dataDir, keySeed, trustedKeys, replicas, log };
  const invitation = options.join === undefined ? success(undefined) : readInvitation(options.join);
  if (!invitation.ok) return invitation;
  const stored = readStoredCluster(dataDir);
  if (!stored.ok) return stored;
  const named = chooseClusterName(options, invitation.value, stored.value);
  if (!named.ok) return named;
  const cluster = named.value;
  const natsUrl = options.natsUrl ?? invitation.value?.nats ?? stored.value?.nats;
  const checked = checkReplicas(replicas, natsUrl === undefined);
  if (!checked.ok) return checked;
  const createdFiles = [CLUSTER_JSON, ALL_MEMBERS, OWN_LIST].filter(
    (file) => !fs.existsSync(join(dataDir, file)),
  );
  const kept = ensureClusterJson(dataDir, cluster, realPorts.random);
  if (!kept.ok) return kept;
  const listed = trusting ? listTrustedKeys(trusting) : success(undefined);
  if (!listed.ok) return listed;
  const opened = ClusterMembers.open(
    {
      dataDir,
      cluster,
      keySeed,
      log,
      ports: realPorts,
      readGuard: options.readGuard,
      ...(replicas === undefined ? {} : { replicas }),
    },
    nodes,
  );
  if (!opened.ok) return opened;
  const members = opened.value;
  const settings = mergeSettings({ ...kept.value, cluster }, options, invitation.value);
  const server =
    settings.nats === undefined
      ? await startEmbeddedNats(
          dataDir,
          { cluster, keySeed, members: members.allowed() },
          log,
          options.storageMiB,
          options.dependents,
        )
      : success(undefined);
  if (!server.ok) return server;
  members.onChange((allowed) => {
    const admitted = server.value?.admit(allowed);
    if (admitted?.ok === false)
      log.error('failed to update the users of the NATS server', { error: admitted.error });
  });
  const close = async (): Promise<void> => {
    await members.close();
    await server.value?.close();
  };
  const access: NatsAccess = {
    url: settings.nats ?? server.value?.url ?? '',
    credsFile: settings.natsCreds,
    caFile: settings.natsCa,
  };
  const isKnown = settings.nats !== undefined && settings.nats === stored.value?.nats;
  const guest = { nodes: nodes.length, sharesDevice: options.sharesDevice ?? false };
  const entering = { dataDir, access, invitation: invitation.value, isKnown, guest };
  const applyReplicas = async (): Promise<Result<void>> =>
    replicas === undefined || server.value
      ? success(undefined)
      : tryReplicas({ ...access, keySeed }, cluster, replicas, log);
  // An invited node may have no access to JetStream until it has been admitted.
  let entered = invitation.value ? success(undefined) : await applyReplicas();
  if (entered.ok) entered = await enter(members, settings, entering);
  if (entered.ok && trusting) entered = await agreeOnSecret(trusting, access);
  if (!entered.ok) {
    await close();
    // Otherwise a later start without the invitation would create a new cluster with the same name.
    if (!stored.value)
      for (const file of createdFiles) fs.rmSync(join(dataDir, file), { force: true });
    return entered;
  }
  const held = invitation.value ? await applyReplicas() : success(undefined);
  if (!held.ok) {
    await close();
    return held;
  }
  const migrated = await migrateClusterState({
    dataDir,
    cluster,
    access: { ...access, keySeed },
    replicas,
    log,
    journal: options.journal,
    recovers: options.recovers ?? false,
  });
  if (!migrated.ok) {
    await close();
    return migrated;
  }
  return success({ cluster, access, server: server.value, members, close });
}

/**
 * Reads the stored cluster settings. Fails with FILE_UNREADABLE when one of the cluster's files is
 * missing, because the node would otherwise silently start without it.
 */
export function readStoredCluster(dataDir: string): Result<ClusterJson | undefined> {
  const settings = readClusterJson(dataDir);
  if (!settings.ok || !fs.existsSync(join(dataDir, ALL_MEMBERS))) return settings;
  const missing = [CLUSTER_JSON, OWN_LIST].find((name) => !fs.existsSync(join(dataDir, name)));
  if (missing === undefined) return settings;
  const lost = missing === OWN_LIST ? 'the list of admitted members' : 'the cluster secret';
  const reason = `the file, which holds ${lost}, is missing. Restore it from a backup, or delete ${ALL_MEMBERS}, ${OWN_LIST} and ${CLUSTER_JSON} to create a new cluster`;
  return failure('FILE_UNREADABLE', { file: join(dataDir, missing), reason });
}

/**
 * Merges the NATS settings. Options take precedence over the invitation, and that over stored
 * values.
 */
function mergeSettings(
  kept: ClusterJson,
  { natsUrl, natsCredsFile, natsCaFile }: JoinOptions,
  invitation: Invitation | undefined,
): ClusterJson {
  const { cluster, secret, invitation: used } = kept;
  const [nats, natsCreds, natsCa] = [
    natsUrl ?? invitation?.nats ?? kept.nats,
    natsCredsFile ?? kept.natsCreds,
    natsCaFile ?? kept.natsCa,
  ];
  return {
    cluster,
    secret,
    ...(used === undefined ? {} : { invitation: used }),
    ...(nats === undefined ? {} : { nats }),
    ...(natsCreds === undefined ? {} : { natsCreds }),
    ...(natsCa === undefined ? {} : { natsCa }),
  };
}

interface Enrollment {
  readonly dataDir: string;
  readonly access: NatsAccess;
  readonly invitation: Invitation | undefined;
  /** Whether the directory has used this server before. If so, the node waits for it to come up. */
  readonly isKnown: boolean;
  readonly guest: Parameters<ClusterMembers['join']>[2];
}

/** Stores the cluster settings only after the invitation has been accepted. */
async function enter(
  members: ClusterMembers,
  settings: ClusterJson,
  { dataDir, access, invitation, isKnown, guest }: Enrollment,
): Promise<Result<void>> {
  const ticket = invitation && ticketOf(invitation);
  if (!invitation || ticket === undefined || ticket === settings.invitation) {
    const kept = writeClusterJson(dataDir, settings);
    return kept.ok ? members.follow(access, isKnown) : kept;
  }
  const brought = activeClusterHalts(dataDir);
  if (brought.length > 0)
    return failure('INVITATION_REFUSED', {
      reason: `${dataDir} has active halt orders that would halt the whole cluster (${brought.join(', ')}). Release them first: skein halt --release all --data ${dataDir}`,
    });
  const joined = await members.join(invitation, access, guest);
  if (!joined.ok) return joined;
  const kept = writeClusterJson(dataDir, { ...settings, secret: joined.value, invitation: ticket });
  return kept.ok ? members.follow(access, false) : kept;
}

/** Returns the IDs of the active cluster-wide halt orders that this directory would bring along. */
const activeClusterHalts = (dataDir: string): readonly string[] => {
  const records = nodeDirsIn(dataDir).flatMap((each) => new HaltFolder(each).read().records);
  const standing = records.filter(({ order, release }) => !release && order?.reach === 'cluster');
  return [...new Set(standing.map(({ id }) => id))];
};

function chooseClusterName(
  options: JoinOptions,
  invitation: Invitation | undefined,
  stored: ClusterJson | undefined,
): Result<string> {
  const cluster = options.cluster ?? invitation?.cluster ?? stored?.cluster ?? 'default';
  const refuse = (found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument: 'cluster', found: found.slice(0, 100), expected });
  if (!isSafeName(cluster) || cluster.includes('.'))
    return refuse(cluster, 'a name of letters, digits, "-" and "_"');
  if (stored && stored.cluster !== cluster && options.join === undefined)
    return refuse(
      cluster,
      `${stored.cluster} or no name, because this directory belongs to that cluster, which holds its runs and actor state. Use another --data directory for another cluster`,
    );
  if (invitation && invitation.cluster !== cluster)
    return refuse(
      cluster,
      `${invitation.cluster} or no name, because the invitation is for that cluster`,
    );
  return success(cluster);
}

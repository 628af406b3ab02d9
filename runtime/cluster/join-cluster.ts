/** Joins or creates a cluster for a single node or a group: its member list and its NATS server. */

import fs from 'node:fs';
import { join } from 'node:path';
import type { ReadJoinGuard } from '../../cluster/index.ts';
import {
  ALL_MEMBERS,
  admissionKeyOf,
  CLUSTER_JSON,
  type ClusterJson,
  ClusterMembers,
  type EmbeddedNatsOptions,
  ensureClusterJson,
  hasJoinSecret,
  type Invitation,
  type JoinSecretSource,
  joinSecretFlagOf,
  listTrustedKeys,
  type MasterKeySource,
  MembershipCheck,
  OWN_LIST,
  readClusterJson,
  readClusterPlace,
  readCredentials,
  readInvitation,
  readJoinSecret,
  reserveStorage,
  rewrapKeys,
  startEmbeddedNats,
  ticketOf,
  useMasterKey,
  writeClusterJson,
} from '../../cluster/index.ts';
import {
  failure,
  isSafeName,
  type Journal,
  type Log,
  preview,
  type Result,
  resultOf,
  settingOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { HaltFolder } from '../../sandbox/index.ts';
import {
  checkServerUrls,
  keyText,
  type MemberLine,
  type NatsAccess,
  type NatsServer,
  nodeKeyOf,
  withoutUserInfo,
} from '../../transport/index.ts';
import {
  checkClusterFormat,
  isInterimFormat,
  isUpgrading,
  nodeDirsIn,
  pendingFormat,
  prepareClusterState,
} from '../data-directory/index.ts';
import { checkReplicas, tryReplicas } from './check-replicas.ts';
import { type Contact, foundCluster, presentJoinSecret } from './first-contact.ts';
import { agreeOnSecret } from './trusted-secret.ts';

export interface JoinOptions extends JoinSecretSource, MasterKeySource, EmbeddedNatsOptions {
  readonly readGuard: ReadJoinGuard;
  readonly dataDir: string;
  /**
   * The cluster name. Default: the invitation's, then the one stored in the directory, then
   * `default`.
   */
  readonly cluster?: string;
  /** The directory's name on the roster. Default: the host name. */
  readonly nodeName?: string | undefined;
  /** An invitation from `invite`. It is redeemed once, and later starts may pass it again. */
  readonly join?: string;
  /** Default: the invitation's URL, then the stored one, then an embedded server. */
  readonly natsUrl?: string;
  readonly natsCredsFile?: string;
  readonly natsCaFile?: string;
  readonly replicas?: number;
  /** Public keys of the only other nodes that are members. */
  readonly trustedKeys?: readonly string[] | undefined;
  readonly keepMembersMs?: number | undefined;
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
  /** The nodes of a group need it too, and may be unable to obtain it. */
  readonly masterKey: string | undefined;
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
 * Fails with ARGUMENT_INVALID, CLUSTER_NOT_UPGRADED, CONFIG_INVALID, FILE_UNREADABLE,
 * FILE_UNWRITABLE, INVITATION_REFUSED, NOT_A_MEMBER, PROGRAM_MISSING, NATS_FAILED or NATS_CREDENTIALS_UNUSABLE.
 */
export async function joinOrCreateCluster(options: JoinOptions): Promise<Result<JoinedCluster>> {
  const { dataDir } = options;
  const masterKey = await useMasterKey(dataDir, options);
  if (!masterKey.ok) return masterKey;
  if (masterKey.value !== undefined && options.trustedKeys)
    return failure('ARGUMENT_INVALID', {
      argument: 'master key',
      found: 'one together with trustedKeys, with which node.key alone unlocks the cluster secret',
      expected: 'a join secret or an invitation',
    });
  const plan = planJoin(options);
  if (!plan.ok) return plan;
  const format = pendingFormat(dataDir);
  if (
    masterKey.value !== undefined &&
    plan.value.stored &&
    format.ok &&
    isInterimFormat(format.value)
  )
    return failure('ARGUMENT_INVALID', {
      argument: 'master key',
      found:
        'one during an upgrade, after which the previous release could not open the directory again',
      expected: 'none until `skein upgrade finalize` has been run',
    });
  const wrapped = masterKey.value === undefined ? undefined : rewrapKeys(dataDir);
  if (wrapped?.ok === false) return wrapped;
  const createdFiles = [CLUSTER_JSON, ALL_MEMBERS, OWN_LIST].filter(
    (file) => !fs.existsSync(join(dataDir, file)),
  );
  const attempt: Attempt = { opened: [], hasEntered: plan.value.stored !== undefined };
  const close = async (): Promise<void> => {
    for (const each of attempt.opened.toReversed()) await each.close();
  };
  const joined = await resultOf(() => carryOut(options, plan.value, attempt));
  if (joined.ok) return success({ ...joined.value, masterKey: masterKey.value, close });
  await close();
  // Otherwise a later start without the invitation would create a new cluster with the same name.
  if (!attempt.hasEntered)
    for (const file of createdFiles) fs.rmSync(join(dataDir, file), { force: true });
  if (plan.value.stored) restoreAccess(dataDir, plan.value.stored);
  return joined;
}

/** A wrong address or credential must not replace the stored one, on which a start without flags relies. */
function restoreAccess(dataDir: string, before: ClusterJson): void {
  const now = readClusterJson(dataDir);
  const isSameCluster =
    now.ok && now.value?.secret === before.secret && now.value.invitation === before.invitation;
  if (isSameCluster) writeClusterJson(dataDir, before);
}

/** The checked options, merged with what the directory has stored. */
interface JoinPlan {
  readonly cluster: string;
  readonly stored: ClusterJson | undefined;
  readonly invitation: Invitation | undefined;
  readonly joinSecret: string | undefined;
  /** Undefined for an embedded server. */
  readonly external: NatsAccess | undefined;
  /** Whether the directory's state in NATS must be migrated before its membership can be checked. */
  readonly isMigrating: boolean;
}

/** From this data format on, a directory proves its membership before a migration writes to NATS. */
const MEMBERSHIP_CHECK_FORMAT = 4;

/** What has to be undone if joining fails. */
interface Attempt {
  readonly opened: { readonly close: () => Promise<void> }[];
  /** Whether the directory's cluster files are valid, and must stay. */
  hasEntered: boolean;
}

function planJoin(options: JoinOptions): Result<JoinPlan> {
  const { dataDir, replicas, trustedKeys } = options;
  const refuse = (found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument: joinSecretFlagOf(options), found, expected });
  if (hasJoinSecret(options) && (options.join ?? trustedKeys) !== undefined)
    return refuse(
      `a join secret together with ${trustedKeys ? 'trustedKeys' : 'an invitation'}`,
      'only one way to join',
    );
  const { nodeName } = options;
  if (nodeName !== undefined && (typeof nodeName !== 'string' || !isSafeName(nodeName)))
    return failure('ARGUMENT_INVALID', {
      argument: 'nodeName',
      found: preview(nodeName),
      expected: settingOf('nodeName').kind.takes,
    });
  const { natsSync } = options;
  const { read, takes } = settingOf('natsSync').kind;
  if (natsSync !== undefined && read(natsSync) === undefined)
    return failure('ARGUMENT_INVALID', {
      argument: 'natsSync',
      found: preview(natsSync),
      expected: takes,
    });
  const joinSecret = readJoinSecret(options);
  if (!joinSecret.ok) return joinSecret;
  const invitation = options.join === undefined ? success(undefined) : readInvitation(options.join);
  if (!invitation.ok) return invitation;
  const files = readStoredCluster(dataDir);
  const stored = files.ok ? readClusterJson(dataDir) : files;
  if (!stored.ok) return stored;
  const named = chooseClusterName(options, invitation.value, stored.value);
  if (!named.ok) return named;
  const url = options.natsUrl ?? invitation.value?.nats ?? stored.value?.nats;
  if (url === undefined && hasJoinSecret(options))
    return refuse(
      'a join secret without a NATS URL',
      '--nats too, because the nats-server that Skein starts admits only invited nodes',
    );
  const urls = url === undefined ? success(undefined) : checkServerUrls(url);
  if (!urls.ok) return urls;
  const checked = checkReplicas(replicas, url === undefined);
  if (!checked.ok) return checked;
  const format = pendingFormat(dataDir);
  if (!format.ok) return format;
  return success({
    cluster: named.value,
    stored: stored.value,
    invitation: invitation.value,
    joinSecret: joinSecret.value,
    external: url === undefined ? undefined : accessAt(url, options, stored.value),
    isMigrating: format.value < MEMBERSHIP_CHECK_FORMAT,
  });
}

const accessAt = (
  url: string,
  { natsCredsFile, natsCaFile }: JoinOptions,
  stored: ClusterJson | undefined,
): NatsAccess => ({
  url,
  credsFile: natsCredsFile ?? stored?.natsCreds,
  caFile: natsCaFile ?? stored?.natsCa,
});

/** @throws SkeinException with the errors of `joinOrCreateCluster` */
async function carryOut(
  options: JoinOptions,
  plan: JoinPlan,
  attempt: Attempt,
): Promise<Omit<JoinedCluster, 'close' | 'masterKey'>> {
  const { dataDir, keySeed, replicas, nodes, trustedKeys, readGuard, log } = options;
  const { cluster, stored, invitation, external, isMigrating } = plan;
  const kept = await obtainClusterSecret(options, plan, attempt);
  const credentials = valueIn(readCredentials(dataDir, invitation ? undefined : kept.secret));
  const admissionKey = credentials && keyText(admissionKeyOf(credentials.keys).publicKey);
  const trusting = trustedKeys && { dataDir, keySeed, trustedKeys, replicas, log };
  if (trusting) valueIn(listTrustedKeys(trusting));
  const members = valueIn(
    ClusterMembers.open(
      { dataDir, cluster, keySeed, replicas, admissionKey, readGuard, log, ports: realPorts },
      nodes,
    ),
  );
  const server = external ? undefined : await startServer(options, cluster, members);
  if (server) attempt.opened.push(server);
  attempt.opened.push(members);
  const access = external ?? accessAt(server?.url ?? '', options, stored);
  const settings = mergeSettings({ ...kept, cluster }, options, invitation);
  const storedUrl = stored?.nats && withoutUserInfo(stored.nats);
  const isKnown = external !== undefined && withoutUserInfo(external.url) === storedUrl;
  const guest = { nodes: nodes.length, sharesDevice: options.sharesDevice ?? false };
  const applyReplicas = async (): Promise<void> => {
    if (replicas !== undefined && external)
      valueIn(await tryReplicas({ ...access, keySeed }, cluster, replicas, log));
  };
  // An invited node may have no access to JetStream until it has been admitted.
  if (!invitation) await applyReplicas();
  valueIn(await enter(members, settings, { dataDir, access, invitation, isKnown, guest }));
  if (trusting) valueIn(await agreeOnSecret(trusting, access));
  const checkMembership = async (): Promise<void> => {
    const place = valueIn(ensureClusterJson(dataDir, cluster, realPorts.random));
    const isNewlyInvited = place.invitation !== stored?.invitation;
    const check = new MembershipCheck({
      ...contactOf(options, cluster, access),
      keySeed,
      isNew: !stored,
      clusterSecret: place.secret,
      credentials,
      source: { joinSecret: options.joinSecret, joinSecretFile: options.joinSecretFile },
      keepMembersMs: options.keepMembersMs,
      ownsServer: !external,
      invited: place.invitation === undefined ? undefined : isNewlyInvited ? 'now' : 'earlier',
      ports: realPorts,
      onReport: (report) => members.publishReport(report),
    });
    attempt.opened.push(check);
    valueIn(await check.start());
  };
  const migration = {
    dataDir,
    cluster,
    access: { ...access, keySeed },
    replicas,
    log,
    journal: options.journal,
    recovers: options.recovers ?? false,
  };
  if (!isMigrating) await checkMembership();
  if (external && (!stored || isMigrating))
    await reserveStorage(migration.access, cluster, options);
  if (!stored) valueIn(await checkClusterFormat(migration));
  attempt.hasEntered = true;
  if (invitation) await applyReplicas();
  valueIn(await prepareClusterState(migration));
  // The migration decides which of several old directories provides the cluster secret.
  if (isMigrating) await checkMembership();
  return { cluster, access, server, members };
}

const contactOf = (
  { dataDir, keySeed, nodeName, replicas, log }: JoinOptions,
  cluster: string,
  access: NatsAccess,
): Contact => ({
  dataDir,
  self: keyText(nodeKeyOf(keySeed).publicKey),
  name: nodeName,
  bucket: { access: { ...access, keySeed }, cluster, replicas, timers: realPorts.timers, log },
});

/** Returns `cluster.json`. An invitation or trusted keys may still replace the secret in it. */
async function obtainClusterSecret(
  options: JoinOptions,
  { cluster, stored, invitation, joinSecret, external, isMigrating }: JoinPlan,
  attempt: Attempt,
): Promise<ClusterJson> {
  const { dataDir, trustedKeys } = options;
  const ensure = (): ClusterJson => valueIn(ensureClusterJson(dataDir, cluster, realPorts.random));
  if (!external) return ensure();
  const contact = contactOf(options, cluster, external);
  if (joinSecret !== undefined) valueIn(await presentJoinSecret(contact, joinSecret, stored));
  else if (stored || invitation || trustedKeys || isMigrating) return ensure();
  else valueIn(await foundCluster(contact, ensure().secret));
  attempt.hasEntered = true;
  return ensure();
}

async function startServer(
  options: JoinOptions,
  cluster: string,
  members: ClusterMembers,
): Promise<NatsServer> {
  const { dataDir, keySeed, log } = options;
  const access = { cluster, keySeed, members: members.allowed() };
  const settings = { ...options, isUpgrading: () => isUpgrading(dataDir) };
  const server = valueIn(await startEmbeddedNats(dataDir, access, log, settings));
  members.onChange((allowed) => {
    const admitted = server.admit(allowed);
    if (!admitted.ok)
      log.error('failed to update the users of the NATS server', { error: admitted.error });
  });
  return server;
}

/**
 * Reads the stored cluster settings. Fails with FILE_UNREADABLE when one of the cluster's files is
 * missing, because the node would otherwise silently start without it.
 */
export function readStoredCluster(dataDir: string): Result<ClusterJson | undefined> {
  const settings = readClusterPlace(dataDir);
  if (!settings.ok || !fs.existsSync(join(dataDir, ALL_MEMBERS))) return settings;
  const missing = [CLUSTER_JSON, OWN_LIST].find((name) => !fs.existsSync(join(dataDir, name)));
  if (missing === undefined) return settings;
  const lost = missing === OWN_LIST ? 'the list of admitted members' : 'the cluster secret';
  const reason = `the file, which holds ${lost}, is missing. Restore it from a backup, or delete ${ALL_MEMBERS}, ${OWN_LIST} and ${CLUSTER_JSON} to create a new cluster`;
  return failure('FILE_UNREADABLE', { file: join(dataDir, missing), reason });
}

/**
 * Merges the NATS settings. Options take precedence over the invitation, and that over stored
 * values. A URL is stored without its credentials.
 */
function mergeSettings(
  kept: ClusterJson,
  { natsUrl, natsCredsFile, natsCaFile }: JoinOptions,
  invitation: Invitation | undefined,
): ClusterJson {
  const { cluster, secret, invitation: used } = kept;
  const [nats, natsCreds, natsCa] = [
    natsUrl === undefined ? (invitation?.nats ?? kept.nats) : withoutUserInfo(natsUrl),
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

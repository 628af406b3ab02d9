/**
 * Gives an operator's command access to a cluster's membership in NATS. The command needs no
 * running node: a member's data directory or the join secret is enough.
 */
import {
  Admission,
  admissionKeyOf,
  type BucketAccess,
  type ClusterJson,
  type Credentials,
  connectToExisting,
  hasKeyOf,
  KeyRecords,
  type MasterKeySource,
  notAMember,
  readClusterJson,
  readClusterRecord,
  readCredentials,
  readJoinSecret,
  readKeyRing,
  unlock,
  useMasterKey,
  WRONG_SECRET,
} from '../../cluster/index.ts';
import {
  BUCKETS,
  failure,
  type Result,
  resultOf,
  type Settings,
  type SharedState,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { inspectNodeKey } from '../../runtime/data-directory/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { keyText, nodeKeyOf } from '../../transport/index.ts';

export interface ClusterAccessOptions
  extends Pick<
      Settings,
      'cluster' | 'nats' | 'natsCreds' | 'natsCa' | 'joinSecret' | 'joinSecretFile'
    >,
    MasterKeySource {
  readonly dataDir: string;
  /** The URL of the nats-server that the directory's running node or group manages. */
  readonly managedNats?: string | undefined;
}

export interface ClusterAccess {
  readonly bucket: BucketAccess;
  /** The MEMBERS bucket. */
  readonly state: SharedState;
  /** The data directory and its public key, if it belongs to this cluster. */
  readonly local: { readonly dataDir: string; readonly key: string } | undefined;
  /** The public key that signs the roster, if the cluster has a join secret. */
  readonly admissionKey: string | undefined;
  /** Undefined without the join secret or the directory of a member that joined with it. */
  readonly admission: Admission | undefined;
  readonly joinSecret: string | undefined;
  /** Undefined without the join secret or a member's directory. */
  readonly clusterSecret: string | undefined;
  /** The keys that have replaced the cluster secret. Undefined if the command lacks the newest. */
  readonly dataKeys: readonly string[] | undefined;
}

/** Runs `work`, which may throw a SkeinException. Fails with that, or a NATS or file error. */
export function withClusterAccess<T>(
  options: ClusterAccessOptions,
  work: (access: ClusterAccess) => Promise<T>,
): Promise<Result<T>> {
  return resultOf(async () => {
    const { dataDir } = options;
    valueIn(await useMasterKey(dataDir, options));
    const found = valueIn(readClusterJson(dataDir));
    const cluster = options.cluster ?? found?.cluster ?? 'default';
    const stored = found?.cluster === cluster ? found : undefined;
    const keySeed = stored && valueIn(inspectNodeKey(dataDir))?.seed;
    const access = {
      url: urlOf(options, stored),
      credsFile: options.natsCreds ?? stored?.natsCreds,
      caFile: options.natsCa ?? stored?.natsCa,
      keySeed,
    };
    const bucket = { access, cluster, timers: realPorts.timers, log: silentLog(realPorts.clock) };
    const state = valueIn(await connectToExisting(bucket, BUCKETS.members));
    try {
      const record = await readClusterRecord(state);
      const credentials =
        valueIn(readCredentials(dataDir, stored?.secret)) ??
        (await credentialsBySecret(options, cluster, state));
      const clusterSecret = credentials?.keys.secret ?? stored?.secret;
      const dataKeys =
        clusterSecret === undefined
          ? undefined
          : await currentDataKeys(options, { cluster, state, clusterSecret, keySeed });
      const keys = credentials && { ...credentials.keys, ...(dataKeys?.length && { dataKeys }) };
      return await work({
        get joinSecret() {
          return valueIn(readJoinSecret(options));
        },
        clusterSecret,
        dataKeys,
        bucket,
        state,
        local: keySeed && { dataDir, key: keyText(nodeKeyOf(keySeed).publicKey) },
        admissionKey: credentials
          ? keyText(admissionKeyOf(credentials.keys).publicKey)
          : record?.joinSecrets?.by,
        admission:
          keys && new Admission({ cluster, state, keys, seen: credentials.seen, ports: realPorts }),
      });
    } finally {
      await state.close();
    }
  });
}

function urlOf(options: ClusterAccessOptions, stored: ClusterJson | undefined): string {
  const { nats, managedNats, dataDir } = options;
  const reason = stored
    ? 'no node is running'
    : 'the directory is not in the cluster; pass --data, or --nats and --join-secret-file';
  return (
    nats ??
    stored?.nats ??
    managedNats ??
    valueIn(failure('NODE_UNREACHABLE', { endpoint: dataDir, reason }))
  );
}

async function credentialsBySecret(
  options: ClusterAccessOptions,
  cluster: string,
  state: SharedState,
): Promise<Credentials | undefined> {
  const joinSecret = valueIn(readJoinSecret(options));
  const record = await readClusterRecord(state);
  if (joinSecret === undefined || !record?.joinSecrets) return undefined;
  const credentials = await unlock(cluster, record, joinSecret, realPorts);
  return credentials ?? valueIn(notAMember(cluster, WRONG_SECRET));
}

interface KeySources {
  readonly cluster: string;
  readonly state: SharedState;
  readonly clusterSecret: string;
  readonly keySeed: Uint8Array | undefined;
}

/** The directory lacks the newest key if its node was stopped during the rotation. */
async function currentDataKeys(
  options: ClusterAccessOptions,
  { cluster, state, clusterSecret, keySeed }: KeySources,
): Promise<readonly string[] | undefined> {
  const { keys } = valueIn(readKeyRing(options.dataDir, clusterSecret));
  const records = new KeyRecords(state, clusterSecret, realPorts.random);
  const { record } = await records.read();
  if (!record || hasKeyOf(record, keys)) return keys;
  const found =
    (keySeed && (await records.open(record, keySeed))) ??
    (await credentialsBySecret(options, cluster, state))?.keys.dataKeys;
  return found && hasKeyOf(record, found) ? found : undefined;
}

/** @throws SkeinException with ARGUMENT_INVALID if the command may not change the admission */
export function admissionOf({ admission, admissionKey, bucket }: ClusterAccess): Admission {
  const expected =
    admissionKey === undefined
      ? `cluster ${bucket.cluster} to have a join secret; restart one of its members with --join-secret-file`
      : '--join-secret-file, or --data with the directory of a member that has joined with the secret';
  return (
    admission ??
    valueIn(
      failure('ARGUMENT_INVALID', { argument: '--join-secret-file', found: 'none', expected }),
    )
  );
}

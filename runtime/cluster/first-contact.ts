/**
 * What a data directory does on an external NATS before it writes anything there: it presents its
 * join secret, or else makes sure that it is not a stranger in an existing cluster.
 */
import { join } from 'node:path';
import {
  admissionKeyOf,
  type BucketAccess,
  type ClusterJson,
  type Credentials,
  changeList,
  claimCluster,
  connectToBucket,
  fetchList,
  hasUnrecordedCluster,
  joinWithSecret,
  machineName,
  notAMember,
  OWN_LIST,
  readCredentials,
  writeClusterJson,
  writeCredentials,
} from '../../cluster/index.ts';
import {
  type Result,
  resultOf,
  type SharedState,
  type SkeinError,
  sleep,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { keyText, writeMemberLine } from '../../transport/index.ts';

export interface Contact {
  readonly dataDir: string;
  readonly bucket: BucketAccess;
  /** The directory's public key. */
  readonly self: string;
  /** The directory's name on the roster. Default: the host name. */
  readonly name?: string | undefined;
}

/** An orchestrator starts NATS and the nodes together, so a new node waits this long for it. */
const WAIT_MS = 60_000;
const RETRY_MS = 1_000;

/**
 * Joins or founds the cluster, and stores its keys in the data directory. Fails with NOT_A_MEMBER,
 * or a NATS or file error.
 */
export async function presentJoinSecret(
  { dataDir, bucket, self, name = machineName() }: Contact,
  joinSecret: string,
  stored: ClusterJson | undefined,
): Promise<Result<unknown>> {
  const { cluster } = bucket;
  const held = readCredentials(dataDir, stored?.secret);
  if (!held.ok) return held;
  const enroll = async (state: SharedState): Promise<Credentials> => {
    const credentials = await joinWithSecret(
      {
        cluster,
        state,
        joinSecret,
        clusterSecret: stored?.secret,
        held: held.value,
        ports: realPorts,
      },
      { key: self, name },
    );
    if (!stored) await restoreGuests(state, { dataDir, bucket, self }, credentials);
    return credentials;
  };
  const joined = await patiently(bucket, held.value !== undefined, enroll);
  if (!joined.ok) return joined;
  const written = writeCredentials(dataDir, joined.value);
  if (!written.ok || stored) return written;
  return writeClusterJson(dataDir, { cluster, secret: joined.value.keys.secret });
}

/** A node that returns with only its key would otherwise evict the groups that it has invited. */
async function restoreGuests(
  state: SharedState,
  { dataDir, bucket, self }: Contact,
  { keys }: Credentials,
): Promise<void> {
  const roster = keyText(admissionKeyOf(keys).publicKey);
  const published = (await fetchList(state, bucket.cluster, self)) ?? [];
  const guests = published
    .filter(({ kind, key }) => kind === 'group' && key !== roster)
    .map(writeMemberLine);
  const restore = (lines: readonly string[]) => [
    ...lines,
    ...guests.filter((line) => !lines.includes(line)),
  ];
  if (guests.length > 0) valueIn(changeList(join(dataDir, OWN_LIST), restore));
}

/**
 * Founds a cluster for a new directory that has neither a join secret nor an invitation. Fails with
 * NOT_A_MEMBER if there is one already, or with a NATS error.
 */
export function foundCluster({ bucket, self }: Contact, secret: string): Promise<Result<void>> {
  return withBucket(bucket, async (state) => {
    if (!(await hasUnrecordedCluster(state)) && (await claimCluster(state, secret))) return;
    const reason = `the cluster already exists on this NATS, and the node has no join secret (--join-secret-file) or invitation (--join). Its key is ${self}`;
    valueIn(notAMember(bucket.cluster, reason));
  });
}

async function withBucket<T>(
  bucket: BucketAccess,
  work: (state: SharedState) => Promise<T>,
): Promise<Result<T>> {
  const state = await connectToBucket(bucket);
  return state.ok ? resultOf(() => work(state.value)).finally(state.value.close) : state;
}

/** Retries while NATS is unavailable. A member waits for an unreachable server without limit. */
async function patiently<T>(
  bucket: BucketAccess,
  isMember: boolean,
  work: (state: SharedState) => Promise<T>,
): Promise<Result<T>> {
  const { clock, timers } = realPorts;
  let endMs = clock.monotonicMs() + WAIT_MS;
  let lastMessage = '';
  for (;;) {
    const done = await withBucket(bucket, work);
    if (done.ok || !isTransient(done.error)) return done;
    if (isMember && layerOf(done.error) === 'server') endMs = clock.monotonicMs() + WAIT_MS;
    if (clock.monotonicMs() >= endMs) return done;
    const { message } = done.error;
    if (message !== lastMessage)
      bucket.log.warn("waiting for the cluster's NATS", { reason: message });
    lastMessage = message;
    await sleep(timers, RETRY_MS);
  }
}

const layerOf = ({ details }: SkeinError): unknown =>
  'layer' in details ? details.layer : undefined;

const isTransient = (error: SkeinError): boolean =>
  error.code === 'STATE_UNAVAILABLE' ||
  (error.code === 'NATS_FAILED' && (layerOf(error) ?? 'server') === 'server');

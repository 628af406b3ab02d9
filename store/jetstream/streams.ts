/**
 * Creates and updates JetStream streams, and chooses their number of replicas. A client cannot
 * count the servers of a NATS cluster, so it asks for the replicas and lets the server refuse.
 * Error codes: https://github.com/nats-io/nats-server/blob/main/server/errors.json
 */
import {
  JetStreamApiError,
  type JetStreamManager,
  type StreamConfig,
  type StreamInfo,
} from '@nats-io/jetstream';
import { delay, errors, type NatsConnection } from '@nats-io/transport-node';
import { formatSize, reasonOf } from '../../contracts/index.ts';

type NamedConfig = Partial<StreamConfig> & { name: string };

/** The number of replicas without a setting, if the NATS cluster can hold them. */
export const DEFAULT_REPLICAS = 3;

const ACCOUNT_EXCEEDED = 10_002;
const NO_PEERS = 10_005;
const NO_LEADER = 10_008;
const INSUFFICIENT_RESOURCES = 10_023;
/** The server has less storage available than the stream may use. */
const STORAGE_EXCEEDED = 10_047;
const NAME_TAKEN = 10_058;
const NOT_FOUND = 10_059;
const OTHER_STREAM = 10_060;
const NOT_CLUSTERED = 10_074;
const STREAM_OFFLINE = 10_118;
const STREAM_TOO_LARGE = 10_122;

/** The next step when NATS cannot reserve a stream's size limit. */
export const MORE_STORAGE =
  'Raise max_file_store in the jetstream block of each nats-server, or the storage limit of the NATS account';

/** Returns whether the account or the servers cannot reserve a stream's size limit. */
export const isNoStorage = (thrown: unknown): boolean =>
  isApiError(
    thrown,
    STORAGE_EXCEEDED,
    INSUFFICIENT_RESOURCES,
    ACCOUNT_EXCEEDED,
    STREAM_TOO_LARGE,
  ) || reasonOf(thrown).includes('insufficient storage');

/** An election takes up to 9 s, and a split vote repeats it. */
const ELECTION_ATTEMPTS = 20;
/** A new leader may not have heard from every server yet. */
const PLACEMENT_ATTEMPTS = 4;
/** A busy server may need longer than one request's timeout to create or open a stream's files. */
const BUSY_SERVER_ATTEMPTS = 5;
/** The client's backoff spreads these over about ten seconds. */
const SUBSCRIPTION_ATTEMPTS = 8;
const RETRY_MS = 1_000;

/** NATS cannot hold the number of replicas that the setting asks for. */
export class ReplicasRefused extends Error {
  /** Waiting cannot help, whereas a NATS cluster may still be starting its other servers. */
  readonly isSingleServer: boolean;

  constructor(replicas: number, reason: string, isSingleServer = false) {
    super(
      `replicas is ${replicas}, but NATS cannot hold ${replicas} copies (${reason}). Run ${replicas} clustered JetStream servers with enough storage, or lower --replicas`,
    );
    this.isSingleServer = isSingleServer;
  }
}

/**
 * Returns the stream, creating it if necessary. An existing stream keeps its configuration, except
 * that its size limits are raised to those of `config` and its replicas are adjusted.
 *
 * With `replicas`, the stream gets exactly that many. Without, it gets three if NATS can place
 * them and otherwise one, and it never loses any. It waits for a leader election and for a busy server.
 * A new stream gets the first of `limits` that NATS can reserve.
 * @throws ReplicasRefused if NATS cannot hold `replicas`, or the error of the NATS client.
 */
export async function ensureStream(
  jsm: JetStreamManager,
  config: NamedConfig,
  replicas: number | undefined,
  limits?: () => Promise<readonly number[]>,
): Promise<StreamInfo> {
  for (let attempt = 1; ; attempt++) {
    try {
      const found = await findStream(jsm, config.name);
      const stream = found
        ? await scaleStream(jsm, await raiseLimits(jsm, found, config), replicas)
        : await createWithin(jsm, config, replicas, (await limits?.()) ?? []);
      // A stream that has just gained replicas accepts no writes until they have elected a leader.
      const isElecting = stream.cluster?.name && !stream.cluster.leader;
      if (!isElecting || attempt >= ELECTION_ATTEMPTS) return stream;
    } catch (thrown) {
      if (attempt >= attemptsFor(thrown, jsm)) throw thrown;
    }
    await delay(RETRY_MS);
  }
}

/**
 * Returns a stream, or undefined if it does not exist.
 * @throws the error of the NATS client.
 */
export async function findStream(
  jsm: JetStreamManager,
  name: string,
): Promise<StreamInfo | undefined> {
  try {
    return await jsm.streams.info(name);
  } catch (thrown) {
    if (isApiError(thrown, NOT_FOUND)) return undefined;
    throw thrown;
  }
}

async function createWithin(
  jsm: JetStreamManager,
  config: NamedConfig,
  replicas: number | undefined,
  [max_bytes, ...smaller]: readonly number[],
): Promise<StreamInfo> {
  if (max_bytes === undefined) return createStream(jsm, config, replicas);
  try {
    return await createStream(jsm, { ...config, max_bytes }, replicas);
  } catch (thrown) {
    if (!isNoStorage(thrown)) throw thrown;
    if (smaller.length > 0) return createWithin(jsm, config, replicas, smaller);
    // The storage may have gone to this very stream, if another node has just created it.
    const found = await findStream(jsm, config.name);
    if (found) return found;
    throw new Error(`NATS has insufficient storage for ${formatSize(max_bytes)}. ${MORE_STORAGE}`);
  }
}

async function createStream(
  jsm: JetStreamManager,
  config: NamedConfig,
  replicas: number | undefined,
): Promise<StreamInfo> {
  const wanted = replicas ?? DEFAULT_REPLICAS;
  try {
    return await addStream(jsm, { ...config, num_replicas: wanted }, replicas);
  } catch (thrown) {
    // A single server may charge an account for all replicas before it notices that it has none.
    const isOvercharged = isNoStorage(thrown) && !isOnNatsCluster(jsm);
    if (wanted === 1 || !(isUnplaceable(thrown) || isOvercharged)) throw thrown;
    if (replicas !== undefined)
      throw new ReplicasRefused(replicas, reasonOf(thrown), isApiError(thrown, NOT_CLUSTERED));
    return addStream(jsm, { ...config, num_replicas: 1 }, replicas);
  }
}

async function addStream(
  jsm: JetStreamManager,
  config: NamedConfig,
  replicas: number | undefined,
): Promise<StreamInfo> {
  try {
    return await jsm.streams.add(config);
  } catch (thrown) {
    if (!isApiError(thrown, NAME_TAKEN)) throw thrown;
    return scaleStream(jsm, await jsm.streams.info(config.name), replicas);
  }
}

/** Raises the limits of a stream that an earlier version created, if this client is permitted to. */
async function raiseLimits(
  jsm: JetStreamManager,
  found: StreamInfo,
  config: NamedConfig,
): Promise<StreamInfo> {
  // The server reports an absent limit as -1.
  const larger = (current: number, wanted = current): number =>
    current < 0 ? current : Math.max(current, wanted);
  const max_bytes = larger(found.config.max_bytes, config.max_bytes);
  const max_msg_size = larger(found.config.max_msg_size, config.max_msg_size);
  if (max_bytes === found.config.max_bytes && max_msg_size === found.config.max_msg_size)
    return found;
  return jsm.streams.update(config.name, { max_bytes, max_msg_size }).catch(() => found);
}

/**
 * Adjusts the replicas of an existing stream, by the rules of `ensureStream`.
 * @throws ReplicasRefused if NATS cannot hold `replicas`, or the error of the NATS client.
 */
export async function scaleStream(
  jsm: JetStreamManager,
  found: StreamInfo,
  replicas: number | undefined,
): Promise<StreamInfo> {
  // A single server accepts an update to any number of replicas, and still keeps one copy.
  if (!found.cluster?.name) {
    if (replicas === undefined || replicas === 1) return found;
    throw new ReplicasRefused(
      replicas,
      'the server is not part of a NATS cluster',
      !isOnNatsCluster(jsm),
    );
  }
  const { name, num_replicas: current } = found.config;
  const wanted = replicas ?? Math.max(current, DEFAULT_REPLICAS);
  if (wanted === current) return found;
  try {
    return await jsm.streams.update(name, { num_replicas: wanted });
  } catch (thrown) {
    // The stream works as it is. Status reports its copies, and a later call tries again.
    if (replicas === undefined) return found;
    throw isUnplaceable(thrown) ? new ReplicasRefused(replicas, reasonOf(thrown)) : thrown;
  }
}

/** Returns whether the server answered with one of these JetStream error codes. */
export const isApiError = (thrown: unknown, ...codes: readonly number[]): boolean =>
  thrown instanceof JetStreamApiError && codes.includes(thrown.code);

/** Returns whether too few servers can take a stream's replicas. */
export const isUnplaceable = (thrown: unknown): boolean =>
  isApiError(thrown, NO_PEERS, INSUFFICIENT_RESOURCES, NOT_CLUSTERED);

/** During an election, servers either report that they have no leader or do not answer. */
function attemptsFor(thrown: unknown, jsm: JetStreamManager): number {
  // Another node may be measuring the storage, which reserves it for a moment.
  if (isNoStorage(thrown) && !(thrown instanceof JetStreamApiError)) return PLACEMENT_ATTEMPTS;
  if (!isOnNatsCluster(jsm))
    return thrown instanceof errors.TimeoutError ? BUSY_SERVER_ATTEMPTS : 1;
  if (thrown instanceof ReplicasRefused || isUnplaceable(thrown)) return PLACEMENT_ATTEMPTS;
  return isElection(thrown) ? ELECTION_ATTEMPTS : 1;
}

/** Returns whether a request has failed as it does while servers elect a leader. */
export const isElection = (thrown: unknown): boolean =>
  thrown instanceof errors.TimeoutError || isApiError(thrown, NO_LEADER, STREAM_OFFLINE);

/** A single server holds no elections. The manager's type omits the connection that it holds. */
const isOnNatsCluster = (jsm: JetStreamManager): boolean =>
  Boolean((jsm as { readonly nc?: NatsConnection }).nc?.info?.cluster);

/**
 * Waits until a new stream receives what is published to `subject`. Its leader subscribes only after
 * the stream has been reported as created, and earlier messages are lost. The probe is never stored.
 * @throws the error of the NATS client.
 */
export async function untilSubscribed(jsm: JetStreamManager, subject: string): Promise<void> {
  const probe = { expect: { streamName: 'NONE' }, retries: SUBSCRIPTION_ATTEMPTS };
  try {
    await jsm.jetstream().publish(subject, undefined, probe);
  } catch (thrown) {
    if (!isApiError(thrown, OTHER_STREAM)) throw thrown;
  }
}

/**
 * The `cluster.json` file, which records a data directory's cluster, and the JetStream buckets that
 * the members share. Values are encrypted with the cluster secret, which a node receives when it
 * joins.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  BUCKETS,
  checker,
  failure,
  type Log,
  type Ports,
  type Random,
  type Result,
  reasonOf,
  type SharedState,
  success,
} from '../../contracts/index.ts';
import { activeFaults, breakableState, faultHit, onFaults } from '../../host/index.ts';
import {
  type DataKeys,
  openJetStreamState,
  SealedValues,
  writeFileDurably,
} from '../../store/index.ts';
import { type ClusterOptions, natsAccessOf } from '../../supervisor/index.ts';
import {
  dialNats,
  keyText,
  type Nats,
  newSeed,
  nodeKeyOf,
  type RefusedPackets,
  withoutPassword,
} from '../../transport/index.ts';
import { unwrapKey, wrapKey } from './master-key.ts';

/** The name of the file in the data directory. */
export const CLUSTER_JSON = 'cluster.json';
const OWNER_ONLY = 0o600;
/** Matches a key as a file stores it, with or without a master key. */
export const STORED_KEY = '^([A-Za-z0-9_-]{43}|wrapped:[A-Za-z0-9_-]+)$';

const ClusterJsonSchema = Type.Object(
  {
    cluster: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$' }),
    /** Unset if the NATS server is run from this directory. */
    nats: Type.Optional(Type.String({ minLength: 1, maxLength: 2_000 })),
    natsCreds: Type.Optional(Type.String({ minLength: 1, maxLength: 4_096 })),
    natsCa: Type.Optional(Type.String({ minLength: 1, maxLength: 4_096 })),
    /** The 32-byte cluster secret that encrypts the shared state until the data key is rotated. */
    secret: Type.String({ pattern: STORED_KEY }),
    /**
     * The key of the last redeemed invitation, so that restarting with the same one does not redeem
     * it again.
     */
    invitation: Type.Optional(Type.String({ pattern: '^[A-Za-z0-9_-]{43}$' })),
  },
  { additionalProperties: false },
);
/** The contents of `cluster.json`: a data directory's cluster and how to reach it. */
export type ClusterJson = Static<typeof ClusterJsonSchema>;
const check = checker(ClusterJsonSchema);

/** Returns whether a data directory belongs to a cluster. */
export const isInCluster = (dataDir: string): boolean => fs.existsSync(join(dataDir, CLUSTER_JSON));

/**
 * Reads `cluster.json`. Returns undefined if the directory has never joined a cluster. Fails with
 * FILE_UNREADABLE.
 */
export function readClusterJson(dataDir: string): Result<ClusterJson | undefined> {
  const place = readClusterPlace(dataDir);
  if (!place.ok || !place.value) return place;
  try {
    return success({ ...place.value, secret: unwrapKey(dataDir, place.value.secret) });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', {
      file: join(dataDir, CLUSTER_JSON),
      reason: (thrown as Error).message,
    });
  }
}

/** Is `readClusterJson` for a caller that does not use the secret, which a master key may still encrypt. */
export function readClusterPlace(dataDir: string): Result<ClusterJson | undefined> {
  const file = join(dataDir, CLUSTER_JSON);
  if (!fs.existsSync(file)) return success(undefined);
  try {
    const checked = check(JSON.parse(fs.readFileSync(file, 'utf8')));
    if (checked.ok) return success(checked.value);
    return failure('FILE_UNREADABLE', {
      file,
      reason: 'the file is damaged; restore it from a copy, because it holds the cluster secret',
    });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

/**
 * Restores the credentials of a NATS URL from a `cluster.json` of an earlier release, since a running
 * node reports its URL without them.
 */
export const urlToDial = (shown: string, place: ClusterJson | undefined): string =>
  place?.nats !== undefined && withoutPassword(place.nats) === shown ? place.nats : shown;

const textOf = (dataDir: string, place: ClusterJson): string =>
  `${JSON.stringify({ ...place, secret: wrapKey(dataDir, place.secret) }, null, 2)}\n`;

/** Writes `cluster.json`. Fails with FILE_UNWRITABLE. */
export function writeClusterJson(dataDir: string, place: ClusterJson): Result<void> {
  const file = join(dataDir, CLUSTER_JSON);
  try {
    writeFileDurably(file, textOf(dataDir, place), OWNER_ONLY);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}

/**
 * Reads `cluster.json`, creating it if it is missing. The first of concurrent creators wins. Fails
 * with FILE_UNREADABLE or FILE_UNWRITABLE.
 */
export function ensureClusterJson(
  dataDir: string,
  cluster: string,
  random: Random,
): Result<ClusterJson> {
  const known = readClusterJson(dataDir);
  if (!known.ok) return known;
  if (known.value) return success(known.value);
  const file = join(dataDir, CLUSTER_JSON);
  const own = `${file}.${keyText(random.bytes(8))}`;
  try {
    const place: ClusterJson = { cluster, secret: keyText(newSeed(random)) };
    fs.writeFileSync(own, textOf(dataDir, place), { mode: OWNER_ONLY });
    fs.linkSync(own, file);
    return success(place);
  } catch (thrown) {
    if (fs.existsSync(file)) return ensureClusterJson(dataDir, cluster, random);
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  } finally {
    fs.rmSync(own, { force: true });
  }
}

/** The buckets that the nodes of a cluster share. */
export type SharedBucket = 'actors' | 'halts' | 'memories' | 'runs' | 'skills' | 'values';

/** A shared bucket with its own NATS connection, which closes with it. */
export interface ClusterState extends SharedState {
  readonly nats: Nats;
}

export interface ClusterStateOptions {
  readonly cluster: ClusterOptions;
  readonly secret: Uint8Array;
  readonly dataKeys?: DataKeys;
  /** The number of JetStream replicas. */
  readonly replicas: number | undefined;
  readonly ports: Ports;
  /** Counts values that were not written by a member. */
  readonly refused: RefusedPackets;
}

/**
 * Opens a bucket on its own connection. Values are encrypted, except halt orders, which are signed
 * individually. Fails with NATS_FAILED or NATS_CREDENTIALS_UNUSABLE.
 */
export async function openClusterState(
  { cluster, secret, dataKeys, replicas, ports, refused }: ClusterStateOptions,
  bucket: SharedBucket,
  log: Log,
): Promise<Result<ClusterState>> {
  const { timers, random } = ports;
  const name = `${nodeKeyOf(cluster.keySeed).id}/${bucket}`;
  const nats = await dialNats({ ...natsAccessOf(cluster), name, log, isSecond: true });
  if (!nats.ok) return nats;
  const onForeign = (place: string): void => refused.count('forged', place);
  const state = await openJetStreamState({
    nats: nats.value,
    timers,
    log,
    cluster: cluster.name,
    name: BUCKETS[bucket],
    ...(replicas === undefined ? {} : { replicas }),
    ...(bucket === 'halts'
      ? {}
      : { values: new SealedValues({ secret, dataKeys, random, onForeign }) }),
  });
  if (!state.ok) {
    await nats.value.close();
    return state;
  }
  const close = async (): Promise<void> => {
    await state.value.close();
    await nats.value.close();
  };
  const reached = breakableState(state.value, {
    timers,
    hit: faultHit,
    onChange: onFaults,
    isCut: () => activeFaults().isStateCut,
  });
  return success({ ...reached, nats: nats.value, close });
}

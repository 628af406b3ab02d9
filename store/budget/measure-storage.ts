/**
 * Finds out how much storage NATS offers. A server does not show `max_file_store` to clients, so an
 * empty stream reserves as much as it can. Functions throw the errors of the NATS client.
 */
import { type JetStreamManager, StorageType } from '@nats-io/jetstream';
import { MIB } from '../../contracts/index.ts';
import { findStream, isNoStorage, MORE_STORAGE } from '../jetstream/streams.ts';

/** The last part of the name of the stream that holds the reservation. */
export const RESERVATION = 'RESERVATION';

const STEP = 0.9;
const BYTES_MIN = 8 * MIB;

const streamOf = (cluster: string): string => `SKEIN_${cluster}_${RESERVATION}`;

/**
 * Reserves up to the wanted size, and returns how much that is. Nodes that measure at the same time
 * share one reservation, and so get the same answer. It returns 0 once `isSettled` says so.
 */
export async function holdStorage(
  jsm: JetStreamManager,
  cluster: string,
  wanted: { readonly bytes: number; readonly replicas: number | undefined },
  isSettled: () => Promise<boolean> = async () => false,
): Promise<number> {
  const name = streamOf(cluster);
  const config = { name, storage: StorageType.File, num_replicas: wanted.replicas ?? 1 };
  const most = Math.min(wanted.bytes, await leftInAccount(jsm, name, config.num_replicas));
  for (let bytes = most; !(await isSettled()); bytes = Math.floor(bytes * STEP)) {
    try {
      await jsm.streams.add({ ...config, max_bytes: bytes });
      return bytes;
    } catch (thrown) {
      const held = await findStream(jsm, name);
      if (held && held.config.max_bytes > 1) return held.config.max_bytes;
      if (!isNoStorage(thrown)) throw thrown;
      if (bytes < BYTES_MIN) throw new Error(`NATS has no storage left. ${MORE_STORAGE}`);
    }
  }
  return 0;
}

/** Some servers count the replicas of existing streams against an account, but not those of a new one. */
async function leftInAccount(
  jsm: JetStreamManager,
  own: string,
  replicas: number,
): Promise<number> {
  let left = (await jsm.getAccountInfo()).limits.max_storage;
  if (left <= 0) return Infinity;
  for await (const { config, state } of jsm.streams.list())
    if (config.name !== own && config.storage === StorageType.File)
      left -= Math.max(config.max_bytes, state.bytes) * config.num_replicas;
  return Math.max(MIB, Math.floor(left / replicas));
}

/** Ends the reservation, including one that a crashed node has left. */
export async function releaseStorage(jsm: JetStreamManager, cluster: string): Promise<void> {
  const name = streamOf(cluster);
  try {
    await jsm.streams.delete(name);
  } catch {
    // The credentials may not permit deleting streams.
    if (await findStream(jsm, name)) await jsm.streams.update(name, { max_bytes: 1 });
  }
}

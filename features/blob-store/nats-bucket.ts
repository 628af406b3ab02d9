/** Opens the bucket of a blob store in NATS, and gives a new one a size limit. */
import { jetstreamManager } from '@nats-io/jetstream';
import { type ObjectStore, Objm } from '@nats-io/obj';
import { LIMITS, MIB } from '../../contracts/index.ts';
import { findStream, isNoStorage } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';

/**
 * Without `maxBytes`, a new bucket takes at most half of what NATS has left. With it, the limit of an
 * existing bucket is raised if NATS allows that.
 * @throws the error of the NATS client.
 */
export async function openObjectBucket(
  { connection }: Nats,
  bucket: string,
  maxBytes: number | undefined,
): Promise<ObjectStore> {
  const jsm = await jetstreamManager(connection);
  const stream = `OBJ_${bucket}`;
  const resize = (max_bytes: number) =>
    jsm.streams.update(stream, { max_bytes }).catch(() => undefined);
  const buckets = new Objm(connection);
  for (let bytes = maxBytes ?? 2 * LIMITS.clusterStorageBytes; ; bytes /= 2) {
    const limit = (await findStream(jsm, stream))?.config.max_bytes;
    if (limit !== undefined) {
      if (maxBytes !== undefined && limit > 0 && maxBytes > limit) await resize(maxBytes);
      return buckets.open(bucket);
    }
    try {
      const created = await buckets.create(bucket, { max_bytes: bytes });
      if (maxBytes === undefined) await resize(bytes / 2);
      return created;
    } catch (thrown) {
      const canShrink = isNoStorage(thrown) && maxBytes === undefined && bytes > MIB;
      // Another node may have created it meanwhile.
      if (!canShrink && !(await findStream(jsm, stream))) throw thrown;
    }
  }
}

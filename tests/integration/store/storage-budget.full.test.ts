/** A cluster's streams share the storage that real servers and accounts offer. */
import { jetstreamManager } from '@nats-io/jetstream';
import { expect, it, onTestFinished } from 'vitest';
import { reserveStorage, type StorageSizes } from '../../../cluster/index.ts';
import { MIB, STREAM_KEYS, streamKeyOf } from '../../../contracts/index.ts';
import { backendAt } from '../../../features/blob-store/backends.ts';
import { dialTest } from '../../support/jetstream.ts';
import { type NatsClusterOptions, startNatsCluster } from '../../support/nats-cluster.ts';
import { recordingLog } from '../../support/systems.ts';
import { withNats } from '../../support/with-nats.ts';

const SMALL_SERVER = { storage: () => '2000000000' };
const STRICT_ACCOUNT = {
  config: `accounts { A { jetstream { max_file: 2000000000, max_bytes_required: true }, users: [{ user: a, password: a }] } }\nno_auth_user: a`,
};

/** Returns a function that starts the budget of three nodes at once, and returns the streams. */
async function serve(servers: number, options: NatsClusterOptions) {
  const { urls, close, ready } = await startNatsCluster(servers, options);
  onTestFinished(close);
  // Until the leader has heard from every server, a new stream gets one replica, and the others later.
  await ready();
  const nats = await dialTest(urls.join());
  onTestFinished(nats.close);
  const { log } = recordingLog();
  return async (sizes: StorageSizes = {}) => {
    const start = () => reserveStorage({ url: urls.join() }, 'shop', { ...sizes, log });
    await Promise.all([start(), start(), start()]);
    const streams = await (await jetstreamManager(nats.connection)).streams.list().next();
    expect(streams.map(({ config }) => config.num_replicas)).toEqual(
      STREAM_KEYS.map(() => servers),
    );
    return Object.fromEntries(
      streams.map(({ config }) => [streamKeyOf(config.name), config.max_bytes / MIB]),
    );
  };
}

withNats.describe('the storage budget', () => {
  it.each([
    ['a server', 1, SMALL_SERVER, 450],
    ['three servers', 3, SMALL_SERVER, 450],
    ['an account that requires limits', 1, STRICT_ACCOUNT, 450],
    ['such an account on three servers', 3, STRICT_ACCOUNT, 150],
  ])(
    'fits all streams into 2 GB of %s',
    { timeout: 90_000 },
    async (_, servers, options, dataMiB) => {
      const start = await serve(servers, options);
      const limits = await start();
      expect(Math.min(...Object.values(limits))).toBeGreaterThan(0);
      expect(limits.data).toBeGreaterThan(dataMiB);
      const nodes = (limits.nodes ?? 0) + 20;
      expect(await start({ streamStorageMiB: { nodes, values: 1 } })).toEqual({ ...limits, nodes });
    },
  );

  it('gives the chosen sizes, and the full default where there is room', async () => {
    const start = await serve(1, { storage: () => '64GB' });
    const streamStorageMiB = { nodes: 2, members: 1, log: 4 };
    expect(await start({ streamStorageMiB })).toMatchObject({ ...streamStorageMiB, data: 10_240 });
  });

  it("bounds a blob store's bucket, and names the setting that raises it", async () => {
    const { urls, close } = await startNatsCluster(1, STRICT_ACCOUNT);
    onTestFinished(close);
    const put = async (bucket: string, bucketBytes?: number) => {
      const backend = backendAt(`${urls[0]}/${bucket}`, recordingLog().log, { bucketBytes });
      await backend
        .put('a', Buffer.alloc(2 * MIB), AbortSignal.timeout(20_000))
        .finally(backend.close);
      return backend.usage?.()?.maxBytes;
    };
    expect(await put('default')).toBe(640 * MIB);
    await expect(put('small', MIB)).rejects.toThrow('--stream-storage blobs=SIZE');
    expect(await put('small', 8 * MIB)).toBe(8 * MIB);
  });

  it('leaves room for the other streams if a chosen size does not fit', async () => {
    const start = await serve(1, SMALL_SERVER);
    expect(await start({ storageMiB: 50_000 })).toMatchObject({ log: 256 });
  });
});

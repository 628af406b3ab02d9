/** A cluster never has working nodes that cannot read each other's data format. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { readClusterJson } from '../../../cluster/index.ts';
import { DATA_FORMAT, type Json, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import { openBucket } from '../../../runtime/data-directory/formats/format-1/shared-state.ts';
import type { ClusterContext } from '../../../runtime/data-directory/formats/migration.ts';
import { inspectNodeKey, readMarker, writeMarker } from '../../../runtime/data-directory/index.ts';
import type { NodeOptions } from '../../../runtime/index.ts';
import {
  FORMAT_ORDER_PREFIX,
  HaltFolder,
  type HaltRecord,
  OLDER_RELEASES_ORDER,
  readHaltRecord,
  verifyHaltRecord,
} from '../../../sandbox/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { dialNats, keyText, nodeKeyOf } from '../../../transport/index.ts';
import { withNats } from '../../support/with-nats.ts';

async function start(dataDir: string, cluster: NodeOptions['cluster']) {
  const log = { level: 'silent', format: 'json' } as const;
  const node = await startNode({ dataDir, threads: 1, warmHosts: 0, log, cluster });
  if (node.ok) onTestFinished(() => node.value.close());
  return node;
}

withNats.it.each([3, 4])(
  'a node neither joins nor migrates beside a node of format %i, and halts only such nodes',
  async (format) => {
    const folder = fs.mkdtempSync(join(tmpdir(), 'skein-mixed-'));
    onTestFinished(() => fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 }));
    const [firstDir, secondDir] = [join(folder, 'a'), join(folder, 'b')];
    const first = valueIn(await start(firstDir, { name: 'shop' }));
    const keySeed = valueIn(inspectNodeKey(firstDir))?.seed ?? new Uint8Array();
    const url = (await first.status()).cluster?.nats ?? '';
    const log = silentLog(realPorts.clock);
    const nats = valueIn(await dialNats({ url, keySeed, name: 'test', log }));
    onTestFinished(nats.close);
    const secret = Buffer.from(valueIn(readClusterJson(firstDir))?.secret ?? '', 'base64url');
    const context = {
      nats,
      cluster: 'shop',
      secret,
      ports: realPorts,
    } as unknown as ClusterContext;
    const runs = valueIn(await openBucket('runs', context));
    const halts = valueIn(await openBucket('halts', context));

    // These are the checks that an older release makes before it obeys an order.
    expect(OLDER_RELEASES_ORDER).not.toBe('h-da7af0a7da7a0004');
    const stored = valueIn(await halts.get(`order.${OLDER_RELEASES_ORDER}`));
    const order = readHaltRecord(stored?.value) as HaltRecord;
    expect(order).toMatchObject({ order: { scope: { kind: 'all' } }, release: null });
    const member = keyText(nodeKeyOf(keySeed).publicKey);
    expect(verifyHaltRecord(order, (key) => key === member)).toBeUndefined();
    expect(first.halts.status().standing).toEqual([]);

    const oldLease = {
      state: 'stopping',
      partitions: [],
      isRestoring: false,
      ...(format > 3 && { format }),
    };
    const whileRenewing = async <T>(lease: Json, work: () => Promise<T>): Promise<T> => {
      const renew = () => runs.put('lease.n-aaaaaaaaaaaaaaaa', lease);
      valueIn(await renew());
      const timer = setInterval(renew, 100);
      return work().finally(() => clearInterval(timer));
    };
    const invited = { join: valueIn(first.invite('second')) };
    const refusal = { error: { code: 'CLUSTER_NOT_UPGRADED' } };
    expect(await whileRenewing(oldLease, () => start(secondDir, invited))).toMatchObject(refusal);
    const newerOrder = `order.${FORMAT_ORDER_PREFIX}000${DATA_FORMAT + 1}`;
    valueIn(await halts.put(newerOrder, {}));
    expect(await start(secondDir, invited)).toMatchObject({ error: { code: 'DATA_TOO_NEW' } });
    valueIn(await halts.delete(newerOrder));
    valueIn(await runs.delete('lease.n-aaaaaaaaaaaaaaaa'));
    await valueIn(await start(secondDir, invited)).close();

    // The directory now stands for an older one that was started after the others had upgraded.
    writeMarker(secondDir, { format });
    valueIn(new HaltFolder(secondDir).keep(order));
    expect(await whileRenewing(oldLease, () => start(secondDir, invited))).toMatchObject(refusal);
    // The old node was killed, so its lease is still there.
    const second = valueIn(await start(secondDir, invited));
    expect(second.halts.status().standing).toEqual([]);
    expect(valueIn(readMarker(secondDir))).toEqual({ format: DATA_FORMAT });
  },
  180_000,
);

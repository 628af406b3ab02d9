/** A cluster whose storage fills up, on a real node with the nats-server that it manages. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import type { RunId } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const MIB = 1_048_576;
const plan = {
  plan: 'echo',
  steps: [{ id: 'nap', skill: 'sleep', input: { for: '1ms' } }],
  output: 'done',
};

withNats.describe('a cluster whose storage is full', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-full-storage-'));
  const random = seededRandom('full storage');
  const inputs = new Map<RunId, string>();
  let node: SkeinNode;
  let waiting: RunId;

  const partitions = async () => (await node.status()).partitions;
  const alerts = async () => (await node.alerts.list()).map(({ name }) => name).sort();

  async function start(storageMiB: number, keep?: NodeOptions['keep']): Promise<void> {
    await node?.close();
    const log = { level: 'error', format: 'json' } as const;
    const options = { dataDir: folder, log, threads: 1, warmHosts: 0, metrics: { port: 0 }, keep };
    node = valueIn(await startNode({ ...options, cluster: { storageMiB } }));
    await until('the storage is measured', async () => Boolean((await partitions())?.storage));
  }

  /** Executes runs with inputs of 512 KiB that do not compress, until there are `count`. */
  async function fillTo(count: number): Promise<void> {
    while (inputs.size < count) {
      const text = Buffer.from(random.bytes(MIB / 2)).toString('base64');
      const outcome = await node.execute({ target: { kind: 'plan', plan }, input: { text } });
      expect(outcome.ok || outcome.error).toBe(true);
      inputs.set(outcome.runId, text);
    }
  }
  const hello = (idempotencyKey?: string) =>
    node.execute({
      target: { kind: 'skill', skill: 'hello' },
      input: { name: 'Ada' },
      idempotencyKey,
    });

  beforeAll(async () => {
    await start(16);
    const started = Promise.withResolvers<RunId>();
    const left = new AbortController();
    void node.execute(
      { target: { kind: 'skill', skill: 'signal' }, input: { name: 'go' } },
      (event) => event.type === 'run.started' && started.resolve(event.runId),
      left.signal,
    );
    waiting = await started.promise;
    left.abort();
  }, 60_000);

  afterAll(async () => {
    await node?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('is synced before a write is acknowledged, if the server can do that', async () => {
    const config = readFileSync(join(folder, 'nats/nats-server.conf'), 'utf8');
    const { serverVersion, powerLoss } = await until(
      'NATS answers',
      async () => (await node.status()).cluster?.replication,
    );
    const canSync = !serverVersion.startsWith('2.9.');
    expect(config.includes('sync_interval: always')).toBe(canSync);
    expect(powerLoss).toContain(canSync ? 'every write is synced' : 'cannot sync more often');
  });

  it('warns first, while it still accepts runs', { timeout: 90_000 }, async () => {
    expect(await alerts()).toEqual([]);
    await fillTo(26);
    await until('the warning fires', async () => (await alerts()).length > 0);
    expect(await alerts()).toEqual(['cluster storage is filling up']);
    expect(await hello('early')).toMatchObject({ ok: true });
  });

  it('refuses new runs with a retryable error, alerts, and stays ready', {
    timeout: 60_000,
  }, async () => {
    await fillTo(29);
    await until('the node notices', async () => (await partitions())?.isFull === true);
    const message = expect.stringMatching(/storage is full \(.* of 16 MiB used.*--cluster-storage/);
    expect(await hello()).toMatchObject({
      ok: false,
      error: { code: 'CLUSTER_STORAGE_FULL', retryable: true, message },
    });
    expect(await alerts()).toEqual(['cluster storage is filling up', 'cluster storage is full']);
    expect(await hello('early')).toMatchObject({ ok: true });
    const probe = await fetch(new URL('/readyz', node.metricsUrl));
    expect([probe.status, await probe.text()]).toEqual([200, expect.stringContaining('is full')]);
    const metrics = await (await fetch(new URL('/metrics', node.metricsUrl))).text();
    expect(metrics).toMatch(/^skein_cluster_storage_limit_bytes\S* 16777216$/m);
    expect(metrics).toMatch(/^skein_partitions_owned\S* 64$/m);
  });

  it('finishes the runs that have started, and loses none', { timeout: 60_000 }, async () => {
    valueIn(await node.runs.signal(waiting, 'go', { by: 'ada', value: 7 }));
    expect(valueIn(await node.runs.follow(waiting))).toMatchObject({ ok: true, value: 7 });
    // Without its journal, the node can read the runs only from the full stream.
    await node.close();
    for (const file of ['journal.db', 'journal.db-head', 'runs.db', 'partitions.db'])
      rmSync(join(folder, file), { force: true });
    await start(16);
    for (const [run, text] of inputs) {
      const { input } = valueIn(await node.query({ kind: 'recording', run }));
      expect((input as { text: string }).text === text).toBe(true);
    }
    expect(await hello()).toMatchObject({ ok: false });
  });

  it('accepts runs again when retention has freed space', { timeout: 60_000 }, async () => {
    await start(16, { succeededMs: 1_000 });
    await until('the alerts have resolved', async () => (await alerts()).length === 0);
    expect(await hello()).toMatchObject({ ok: true });
  });

  it('gets a higher limit from the setting', { timeout: 60_000 }, async () => {
    await start(32);
    expect((await partitions())?.storage?.maxBytes).toBe(32 * MIB);
  });
});

it('rejects a storage limit that is too small', async () => {
  expect(codeIn(await startNode({ dataDir: 'memory', cluster: { storageMiB: 1 } }))).toBe(
    'ARGUMENT_INVALID',
  );
});

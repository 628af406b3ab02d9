/** Writes to one real nats-server with the smallest `max_payload` that a node accepts. */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Partition } from '../../../cluster/partitions/partition.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { HistoryItems } from '../../../runs/cluster/history-items.ts';
import { LogObjects, openJetStreamObjects } from '../../../store/index.ts';
import { type Nats, PAYLOAD_BYTES_MIN } from '../../../transport/index.ts';
import { dialTest, openTestLog, openTestState } from '../../support/jetstream.ts';
import { memoryCatalog } from '../../support/memory-catalog.ts';
import { type NatsCluster, startNatsCluster } from '../../support/nats-cluster.ts';
import { recordingLog } from '../../support/systems.ts';
import { withNats } from '../../support/with-nats.ts';

let server: NatsCluster;
let nats: Nats;

withNats.describe('JetStream', () => {
  beforeAll(async () => {
    server = await startNatsCluster(1, { config: `max_payload: ${PAYLOAD_BYTES_MIN}` });
    nats = await dialTest(server.urls[0]);
  });
  afterAll(async () => {
    await nats?.close();
    await server?.close();
  });

  it('stores objects and packages that exceed max_payload', async () => {
    const bytes = randomBytes(900_000);
    const packages = valueIn(
      await openJetStreamObjects({ nats, cluster: 'test', name: 'PACKAGES' }),
    );
    for (const objects of [new LogObjects(await openTestLog(nats, 'DATA')), packages]) {
      valueIn(await objects.put('large', bytes));
      expect(bytes.equals(valueIn(await objects.get('large')))).toBe(true);
    }
  });

  it("fits a partition's records to max_payload", async () => {
    const logs = {
      partitions: await openTestLog(nats, 'LOG'),
      data: await openTestLog(nats, 'DATA'),
    };
    const parts = { node: 'n', logs, ports: realPorts, log: recordingLog().log };
    const partition = new Partition(0, { ...parts, catalog: memoryCatalog().catalog });
    valueIn(await partition.load());
    const items = new HistoryItems(partition, 'run', realPorts);
    // The first item fits a record only with the default limit, and so does a batch of the others.
    const spans = [262_000, 100_000, 100_000, 100_000, 100_000].map((size) => ({
      type: 'span',
      body: 'x'.repeat(size),
    }));
    const encoded = await Promise.all(spans.map((span) => items.ofSpans([span])));
    const write = (item) =>
      new Promise((done) => partition.write({ key: 'run', summary: 1, ...valueIn(item) }, done));
    for (const written of await Promise.all(encoded.map(write))) valueIn(written);
    expect(valueIn(await items.read()).spans).toEqual(spans);
    await partition.settled();
  });

  it('names max_payload when a record exceeds it', async () => {
    const log = await openTestLog(nats, 'LOG');
    expect(await log.append('large', Buffer.alloc(300_000), 0)).toMatchObject({
      error: {
        message: expect.stringContaining('max_payload'),
        details: { mayHaveHappened: false },
      },
    });
  });

  /** Answers the first writes as the leader of a stream does while another write is in flight. */
  function inFlight(answers: number) {
    const error = { code: 400, err_code: 10_164, description: 'wrong last sequence' };
    const data = Buffer.from(JSON.stringify({ error, stream: 'any', seq: 0 }));
    let left = answers;
    const connection = Object.create(nats.connection);
    connection.request = async (subject, ...rest) =>
      subject.startsWith('$JS.API') || left-- <= 0
        ? nats.connection.request(subject, ...rest)
        : { data };
    return { ...nats, connection };
  }

  it('reports no conflict with a write that stays in flight', async () => {
    const stuck = inFlight(Number.POSITIVE_INFINITY);
    const [log, state] = [await openTestLog(stuck, 'DATA'), await openTestState(stuck, 'RUNS')];
    const results = await Promise.all([
      log.append('stuck', Buffer.of(1), 0),
      new LogObjects(log).put('stuck', Buffer.of(1)),
      state.create('stuck', 1),
      state.update('stuck', 1, 1),
      state.delete('stuck', 1),
    ]);
    for (const result of results)
      expect(result).toMatchObject({
        error: { code: 'STATE_UNAVAILABLE', message: expect.stringContaining('in flight') },
      });
  });

  it('waits for the outcome of a write that is briefly in flight', async () => {
    const append = async () =>
      (await openTestLog(inFlight(2), 'DATA')).append('brief', Buffer.of(1), 0);
    const current = valueIn(await append());
    expect(await append()).toMatchObject({
      error: { code: 'JOURNAL_CONFLICT', details: { current } },
    });
  });
});

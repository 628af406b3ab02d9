/** The audit records that a partition carries reach an audit log, whichever owner is lost when. */
import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { Partition } from '../../../cluster/partitions/partition.ts';
import { failure, MAIN_THREAD, success, valueIn } from '../../../contracts/index.ts';
import { ActorSystem } from '../../../kernel/index.ts';
import { NodeAuditSink } from '../../../runtime/policy/audit-sink.ts';
import { auditActor } from '../../../sandbox/index.ts';
import { memoryJournal, memoryLogStore } from '../../../store/index.ts';
import { memoryCatalog } from '../../support/memory-catalog.ts';
import { recordingLog } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

const SETTLED_MS = 20_000;
const permit = (correlationId) => ({
  decision: 'd',
  allowed: true,
  correlationId,
  count: 1,
  request: { principal: { tenant: 'default' } },
});

function cluster() {
  const time = simulatedTime();
  const logs = { partitions: memoryLogStore(), data: memoryLogStore() };
  const nodes = new Map();
  const own = async (node) => {
    const ports = { ...time, random: seededRandom(node) };
    const { log } = recordingLog();
    const system = new ActorSystem({ node, thread: MAIN_THREAD, epoch: 1, ports, log });
    const journal = memoryJournal(time);
    const state = { replicated: [], isReplicating: true, isWritable: true, canRead: true };
    const entries = async () => valueIn(await journal.read('audit'));
    const replicate = async () => {
      state.replicated = await entries();
    };
    const confirm = async () => {
      if (!state.isReplicating) return failure('CLUSTER_UNAVAILABLE', { reason: 'an outage' });
      return success(await replicate());
    };
    const append = async (...args) =>
      state.isWritable
        ? journal.append(...args)
        : failure('JOURNAL_UNAVAILABLE', { reason: 'full' });
    const audit = system.spawn(auditActor, {
      journal: { append },
      replication: { confirm },
      onWritten: () => undefined,
    });
    async function* newestAuditOf(other) {
      if (!state.canRead) valueIn(failure('STATE_UNAVAILABLE', { reason: 'an outage' }));
      for (const entry of nodes.get(other).replicated.toReversed()) yield [entry];
    }
    const sink = new NodeAuditSink({ system, audit, nodeLog: { newestAuditOf } });
    const { catalog } = memoryCatalog();
    const partition = new Partition(0, { node, logs, catalog, ports, log, audit: sink });
    valueIn(await runOn(time, partition.load()));
    const call = async (run) => {
      partition.carry({ node, atMs: time.clock.wallMs(), record: permit(run) });
      const write = { key: run, summary: 1, item: '1' };
      valueIn(await runOn(time, new Promise((done) => partition.write(write, done))));
      await time.advance(10);
    };
    const logged = async () =>
      (await entries()).map(({ body }) => `${body.correlationId} ${body.recovered?.node ?? 'own'}`);
    nodes.set(node, state);
    return Object.assign(state, { partition, call, replicate, logged });
  };
  return { time, own };
}

it('adds only the records that the lost owner had not replicated, even of a run that it had logged before', async () => {
  const { time, own } = cluster();
  const first = await own('n-1');
  first.isReplicating = false;
  for (const run of ['a', 'b']) await first.call(run);
  await first.replicate();
  for (const run of ['b', 'c']) await first.call(run);
  first.partition.close();
  const second = await own('n-2');
  await time.advance(SETTLED_MS);
  expect(await second.logged()).toEqual(['b n-1', 'c n-1']);

  second.partition.close();
  const third = await own('n-3');
  await time.advance(SETTLED_MS);
  expect(await third.logged()).toEqual([]);
});

it('keeps the records through snapshots and further owners, until one has replicated them', async () => {
  const { time, own } = cluster();
  const first = await own('n-1');
  first.isReplicating = false;
  await first.call('a');
  await runOn(time, first.partition.snapshot());
  first.partition.close();
  const second = await own('n-2');
  second.canRead = false;
  await second.call('b');
  await time.advance(SETTLED_MS);
  await runOn(time, second.partition.snapshot());
  expect(await second.logged()).toEqual(['b own']);
  second.partition.close();
  const third = await own('n-3');
  await time.advance(SETTLED_MS);
  expect(await third.logged()).toEqual(['a n-1']);
});

it('writes a record again that the journal has refused', async () => {
  const { time, own } = cluster();
  const node = await own('n-1');
  node.isWritable = false;
  await node.call('a');
  await time.advance(SETTLED_MS);
  node.isWritable = true;
  await time.advance(SETTLED_MS);
  expect(await node.logged()).toEqual(['a n-1']);
});

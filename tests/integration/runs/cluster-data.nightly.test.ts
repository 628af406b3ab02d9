/** How runs enter a cluster's storage, leave it, and come back to it, on real nodes and a real nats-server. */
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { expect } from 'vitest';
import { type RunId, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { NatsNodes, startSuspended } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { runWorkflow, workflowFiles } from '../../support/workflows.ts';

const hello = (name: string, idempotencyKey = name) =>
  ({ target: { kind: 'skill', skill: 'hello' }, input: { name }, idempotencyKey }) as const;
const waiting = { target: { kind: 'skill', skill: 'signal' }, input: { name: 'go' } } as const;
const NAMES = ['Ada', 'Bob', 'Cy', 'Dee'];

const allRuns = async (node: SkeinNode) => valueIn(await node.query({ kind: 'runs', limit: 100 }));
const isGone = async (node: SkeinNode, run: RunId): Promise<boolean> => {
  const found = await node.query({ kind: 'run', run });
  return !found.ok && found.error.code === 'RUN_NOT_FOUND';
};

/** Leaves finished runs and a suspended one, and returns a check that a node has them all. */
async function leaveRuns(at: SkeinNode): Promise<(node: SkeinNode) => Promise<void>> {
  const outcomes = await Promise.all(NAMES.map((name) => at.execute(hello(name))));
  expect(outcomes).toMatchObject(NAMES.map((name) => ({ value: { greeting: `Hello, ${name}!` } })));
  const suspended = await startSuspended(at, waiting);
  const before = await allRuns(at);
  return async (node) => {
    expect(await allRuns(node)).toEqual(before);
    expect(await Promise.all(NAMES.map((name) => node.execute(hello(name))))).toEqual(outcomes);
    valueIn(await node.runs.signal(suspended, 'go', { by: 'ada', value: 7 }));
    expect(valueIn(await node.runs.follow(suspended))).toMatchObject({ ok: true, value: 7 });
  };
}

withNats.it(
  'a standalone node brings its runs and their keys into the cluster that it joins',
  async () => {
    await using cluster = await NatsNodes.open();
    const member = await cluster.start('member');
    const alone = valueIn(await startNode(cluster.standalone('joiner')));
    const expectRuns = await leaveRuns(alone).finally(alone.close);
    await cluster.start('joiner');
    await until(
      'the runs are in the cluster',
      async () => (await allRuns(member)).length > NAMES.length,
    );
    await cluster.wipe('joiner');
    await expectRuns(member);
  },
);

withNats.it(
  'the nodes restore the runs from their journals when the data of NATS is deleted',
  async () => {
    await using cluster = await NatsNodes.open();
    const [a, b] = [await cluster.start('a'), await cluster.start('b')];
    const expectRuns = await leaveRuns(a);
    await cluster.wipeNats();
    await cluster.acceptLoss();
    // No key may start a second run at any moment of the recovery.
    const { correlationId } = await until(
      'the cluster takes requests again',
      async () => {
        const outcome = await b.execute(hello('Ada'));
        return outcome.ok && outcome;
      },
      90_000,
    );
    // Only what is in NATS again can be on a node that starts empty.
    const fresh = await cluster.start('fresh');
    await Promise.all([cluster.wipe('a'), cluster.wipe('b')]);
    expect((await allRuns(fresh)).map((run) => run.correlationId)).toContain(correlationId);
    await expectRuns(fresh);
  },
);

withNats.it(
  'retention deletes a run on all nodes and frees its key, and a stale copy does not bring it back',
  async () => {
    await using cluster = await NatsNodes.open();
    const options = { keep: { succeededMs: 1_000 } };
    const [a, b] = [await cluster.start('a', options), await cluster.start('b', options)];
    const first = await a.execute(hello('Ada', 'key'));
    expect(first).toMatchObject({ ok: true });
    const moved = await startSuspended(b, waiting);
    await cluster.stop('b');
    valueIn(await a.runs.signal(moved, 'go', { by: 'ada' }));
    for (const run of [first.runId, moved]) await until('the run is deleted', () => isGone(a, run));
    // This node's journal still has the suspended run.
    const back = await cluster.start('b', options);
    for (const node of [a, back]) {
      expect(await allRuns(node)).toEqual([]);
      expect([await isGone(node, first.runId), await isGone(node, moved)]).toEqual([true, true]);
    }
    expect(await back.execute(hello('Bob', 'key'))).toMatchObject({
      runId: first.runId,
      value: { greeting: 'Hello, Bob!' },
    });
  },
);

withNats.it(
  'retention deletes the code of deleted runs, and keeps that of an open run for a new node',
  { timeout: 180_000 },
  async ({ onTestFinished }) => {
    await using cluster = await NatsNodes.open();
    const files = workflowFiles();
    const connection = await connect({ servers: cluster.url });
    onTestFinished(files.remove);
    onTestFinished(() => connection.close());
    const { streams } = await jetstreamManager(connection);
    const packages = async () => {
      const { state } = await streams.info('SKEIN_default_DATA', { subjects_filter: '>' });
      return Object.keys(state.subjects).filter((each) => /package\.\w+\.0$/.test(each)).length;
    };
    const options = { keep: { succeededMs: 1_000 } };
    const [a, b] = [await cluster.start('a', options), await cluster.start('b', options)];
    const [short, long] = [files.make('return 1;'), files.make("return ctx.signal('go');")];
    const open = await startSuspended(a, { target: { kind: 'skill', skill: long } });
    const needed = await packages();
    const runEverywhere = async () => {
      for (const node of [a, b])
        for (const name of NAMES)
          expect(await runWorkflow(node, short, { idempotencyKey: name + node.id })).toMatchObject({
            value: 1,
          });
      expect(await packages()).toBe(needed + 1);
    };
    await runEverywhere();
    await until('the package is deleted', async () => (await packages()) === needed, 90_000);
    await runEverywhere();
    const fresh = await cluster.start('fresh');
    await Promise.all([cluster.wipe('a'), cluster.wipe('b')]);
    valueIn(await fresh.runs.signal(open, 'go', { by: 'ada', value: 7 }));
    expect(valueIn(await fresh.runs.follow(open))).toMatchObject({ value: 7 });
  },
);

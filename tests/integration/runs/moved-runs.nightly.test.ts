/** What belongs to a run follows it to its next owner, on real nodes and a real nats-server. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { runIdInPartition } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { peerKeyOf } from '../../../features/federation/envelope.ts';
import { PEER_KEY_FILE, PEERS_FILE } from '../../../features/federation/peers-file.ts';
import { realPorts } from '../../../host/index.ts';
import { keySeedOf } from '../../../runtime/data-directory/node-key-file.ts';
import { voteBytes } from '../../../sandbox/index.ts';
import { NatsNodes, ownedBy, startSuspended } from '../../support/nats-nodes.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { startPeerCluster } from '../../support/peer-clusters.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { FALSE_HELLO, tamperedNode } from '../../support/tampered-node.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const skills = skillFolders();
afterAll(() => skills.remove());
const skill = (name: string, capabilities: object, body: string): string =>
  skills.make({ name, input: true, output: true, capabilities }, { 'index.js': handlerOf(body) });
const plan = (steps: readonly object[], more: object = {}) =>
  ({ target: { kind: 'plan', plan: { plan: 'test', steps, ...more } } }) as const;

withNats.it(
  'an approval is voted on elsewhere after the node that requested it is wiped',
  async () => {
    await using cluster = await NatsNodes.open();
    const ada = peerKeyOf(realPorts.random.bytes(32));
    const files = {
      'policy.cedar': '@risk("medium") permit (principal, action == Action::"kv.set", resource);',
      'approvers.yaml': JSON.stringify({ approvers: [{ name: 'ada', publicKey: ada.text }] }),
    };
    for (const name of ['a', 'b']) cluster.dataDir(name, files);
    const [a, b] = [await cluster.start('a'), await cluster.start('b')];
    const note = skill('note', { kv: true }, 'await ctx.kv.set("key", 1); return "noted";');
    const run = await startSuspended(
      b,
      plan([{ id: 'note', skill: note }], { grants: { kv: true } }),
    );
    const [requested] = valueIn(await a.approvals.list());
    await until('the history has the request', async () => {
      const [types, left] = [new Set<string>(), new AbortController()];
      await b.runs.follow(run, ({ type }) => types.add(type) && left.abort(), left.signal);
      return types.has('run.approval');
    });
    await cluster.wipe('b');
    // A request waits for the next owner or fails, but never reports that there is no approval.
    const [listed, shown] = await until('the next owner answers', async () => {
      const answers = await Promise.all([a.approvals.list(), a.approvals.show(requested.approval)]);
      return (
        answers.every((each) => each.ok || each.error.code !== 'CLUSTER_UNAVAILABLE') && answers
      );
    });
    const [approval] = valueIn(listed);
    expect(valueIn(shown)).toEqual(requested);
    expect(approval).toEqual(requested);
    const vote = { approval: approval.approval, by: 'ada', verdict: 'approve' } as const;
    const signature = Buffer.from(ada.sign(voteBytes(approval, vote))).toString('base64');
    valueIn(await a.approvals.vote({ ...vote, signature }));
    expect(valueIn(await a.runs.follow(run))).toMatchObject({ ok: true, value: 'noted' });
  },
);

withNats.it(
  'a wrong result is revoked on the new owner of its run, and no fork reuses it',
  async () => {
    await using cluster = await NatsNodes.open();
    const terms = { audit: { low: 1e-12 }, probationCalls: 1 };
    const payer = await cluster.start('payer', { terms });
    const labels = { name: 'eve' };
    await cluster.start('eve', { cluster: { labels } }, tamperedNode('hello', FALSE_HELLO));
    const owner = await cluster.start('owner');
    const greet = (name: string) => ({
      id: 'greet',
      skill: 'hello',
      input: { name },
      place: { labels },
    });
    expect(await payer.execute(plan([greet('Ada')]))).toMatchObject({ ok: true });

    // The run executes on the payer, in a partition that then goes back to its owner.
    const lent = ownedBy(owner);
    valueIn(await owner.drain({ timeoutMs: 30_000 }));
    const partition = await until('the payer has one of the partitions', () => {
      const found = ownedBy(payer).filter((each) => lent.includes(each));
      return found.length > 0 && found;
    });
    const runId = runIdInPartition(realPorts.random, partition[0] as number, 64);
    const after = { id: 'after', skill: 'hello', input: { name: 'Bob' }, needs: ['greet'] };
    const steps = [greet('Eve'), { ...after, place: { labels } }];
    expect(await payer.execute({ ...plan(steps), runId })).toMatchObject({ ok: true });
    owner.resume();
    await until('the partitions are back', () => ownedBy(owner).length === lent.length);

    const checked = await payer.execute(plan([{ ...greet('Eve'), verify: { confidence: 1 } }]));
    expect(checked).toMatchObject({ error: { code: 'ANSWER_DOUBTED' } });
    await until(
      'the run is revoked',
      async () =>
        valueIn(await owner.query({ kind: 'run', run: runId })).run.code === 'ANSWER_REVOKED',
    );
    expect(valueIn(await owner.runs.fork(runId, { by: 'ada', from: 'after' })).kept).toEqual([]);
  },
);

withNats.it('the next owner of a failed run cancels its work on a peer cluster', async () => {
  await using cluster = await NatsNodes.open();
  const mill = await startPeerCluster('mill');
  await using _ = { [Symbol.asyncDispose]: mill.close };
  const key = peerKeyOf(valueIn(keySeedOf(cluster.dataDir('a'), realPorts.random, PEER_KEY_FILE)));
  mill.says({ offers: ['sleep'], peers: { home: { key: key.text } } });
  const millAt = (url: string) => ({
    [PEERS_FILE]: JSON.stringify({ name: 'home', peers: { mill: { key: mill.key.text, url } } }),
  });
  const keyFile = readFileSync(join(cluster.dataDir('a', millAt(mill.url)), PEER_KEY_FILE));
  cluster.dataDir('b', { ...millAt(mill.url), [PEER_KEY_FILE]: keyFile });
  await cluster.start('a');
  const b = await cluster.start('b');
  const run = await startSuspended(
    b,
    plan([{ id: 'nap', skill: 'mill:sleep', input: { for: '1h' } }]),
  );
  cluster.dataDir('b', millAt(`http://${await refusingHost()}`));
  await until('the node cannot reach the peer', async () => {
    const probe = { id: 'nap', skill: 'mill:sleep', input: { for: '1ms' } };
    const types = new Set<string>();
    const left = new AbortController();
    const hear = ({ type }: { readonly type: string }) =>
      types.add(type) && type === 'run.parked' && left.abort();
    await b.execute(plan([probe]), hear, left.signal);
    return !types.has('peer.event');
  });
  valueIn(await b.runs.cancel(run, 'ada'));
  expect(valueIn(await b.runs.follow(run))).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
  const there = async () => (await mill.runs()).at(-1);
  expect(await there()).toMatchObject({ state: 'waiting' });
  await cluster.wipe('b');
  await until(
    'the run is cancelled on the peer',
    async () => (await there())?.code === 'RUN_CANCELLED',
  );
});

withNats.it('a suspended run goes back to its workspace after a restart of its node', async () => {
  await using cluster = await NatsNodes.open();
  const a = await cluster.start('a');
  const b = await cluster.start('b');
  const file = skill(
    'file',
    { fs: 'write' },
    'return input.text ? ctx.fs.write("note", input.text).then(() => null) : ctx.fs.read("note");',
  );
  const steps = [
    { id: 'write', skill: file, input: { text: 'kept' } },
    { id: 'wait', skill: 'signal', input: { name: 'go' }, needs: ['write'] },
    { id: 'read', skill: file, input: {}, needs: ['wait'] },
  ];
  const run = await startSuspended(b, plan(steps, { grants: { fs: 'write' } }));
  await cluster.stop('b');
  await cluster.balanced();
  await cluster.start('b');
  valueIn(await a.runs.signal(run, 'go', { by: 'ada' }));
  expect(valueIn(await a.runs.follow(run))).toMatchObject({ ok: true, value: 'kept' });
});

/** Real nodes with one configuration: the cluster grows, shrinks and gets its nodes back. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { type RunId, valueIn } from '../../../contracts/index.ts';
import { defineVirtualActor, equalNodes, startNode, startNodeGroup } from '../../../entry/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { ownedBy } from '../../support/nats-nodes.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const SLOW_MS = 300_000;
const PARTITIONS = 64;
const ACTORS = 8;

const root = fs.mkdtempSync(join(tmpdir(), 'skein-elastic-'));
const joinSecretFile = join(root, 'join-secret');
const running = new Map<string, SkeinNode>();
let nats: TestNats;

const ledger = defineVirtualActor({
  kind: 'ledger',
  initial: () => ({ entries: [] as number[] }),
  receive: {
    add: (state, entry: number) => state.entries.push(entry),
    read: (state) => state.entries,
  },
});

async function start(name: string): Promise<SkeinNode> {
  const node = valueIn(
    await startNode({
      dataDir: join(root, name),
      threads: 1,
      warmHosts: 0,
      metrics: { port: 0 },
      log: { level: 'silent', format: 'json' },
      cluster: { natsUrl: nats.url, joinSecretFile },
    }),
  );
  valueIn(await node.virtual.register(ledger));
  running.set(name, node);
  return node;
}

async function stop(name: string): Promise<void> {
  await running.get(name)?.close();
  running.delete(name);
}

const nodeNamed = (name: string): SkeinNode => running.get(name) as SkeinNode;
const skein = async (...args: string[]) =>
  JSON.parse((await skeinInProcess([...args, '--json'], join(root, 'a'))).stdout);

const balanced = () =>
  until(
    'the nodes see each other and share the partitions',
    () => {
      const nodes = [...running.values()];
      const sees = (node: SkeinNode) => nodes.every(({ id }) => node.facts().members.includes(id));
      const isShared = nodes.every((node) => sees(node) && ownedBy(node).length > 0);
      return isShared && nodes.flatMap(ownedBy).length === PARTITIONS;
    },
    120_000,
  );

const readyzSays = (node: SkeinNode, status: number, text = '') =>
  until(`/readyz answers ${status} ${text}`, async () => {
    const response = await fetch(new URL('/readyz', node.metricsUrl));
    return (await response.text()).includes(text) && response.status === status;
  });

/** Sends runs and actor writes to each running node in turn, and notes the acknowledged ones. */
function startLoad() {
  const runs: RunId[] = [];
  const entries: number[] = [];
  let isStopped = false;
  const ended = (async () => {
    for (let at = 0; !isStopped; at++) {
      const node = [...running.values()][at % running.size] as SkeinNode;
      const target = { kind: 'skill', skill: 'hello' } as const;
      const [outcome, added] = await Promise.all([
        node.execute({ target, input: { name: `${at}` } }),
        node.virtual.get(ledger, `${at % ACTORS}`).ask('add', at),
      ]);
      if (outcome.ok) runs.push(outcome.runId);
      if (added.kind === 'answered') entries.push(at);
    }
  })();
  return {
    progresses: () => {
      const [ran, wrote] = [runs.length + 12, entries.length + 12];
      return until('load is served', () => runs.length > ran && entries.length > wrote, 120_000);
    },
    stop: async () => {
      isStopped = true;
      await ended;
      return { runs, entries };
    },
  };
}

withNats.describe('a cluster with a join secret', () => {
  beforeAll(async () => {
    nats = await startTestNats();
    fs.writeFileSync(joinSecretFile, (await skein('join-secret', 'generate')).secret);
  });
  afterAll(async () => {
    await Promise.all([...running.keys()].map(stop));
    await nats.close();
    fs.rmSync(root, { recursive: true, force: true });
  }, SLOW_MS);

  it(
    'starts with 3 nodes at once, grows to 6 and shrinks to 2 under load, and loses nothing',
    async () => {
      await Promise.all(['a', 'b', 'c'].map(start));
      await balanced();
      const load = startLoad();
      await load.progresses();

      fs.writeFileSync(joinSecretFile, (await skein('join-secret', 'generate')).secret);
      expect(
        (await skein('join-secret', 'rotate', joinSecretFile, '--grace', '0s')).secrets,
      ).toHaveLength(1);
      await Promise.all(['d', 'e', 'f'].map(start));
      await balanced();
      await load.progresses();

      const refused = await skein('members', 'remove', nodeNamed('f').id);
      expect(refused.error.message).toContain('would evict the running');
      const leave = async (name: string): Promise<void> => {
        const node = nodeNamed(name);
        valueIn(await node.drain({ timeoutMs: 120_000 }));
        running.delete(name);
        await node.close();
        fs.rmSync(join(root, name), { recursive: true });
      };
      await Promise.all(['b', 'c', 'e', 'f'].map(leave));
      expect((await skein('members', 'remove', '--stopped')).removed).toHaveLength(4);
      await balanced();
      await load.progresses();

      const { runs, entries } = await load.stop();
      const survivor = nodeNamed('d');
      for (const run of runs)
        expect(await survivor.query({ kind: 'run', run })).toMatchObject({
          value: { run: { state: 'succeeded' } },
        });
      const stored: number[] = [];
      for (let key = 0; key < ACTORS; key++) {
        const read = await survivor.virtual.get(ledger, `${key}`).ask('read');
        stored.push(...read.value);
      }
      expect(stored).toEqual(expect.arrayContaining(entries));
      expect(new Set(stored).size).toBe(stored.length);
      expect((await skein('members')).members).toMatchObject([
        { isRunning: true },
        { isRunning: true },
      ]);
      for (const node of running.values()) await readyzSays(node, 200);
    },
    SLOW_MS,
  );

  it('takes back a node that has only an old copy of its key, and reports a second one with that key', {
    ...NIGHTLY,
    timeout: SLOW_MS,
  }, async () => {
    await Promise.all(['a', 'd'].filter((name) => !running.has(name)).map(start));
    await balanced();
    const key = fs.readFileSync(join(root, 'd', 'node.key'));
    const withKey = (name: string): Promise<SkeinNode> => {
      fs.mkdirSync(join(root, name), { mode: 0o700 });
      fs.writeFileSync(join(root, name, 'node.key'), key, { mode: 0o600 });
      return start(name);
    };
    const { id } = nodeNamed('d');
    // The other node sees incarnation 3, and the copy would continue with 2.
    for (let restart = 0; restart < 2; restart++) {
      await stop('d');
      await start('d');
      await balanced();
    }
    await stop('d');
    const returned = await withKey('returned');
    expect(returned.id).toBe(id);
    await balanced();
    for (let actor = 0; actor < ACTORS; actor++)
      expect(await returned.virtual.get(ledger, `${actor}`).ask('read')).toMatchObject({
        kind: 'answered',
      });
    await readyzSays(returned, 200);

    await withKey('twin');
    await readyzSays(returned, 503, "another process has started with this node's key");
    await Promise.all(['returned', 'twin'].map(stop));
  });

  it(
    'admits a node group, and reports a revoked secret and a forced removal in /readyz',
    async () => {
      const joinSecret = fs.readFileSync(joinSecretFile, 'utf8');
      const settings = {
        nats: nats.url,
        joinSecret,
        threads: 1,
        unsupervised: 0,
        log: 'silent',
      } as const;
      const group = valueIn(
        await startNodeGroup({ dataDir: join(root, 'group'), nodes: equalNodes(1), settings }),
      );
      onTestFinished(group.stop);
      const node = nodeNamed('a');
      await until(
        "the group's node is a member",
        () => group.supervisor.nodes().some((each) => node.facts().members.includes(each.node)),
        120_000,
      );

      const next = join(root, 'next-secret');
      fs.writeFileSync(next, (await skein('join-secret', 'generate')).secret);
      await skein('join-secret', 'rotate', next, '--grace', '0s');
      await readyzSays(node, 200, 'does not accept the configured join secret');
      await skein('members', 'remove', node.id, '--force');
      await readyzSays(node, 503, 'it has been removed from the cluster');
    },
    SLOW_MS,
  );
});

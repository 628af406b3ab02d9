import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import type { CorrelationId, Result, RunId, ThreadName } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import { type ActorContext, type ActorRef, defineActor } from '../../kernel/index.ts';
import type { NodeOptions, SkeinNode } from '../../runtime/index.ts';
import { FIXTURE_ACTORS } from '../fixtures/actors.ts';
import { enlist } from '../support/enlist.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { refusingHost } from '../support/own-addresses.ts';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const nodes: SkeinNode[] = [];
const servers: TestNats[] = [];
const data = dataDir();

afterEach(async () => {
  for (const node of nodes.splice(0).reverse()) await node.close();
  for (const server of servers.splice(0)) await server.close();
});
afterAll(() => data.remove());

function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.error.message);
  return result.value;
}

async function begin(
  cluster: NonNullable<NodeOptions['cluster']>,
  folder = 'memory',
): Promise<SkeinNode> {
  const node = unwrap(await startNode({ dataDir: folder, threads: 1, warmHosts: 0, cluster }));
  nodes.push(node);
  return node;
}

async function pair() {
  const alpha = await begin({ name: 'pair' });
  const beta = await begin({ join: unwrap(alpha.invite('beta')) });
  return { alpha, beta };
}

const echo = defineActor({
  kind: 'echo',
  initial: () => undefined,
  receive: { say: (_state, what: unknown) => what },
});

const launcher = defineActor({
  kind: 'launcher',
  initial: () => undefined,
  receive: {
    start: (_state, _none: undefined, ctx: ActorContext) =>
      ctx.spawnOn({ url: FIXTURE_ACTORS, exportName: 'echo' }, undefined, {
        thread: 't1' as ThreadName,
      }).address,
  },
});

/** Starts an echo actor on a worker thread of `there`, and returns a ref to it for `here`. */
async function startWorker(here: SkeinNode, there: SkeinNode): Promise<ActorRef> {
  const started = await there.system.ask(
    there.system.spawn(launcher, undefined),
    'start',
    undefined,
  );
  if (started.kind !== 'answered') throw new Error(started.error.message);
  return unwrap(here.system.refAt(started.value));
}

withNats.describe('nodes of one cluster', () => {
  it('exchange messages between threads, over a direct link on one machine', async () => {
    const { alpha, beta } = await pair();
    const worker = await startWorker(alpha, beta);
    expect(await alpha.system.ask(worker, 'say', 'hello')).toEqual({
      kind: 'answered',
      value: 'hello',
    });
    const isDirect = async () => {
      const { cluster } = await alpha.status();
      return cluster?.peers.some(({ path, thread }) => path === 'unix' && thread === 't1');
    };
    // Attempts back off, and some fail on a busy machine.
    await until('the link is direct', isDirect, 120_000);
    expect(await alpha.system.ask(worker, 'say', 'again')).toMatchObject({ value: 'again' });
    for (const part of ['kv', 'skills', 'delegator', 'effects', 'policy', 'audit']) {
      const own = unwrap(alpha.system.refAt(`skein://${beta.id}/main/root/${part}`));
      const answer = await alpha.system.ask(own, 'counts', undefined);
      expect(answer).toMatchObject({ kind: 'not-delivered', error: { code: 'ACTOR_PRIVATE' } });
    }
    const { cluster, readiness } = await beta.status();
    expect(readiness).toMatchObject({ isReady: true, reasons: [] });
    expect(cluster).toMatchObject({ name: 'pair', isConnected: true });
    expect(cluster?.peers).toContainEqual(
      expect.objectContaining({ from: 't1', node: alpha.id, thread: 'main' }),
    );
  });

  it('reject the messages and halt orders of an uninvited node on the same NATS', async () => {
    const nats = await startTestNats();
    servers.push(nats);
    const alpha = await begin({ name: 'list', natsUrl: nats.url });
    // A member list of its own bypasses the check that refuses a stranger at startup.
    const folder = join(data.path, 'stranger/node');
    const own = { name: 'list', natsUrl: nats.url, memberKeysFile: enlist(folder) };
    const stranger = await begin(own, folder);
    const { address } = alpha.system.spawn(echo, undefined, { name: 'echo' });
    const say = (node: SkeinNode, timeoutMs: number) =>
      node.system.ask(unwrap(node.system.refAt(address)), 'say', 'hello', { timeoutMs });
    expect(await say(stranger, 500)).toMatchObject({ kind: expect.not.stringMatching('answered') });
    const order = { scope: { kind: 'all' }, reach: 'cluster', reason: 'mine', by: 'me' } as const;
    expect(await stranger.halts.order(order, 500)).toMatchObject({ ok: true });
    const run = { target: { kind: 'skill', skill: 'hello' }, input: { name: 'you' } } as const;
    expect(await alpha.execute(run)).toMatchObject({ ok: true });
    const { cluster, halts } = await alpha.status();
    expect(cluster?.refused).toMatchObject({ 'wrong key': expect.any(Number) });
    expect(cluster?.members.map(({ node }) => node)).toEqual([alpha.id]);
    expect(halts.standing).toEqual([]);
    const beta = await begin({ join: unwrap(alpha.invite('beta')) });
    expect(await say(beta, 60_000)).toEqual({ kind: 'answered', value: 'hello' });
  });

  it('keep their IDs when they restart on the same data directory', async () => {
    const once = async () => {
      const folder = `${data.path}/again`;
      const node = unwrap(await startNode({ dataDir: folder, threads: 1, warmHosts: 0 }));
      const { address, incarnation } = node.system.spawn(echo, undefined, { name: 'echo' });
      await node.close();
      return { address, incarnation };
    };
    const [first, second] = [await once(), await once()];
    expect(second.address).toBe(first.address);
    expect(second.incarnation).toBeGreaterThan(first.incarnation + 2 ** 32);
  });

  it('propagate one trace across nodes', async () => {
    const { alpha, beta } = await pair();
    const worker = await startWorker(alpha, beta);
    const correlationId = 'a'.repeat(32) as CorrelationId;
    const trace = { correlationId, spanId: 'b'.repeat(16), sampled: true };
    const answer = await alpha.system.ask(worker, 'say', 'traced', { trace });
    expect(answer).toMatchObject({ kind: 'answered', value: 'traced' });
    const near = (await alpha.trace(correlationId)).map(({ name }) => name);
    const far = (await beta.trace(correlationId)).map(({ name }) => name);
    expect(near.some((name) => name.startsWith('ask say'))).toBe(true);
    expect(far).toContain(`thread hop ${alpha.id}/main > t1`);
  });

  it("can query and control each other's runs", async () => {
    const { alpha, beta } = await pair();
    // A node executes its own runs only once it holds partitions, which may be after its start.
    await until(
      'beta holds partitions',
      async () => (await beta.status()).partitions?.owned.length,
    );
    const begin = (node: SkeinNode, name: string) =>
      new Promise<RunId>((started) => {
        const target = { kind: 'skill', skill: 'signal' } as const;
        const request = { target, input: { name }, labels: { team: name } };
        void node.execute(request, (event) => {
          if (event.type === 'run.started') started(event.runId);
        });
      });
    const [here, there] = [await begin(alpha, 'a'), await begin(beta, 'b')];
    for (const node of [alpha, beta]) {
      const ids = await until('the node lists both runs', async () => {
        const runs = unwrap(await node.query({ kind: 'runs' }));
        return runs.length === 2 && runs.map(({ runId }) => runId);
      });
      expect(ids.toSorted()).toEqual([here, there].toSorted());
      const found = unwrap(await node.query({ kind: 'runs', label: 'team=b' }));
      expect(found).toMatchObject([{ runId: there, node: beta.id }]);
      expect(unwrap(await node.query({ kind: 'run', run: there })).waits).toHaveLength(1);
    }
    const events: string[] = [];
    const followed = alpha.runs.follow(there, ({ type }) => events.push(type));
    unwrap(await alpha.runs.signal(there, 'b', { by: 'ada', value: 7 }));
    expect(await followed).toMatchObject({ value: { ok: true, value: 7 } });
    expect([events[0], events.at(-1)]).toEqual(['run.started', 'run.completed']);
    unwrap(await beta.runs.cancel(here, 'ada'));
    expect(await alpha.runs.follow(here)).toMatchObject({ value: { ok: false } });
  });

  it('fail with PEER_LOST for an unreachable node, and reach a node that joins later', async () => {
    const { alpha } = await pair();
    const ghost = unwrap(alpha.system.refAt('skein://n-aaaaaaaaaaaaaaaa/main/root/echo'));
    const asked = await alpha.system.ask(ghost, 'say', 1, { timeoutMs: 20_000 });
    expect(asked).toMatchObject({ kind: 'unknown', error: { code: 'PEER_LOST' } });
    const gamma = await begin({ join: unwrap(alpha.invite('gamma')) });
    const target = gamma.system.spawn(echo, undefined, { name: 'echo' });
    const ref = unwrap(alpha.system.refAt(target.address));
    expect(await alpha.system.ask(ref, 'say', 2)).toMatchObject({ value: 2 });
  });

  it('do not receive messages from a cluster with another name', async () => {
    const nats = await startTestNats();
    servers.push(nats);
    const alpha = await begin({ name: 'pair', natsUrl: nats.url });
    const other = await begin({ name: 'other', natsUrl: nats.url });
    const target = other.system.spawn(echo, undefined, { name: 'echo' });
    const ref = unwrap(alpha.system.refAt(target.address));
    const asked = await alpha.system.ask(ref, 'say', 1, { timeoutMs: 1_000 });
    expect(asked).toMatchObject({ kind: 'unknown', error: { code: 'ASK_TIMEOUT' } });
  });
});

describe('skein up --cluster', () => {
  withNats.it('starts a nats-server when none is given, and status shows the cluster', async () => {
    const node = startSkein(['up', '--json', '--cluster', 'shown', '--threads', '1'], data.path);
    let output = '';
    node.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    await until('the node is ready', () => output.includes('"ready"'));
    expect(output).toMatch(/"name":"NATS at nats:\/\/127\.0\.0\.1:\d+"/);
    const { stdout } = await skein(['status'], data.path);
    expect(stdout).toMatch(/cluster shown {2}NATS connected at nats:\/\/127\.0\.0\.1:\d+/);
    const ended = finished(node);
    node.kill('SIGINT');
    expect((await ended).code).toBe(0);
  });

  withNats.it('tracks members that join, are killed and leave', async () => {
    const alpha = await begin({ name: 'members' });
    const seen = async () => (await alpha.status()).cluster?.members ?? [];
    const other = dataDir();
    const invitation = unwrap(alpha.invite('other'));
    const node = startSkein(['up', '--json', '--join', invitation, '--threads', '1'], other.path);
    let output = '';
    node.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    await until('the node is ready', () => output.includes('"ready"'));
    await until('both nodes are members', async () => (await seen()).length === 2);
    expect((await skein(['status'], other.path)).stdout).toMatch(/ of 1 node ready, 1 guest/);
    const { stdout } = await skein(['status', 'self'], other.path);
    // On a busy machine, a warning about the node's own health can follow the count.
    expect(stdout).toMatch(/ 2 members\b/);
    expect(stdout).toMatch(/member n-\w+ \([\w-]+\) {2}alive, load 0/);
    const killed = finished(node);
    node.kill('SIGKILL');
    await killed;
    await until('the node is declared dead', async () => (await seen()).length === 1);
    other.remove();

    const beta = await begin({ join: unwrap(alpha.invite('beta')) });
    await until('the next node has joined', async () => (await seen()).length === 2);
    nodes.pop();
    await beta.close();
    await until('the node has left', async () => (await seen()).length === 1);
  });

  it('names the invalid setting and exits with the matching code', async () => {
    const name = await skein(['up', '--cluster', 'no.dots'], data.path);
    expect(name).toMatchObject({ code: 2 });
    expect(name.stderr).toContain('cluster');
    const other = dataDir();
    const list = join(other.path, 'member-keys');
    writeFileSync(list, '\nno-key\n');
    const key = await skein(['up', '--cluster', 'c'], other.path);
    expect(key).toMatchObject({ code: 2 });
    expect(key.stderr).toContain(`${list}, line 2: found "no-key"`);
    other.remove();
    const nats = await skein(['up', '--nats', `nats://${await refusingHost()}`], data.path);
    expect(nats).toMatchObject({ code: 3 });
    expect(nats.stderr).toContain('NATS is unavailable');
  });
});

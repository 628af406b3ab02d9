/** A real `skein worker` process that serves two real nodes, through a proxy that records what it is sent. */
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { decodeValue, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { metricAt } from '../../support/scrape.ts';
import { dataDir, finished, skein, startSkein } from '../../support/skein-command.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { runWorkflow, workflowFiles } from '../../support/workflows.ts';

const SECRET = 'a-secret-of-the-cluster';
const POLICY = `forbid (principal, action == Action::"run", resource) when { principal.name == "summarize" };`;

withNats.describe('a real worker', { timeout: 180_000 }, () => {
  const [home, skills, workflows] = [dataDir(), skillFolders(), workflowFiles()];
  const received: Buffer[] = [];
  const sockets = new Set();
  let nodes: NatsNodes;
  let hub: SkeinNode;
  let other: SkeinNode;
  let keys: ApiKeys;
  let proxy: ReturnType<typeof createServer>;
  let worker: { id: string; ended: ReturnType<typeof finished> };

  const listed = async (node = other) => valueIn(await node.workers.list());
  const wasSent = (text: string) => Buffer.concat(received).includes(text);
  async function run(skill: string, input, more = {}) {
    const plan = {
      plan: 'test',
      steps: [{ id: 'a', skill, input, place: { worker: true }, ...more }],
    };
    const events = [];
    const outcome = await other.execute({ target: { kind: 'plan', plan } }, (each) =>
      events.push(each),
    );
    const thread = events.find(({ type }) => type === 'attempt.succeeded')?.thread;
    return { ...outcome, on: thread?.split('/')[0] };
  }

  beforeAll(async () => {
    nodes = await NatsNodes.open();
    const dataDir = nodes.dataDir('hub', { 'policy.cedar': POLICY });
    hub = await nodes.start('hub', { http: { port: 0 }, metrics: { port: 0 } });
    other = await nodes.start('other');
    await skein(['secrets', 'set', 'token', '--share', 'all'], dataDir, SECRET);
    keys = new ApiKeys(dataDir, realPorts);
    const key = valueIn(
      keys.create({ name: 'ada', tenant: 'default', role: 'worker', expiresAtMs: null }),
    );
    writeFileSync(join(skills.root, 'key'), key);
    proxy = createServer((client) => {
      const server = connect(Number(new URL(hub.httpUrl).port), '127.0.0.1');
      server.on('data', (bytes) => received.push(bytes));
      for (const [from, to] of [
        [client, server],
        [server, client],
      ]) {
        sockets.add(from);
        from
          .on('error', () => {})
          .on('close', () => to.destroy())
          .pipe(to);
      }
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    const url = `http://127.0.0.1:${proxy.address().port}`;
    const child = startSkein(
      ['worker', url, '--key-file', join(skills.root, 'key'), '--label', 'os=test'],
      home.path,
    );
    const ended = finished(child);
    const [{ node: id }] = await until(
      'the worker is listed',
      async () => (await listed()).length > 0 && listed(),
      120_000,
    );
    worker = { id, ended };
  }, 300_000);

  afterAll(async () => {
    for (const each of [home, skills, workflows]) each.remove();
    for (const socket of sockets) socket.destroy();
    proxy.close();
    await nodes[Symbol.asyncDispose]();
  });

  it('runs a skill that it has never had, with timers, randomness and a large value', async () => {
    const source = `export default async ({ text }) => {
      await new Promise((done) => setTimeout(done, 5));
      return { length: text.length, text, id: crypto.randomUUID(), random: Math.random(), at: Date.now() };
    };`;
    const folder = skills.make(
      { input: true, output: true, resources: { cpuMs: 10_000 } },
      { 'index.ts': source },
    );
    const text = 'é'.repeat(400_000);
    const outcome = await run(folder, { text }, { verify: { confidence: 1 } });
    expect([outcome.error, outcome.on]).toEqual([undefined, worker.id]);
    expect(outcome.value.text === text).toBe(true);
  });

  it('runs the first execution of a step with replicas', async () => {
    const outcome = await run('hello', { name: 'Ada' }, { verify: { replicas: 2, quorum: 2 } });
    expect([outcome.error, outcome.on]).toEqual([undefined, worker.id]);
  });

  it('runs the calls of a workflow', async () => {
    const file = workflows.make(
      `return ctx.call('hello', { name: 'Workflow' }, { place: { worker: true, labels: { os: 'test' } } });`,
    );
    expect(decodeValue(valueIn(await runWorkflow(other, file)))).toEqual({
      greeting: 'Hello, Workflow!',
    });
    expect(wasSent('"name":"Workflow"')).toBe(true);
  });

  it('is listed and counted', async () => {
    const { stdout } = await skein(['workers'], nodes.dataDir('hub'));
    expect(stdout).toMatch(new RegExp(`${worker.id} +worker/ada +default +127.0.0.1 .* os=test`));
    expect(await metricAt(hub.metricsUrl, 'skein_workers')).toBe(1);
  });

  it('gets no call that requests a capability, that the policy forbids, or that is halted', async () => {
    expect((await run('http_call', { url: 'unsent' })).error.code).toBe('SKILL_REFUSED');
    expect((await run('summarize', { text: 'unsent' })).error.code).toBe('POLICY_DENIED');
    await skein(['halt', '--skill', 'halted', '--reason', 'test'], nodes.dataDir('hub'));
    const halted = skills.make(
      { name: 'halted', input: true },
      { 'index.ts': 'export default () => 1;' },
    );
    expect((await run(halted, 'unsent')).error.code).toBe('HALTED');
    expect(wasSent('unsent')).toBe(false);
  });

  it('is no member: it is not in gossip and owns no partition', async () => {
    for (const node of [hub, other])
      expect(node.facts().members.toSorted()).toEqual([hub.id, other.id].sort());
    await nodes.balanced();
    const status = JSON.parse((await skein(['status', '--json'], home.path)).stdout);
    expect(JSON.stringify(status)).toContain('"cluster":null');
  });

  it('receives no secret, no way to reach NATS and no other call', async () => {
    expect((await run('hello', { name: 'Not for workers' }, { place: {} })).ok).toBe(true);
    expect((await run('hello', { name: 'For workers' })).on).toBe(worker.id);
    const { secret } = JSON.parse(readFileSync(join(nodes.dataDir('hub'), 'cluster.json'), 'utf8'));
    const texts = [secret, SECRET, new URL(nodes.url).host, 'Not for workers', 'For workers'];
    expect(texts.map(wasSent)).toEqual([false, false, false, false, true]);
    expect(
      readdirSync(home.path).filter((name) => /cluster\.json|member|creds/.test(name)),
    ).toEqual([]);
  });

  it("does not start on a cluster's data directory", async () => {
    const args = ['worker', hub.httpUrl, '--key-file', join(skills.root, 'key')];
    expect((await skein(args, nodes.dataDir('other'))).stderr).toContain('belongs to a cluster');
  });

  it('reconnects under the same ID', async () => {
    const [before] = await listed();
    for (const socket of sockets) socket.destroy();
    await until(
      'it has reconnected',
      async () => (await listed())[0]?.connectedAtMs > before.connectedAtMs,
    );
    expect((await run('hello', { name: 'Again' })).on).toBe(worker.id);
  });

  it('takes a seat of the open cohort, so that the next worker is refused', async () => {
    const cohorts = { cohorts: [{ name: 'canary', nodes: 3 }], keptFor: '1d' };
    const data = nodes.dataDir('hub', { 'cohorts.yaml': JSON.stringify(cohorts) });
    const { stdout } = await skein(['cohort', 'status', '--json'], data);
    expect(JSON.parse(stdout)).toMatchObject({ taken: 3, workers: 1, alive: 3 });
    const args = ['worker', hub.httpUrl, '--key-file', join(skills.root, 'key')];
    const { stderr } = await skein(args, join(skills.root, 'late'));
    expect(stderr).toContain('all 3 seats of cohort canary are taken');
  });

  it('is in the audit log, and exits when its key is revoked', async () => {
    expect((await skein(['audit'], nodes.dataDir('hub'))).stdout).toContain('connectWorker');
    valueIn(keys.revoke('ada'));
    const { code, stderr } = await worker.ended;
    expect([code, stderr]).toEqual([2, expect.stringContaining('API_KEY_REFUSED')]);
    await until('it is no longer listed', async () => (await listed()).length === 0);
  });
});

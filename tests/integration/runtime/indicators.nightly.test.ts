/** The series behind the objectives and the conditions of `/readyz`, on real nodes. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json as readJson } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { type Json, valueIn } from '../../../contracts/index.ts';
import { equalNodes, startNodeGroup } from '../../../entry/index.ts';
import { startNode } from '../../../entry/start.ts';
import { defineActor } from '../../../kernel/index.ts';
import { objectivesOf } from '../../../ops/alerts/objectives.ts';
import { DEFAULT_TARGETS } from '../../../ops/alerts/targets.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { promtoolComplaints, startPrometheus } from '../../support/prometheus.ts';
import { metricAt, readyzAt } from '../../support/scrape.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const root = dataDir();
afterAll(() => root.remove());

const LLM = { llm: { models: ['small', 'unknown'], maxTokens: 10 } };
const optionsOf = (name: string): NodeOptions => ({
  dataDir: join(root.path, name),
  threads: 1,
  warmHosts: 0,
  metrics: { port: 0 },
  log: { level: 'silent', format: 'json' },
});
const run = (node: SkeinNode, skill: string, input: Json) =>
  node.execute({ target: { kind: 'skill', skill }, input, grants: LLM });

function skillFolder(name: string, version: string, body: string): string {
  const folder = join(root.path, `${name}-${version}`);
  const manifest = { name, version, description: name, input: true, output: true };
  mkdirSync(folder);
  writeFileSync(join(folder, 'skill.json'), JSON.stringify({ ...manifest, capabilities: LLM }));
  writeFileSync(join(folder, 'index.js'), `export default async (input, ctx) => ${body};\n`);
  return folder;
}

describe('a single node', { timeout: 120_000 }, () => {
  /** Responds with the status that the prompt names. */
  const provider = createServer(async (request, response) => {
    const { messages } = (await readJson(request)) as { messages: [{ content: string }] };
    response.writeHead(Number(messages[0].content));
    response.end(JSON.stringify({ choices: [{ message: { content: 'yes' } }] }));
  });
  let node: SkeinNode;
  const metric = (name: string, labels?: Record<string, string>) =>
    metricAt(node.metricsUrl, name, labels);
  const skein = (...args: string[]) => skeinInProcess(args, join(root.path, 'single'));

  beforeAll(async () => {
    await new Promise<void>((resolve) => provider.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}/`;
    const effects = { llm: { small: { url, privateAddresses: true } } };
    const skillFolders = [skillFolder('complete', '1.0.0', 'ctx.llm.complete(input)')];
    node = valueIn(
      await startNode({ ...optionsOf('single'), control: true, effects, skillFolders }),
    );
  }, 120_000);
  afterAll(async () => {
    await node.close();
    provider.close();
  });

  it('reports the share of slow runs in skein slo, and the other objectives', async () => {
    for (const name of ['Ada', 'Grace'])
      expect(await run(node, 'hello', { name })).toMatchObject({ ok: true });
    const latencyWith = async (threshold: string) => {
      const { stdout } = await skein('slo', '--latency-threshold', threshold, '--json');
      return JSON.parse(stdout).objectives[1].levels['last hour'];
    };
    expect(await latencyWith('5m')).toMatchObject({ runs: 2, notWell: 0 });
    expect(await latencyWith('1ms')).toMatchObject({ runs: 2, notWell: 2 });
    const { stdout } = await skein('slo', '--delivery-objective', '99.99');
    expect(stdout).toContain('Objective: 95 % of runs finish within 10 s');
    expect(stdout).toMatch(/99\.99 % of actor messages[a-z ]* +\d+ +0 +100\.00 % +0 % used/);
  });

  it('counts delivered and undelivered messages', async () => {
    expect(await metric('skein_messages_total', { outcome: 'delivered' })).toBeGreaterThan(0);
    expect(await metric('skein_messages_total', { outcome: 'undelivered' })).toBe(0);
    const definition = defineActor({
      kind: 'full',
      initial: () => ({}),
      receive: { note: () => undefined },
      mailbox: { capacity: 2 },
    });
    const actor = node.system.spawn(definition, undefined);
    for (let sent = 0; sent < 5; sent++) node.system.tell(actor, 'note');
    expect(await metric('skein_messages_total', { outcome: 'undelivered' })).toBe(3);
  });

  it('counts and times the calls of configured models', async () => {
    const ask = (model: string, content: string) =>
      run(node, 'complete', { model, messages: [{ role: 'user', content }] });
    for (const status of ['200', '200', '401']) await ask('small', status);
    await ask('unknown', '200');
    expect(await metric('skein_llm_calls_total', { model: 'small', code: 'OK' })).toBe(2);
    expect(await metric('skein_llm_calls_total', { code: 'SERVICE_REFUSED' })).toBe(1);
    expect(await metric('skein_llm_calls_total')).toBe(3);
    expect(await metric('skein_llm_call_duration_seconds_count')).toBe(3);
  });

  it('counts promotions, rollbacks and refusals, but no dry run', async () => {
    for (const version of ['1.0.0', '2.0.0'])
      valueIn(await node.register(valueIn(await node.describe(skillFolder('one', version, '1')))));
    expect(await skein('skills', 'promote', 'one@2.0.0', '--dry-run')).toMatchObject({ code: 1 });
    expect(await skein('skills', 'promote', 'one@2.0.0')).toMatchObject({ code: 1 });
    await skein('skills', 'promote', 'one@2.0.0', '--force', 'a test');
    await skein('skills', 'rollback', 'one');
    const outcomes = ['refused', 'promoted', 'rolled_back', 'failed'];
    const counts = outcomes.map((outcome) => metric('skein_promotions_total', { outcome }));
    // The first promotion also records the version that was in use.
    expect(await Promise.all(counts)).toEqual([1, 2, 1, 0]);
    expect(await promtoolComplaints(await (await fetch(node.metricsUrl ?? '')).text())).toBe('');
  });

  it('gives Prometheus the series of every indicator that needs no cluster', async () => {
    const bell = defineVirtualActor({
      kind: 'bell',
      initial: () => ({}),
      receive: { ring: () => 1 },
    });
    valueIn(await node.virtual.register(bell));
    await node.virtual.get(bell, 'front').ask('ring', null, { timeoutMs: 60_000 });
    expect(await run(node, 'file_parse', { name: 'a.txt', text: 'tea' })).toMatchObject({
      ok: true,
    });
    const { objectives } = JSON.parse((await skein('slo', '--json')).stdout);
    const eventsOf = (wanted: string) =>
      objectives.find(({ name }) => name === wanted).levels['last hour'].runs;
    expect(['turns', 'ingestion', 'model-latency'].map(eventsOf)).toEqual([1, 1, 3]);
    const prometheus = await startPrometheus([node.metricsUrl ?? ''], join(root.path, 'tsdb'));
    onTestFinished(prometheus.stop);
    for (const { name, bad, all } of objectivesOf(DEFAULT_TARGETS))
      if (name !== 'delegation')
        await until(
          `the indicator of ${name} has a value`,
          async () => (await prometheus.query(`${bad('5m')} + ${all('5m')}`))[0],
          60_000,
        );
  });

  it('reports exactly its failed starts after the next successful one', async () => {
    const options = optionsOf('starts');
    const taken = { port: Number(new URL(node.metricsUrl ?? '').port) };
    const beforeSeconds = Math.floor(Date.now() / 1_000);
    for (let attempt = 0; attempt < 7; attempt++)
      expect(await startNode({ ...options, metrics: taken })).toMatchObject({
        error: { code: 'PORT_UNAVAILABLE' },
      });
    for (let restart = 0; restart < 2; restart++) {
      const { metricsUrl, close } = valueIn(await startNode(options));
      expect(await startNode(options)).toMatchObject({ error: { code: 'NODE_RUNNING' } });
      const count = await metricAt(metricsUrl, 'skein_failed_starts_total');
      const last = await metricAt(metricsUrl, 'skein_last_failed_start_timestamp_seconds');
      await close();
      expect(count).toBe(7);
      expect(last).toBeGreaterThanOrEqual(beforeSeconds);
    }
  });
});

withNats.it(
  "a group's first node reports the failed starts of its supervisor",
  async () => {
    const free = createServer();
    await new Promise<void>((resolve) => free.listen(0, '127.0.0.1', resolve));
    const { port: metricsPort } = free.address() as AddressInfo;
    await new Promise((resolve) => free.close(resolve));
    const settings = { threads: 1, unsupervised: 0, log: 'silent', metricsPort } as const;
    const options = { dataDir: join(root.path, 'group'), nodes: equalNodes(1) };
    const joinSecretFile = join(root.path, 'missing-secret');
    const failed = await startNodeGroup({ ...options, settings: { ...settings, joinSecretFile } });
    expect(failed.ok).toBe(false);
    const group = valueIn(await startNodeGroup({ ...options, settings }));
    onTestFinished(group.stop);
    valueIn(await group.supervisor.ready());
    const url = `http://127.0.0.1:${metricsPort}/metrics`;
    expect(await metricAt(url, 'skein_failed_starts_total')).toBe(1);
  },
  120_000,
);

withNats.describe('a node of a cluster', { timeout: 120_000 }, () => {
  const PERMIT = 'permit (principal, action, resource);\n';
  let cluster: NatsNodes;
  let node: SkeinNode;
  const metric = (name: string, labels?: Record<string, string>) =>
    metricAt(node.metricsUrl, name, labels);
  const readyzSays = (text: RegExp) =>
    until(`/readyz says ${text}`, async () => text.test(await readyzAt(node.metricsUrl)), 60_000);

  beforeAll(async () => {
    cluster = await NatsNodes.open();
    cluster.dataDir('a', { 'policy.cedar': PERMIT });
    node = await cluster.start('a', { metrics: { port: 0 } });
    await cluster.start('b');
  }, 120_000);
  afterAll(() => cluster?.[Symbol.asyncDispose](), 120_000);

  it('counts delegated calls, and delivers every message while it is healthy', async () => {
    const step = {
      id: 'greet',
      skill: 'hello',
      input: { name: 'Ada' },
      place: { elsewhere: true },
    };
    const plan = { plan: 'away', steps: [step] };
    expect(await node.execute({ target: { kind: 'plan', plan } })).toMatchObject({ ok: true });
    expect(await metric('skein_delegations_total', { outcome: 'completed' })).toBe(1);
    expect(await metric('skein_delegations_total', { outcome: 'unknown' })).toBe(0);
    expect(await metric('skein_messages_total', { outcome: 'undelivered' })).toBe(0);
    const timed = await node.query({ kind: 'ends', sinceMs: 0, withinMs: 0 });
    expect(valueIn(timed)).toEqual({ slower: 1 });
  });

  it('stays ready with configuration drift, and reports it', async () => {
    expect(await metric('skein_config_drift_items')).toBe(0);
    const policy = `${PERMIT}// Changed.\n`;
    valueIn(await node.config.apply({ items: { policy }, by: 'ada' }));
    await readyzSays(/^200 ok\nwarning: configuration drift: policy$/);
    expect(await metric('skein_config_drift_items')).toBe(1);
    cluster.dataDir('a', { 'policy.cedar': policy });
    await readyzSays(/^200 ok$/);
  });

  it('is not ready while NATS has lost the shared state, and its metrics show that', async () => {
    expect(await metric('skein_shared_state_lost')).toBe(0);
    await cluster.wipeNats();
    await readyzSays(/^503 .*missing or was rolled back/s);
    expect(await metric('skein_shared_state_lost')).toBe(1);
    await cluster.acceptLoss();
    await readyzSays(/^200/);
    expect(await metric('skein_shared_state_lost')).toBe(0);
  });
});

/** A node's audit log, approvals and ledger outlive its disk. Each node has its own directory. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { startControlServer } from '../../../api/index.ts';
import { isInCluster } from '../../../cluster/join/cluster-file.ts';
import { failure, type LogStore, success, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { type NodePorts, realNode } from '../../../runtime/node-ports.ts';
import { decisionIn } from '../../../sandbox/index.ts';
import { makeSignerKey } from '../../../skills/index.ts';
import { keyText } from '../../../transport/index.ts';
import { acceptLossAt } from '../../support/accept-loss.ts';
import { startArrivals } from '../../support/busy-skills.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { deposit } from '../../support/ledger-harness.ts';
import { type NatsCluster, startNatsCluster } from '../../support/nats-cluster.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { dataDir, skein, startSkeinUp } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const TEST_MS = 100_000;
const data = dataDir();
const at = (...names: string[]): string => join(data.path, ...names);
const arrivals = await startArrivals();
const closers: (() => Promise<unknown>)[] = [];
let nats: NatsCluster;
let approvers: string;

beforeAll(async () => {
  nats = await startNatsCluster(1);
  mkdirSync(at('poster'));
  const manifest = {
    name: 'poster',
    version: '1.0.0',
    description: 'Posts.',
    input: true,
    output: true,
  };
  const capabilities = { http: { hosts: [arrivals.host], methods: ['POST', 'PUT', 'DELETE'] } };
  const resources = { cpuMs: 10_000, wallMs: 120_000 };
  writeFileSync(
    at('poster', 'skill.json'),
    JSON.stringify({ ...manifest, capabilities, resources }),
  );
  writeFileSync(
    at('poster', 'index.js'),
    handlerOf('return (await ctx.http.request(input)).status;'),
  );
  const key = valueIn(await makeSignerKey(at('ada.key'), realPorts.random));
  approvers = `approvers:\n  - name: ada\n    publicKey: ${keyText(key.publicKey)}\n`;
});
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});
afterAll(async () => {
  await nats.close();
  arrivals.close();
  data.remove();
});

const POLICY = `permit (principal, action == Action::"http.request", resource) when { context.method == "POST" };
@risk("medium") permit (principal, action == Action::"http.request", resource) when { context.method == "PUT" };`;

/** The first node of a test founds a cluster of its name. */
async function start(name: string, first?: Pick<SkeinNode, 'invite'>, ports = realNode) {
  const dataDir = at(name);
  mkdirSync(dataDir, { recursive: true });
  writeFileSync(at(name, 'approvers.yaml'), approvers);
  writeFileSync(at(name, 'policy.cedar'), POLICY);
  const joining = () =>
    first ? { join: valueIn(first.invite(name)) } : { name, natsUrl: nats.urls[0] ?? '' };
  const cluster = isInCluster(dataDir) ? {} : joining();
  const log = { level: 'silent', format: 'json' } as const;
  const options = { dataDir, threads: 1, warmHosts: 0, cluster, log, skillFolders: [at('poster')] };
  const node = valueIn(await startNode(options, ports));
  const control = valueIn(await startControlServer(node, dataDir));
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopped ??= control.close().then(node.close);
    return stopped;
  };
  closers.push(stop);
  return Object.assign(node, { stop });
}

const request = (node: SkeinNode, method: string, path = '/') =>
  node.execute({
    target: {
      kind: 'plan',
      plan: {
        plan: 'post',
        budget: { wallMs: 120_000 },
        grants: { http: { hosts: [arrivals.host], methods: [method], privateAddresses: true } },
        steps: [{ id: 'post', skill: 'poster', input: { method, url: arrivals.url + path } }],
      },
    },
  });

const auditOf = async (node: SkeinNode, filter = {}) =>
  valueIn(await node.query({ kind: 'audit', limit: 1_000, ...filter }));
const contents = (entries: Awaited<ReturnType<typeof auditOf>>) =>
  entries.map(({ sequence, atMs, type, body }) => ({ sequence, atMs, type, body }));

async function json(words: string, directory: string) {
  const { stdout } = await skeinInProcess([...words.split(' '), '--json'], at(directory));
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
}

withNats.it(
  'the records of a lost node are read from another, and return to a replacement with its key',
  async () => {
    const alpha = await start('alpha');
    const beta = await start('beta', alpha);
    expect(await request(beta, 'POST')).toMatchObject({ ok: true });
    expect(await request(beta, 'DELETE')).toMatchObject({ ok: false });
    const held = request(beta, 'PUT');
    const { approval } = await until('an approval is requested', async () =>
      valueIn(await beta.approvals.list()).at(0),
    );
    const vote = await json(
      `approvals approve ${approval} --as ada --key ${at('ada.key')}`,
      'beta',
    );
    expect(vote).toMatchObject({ approvedBy: ['ada'] });
    expect(await held).toMatchObject({ ok: true });
    valueIn(await beta.accounts.order(deposit('tenant:default', '70')));
    const written = await auditOf(beta, { isHere: true });
    expect(written.map(({ type }) => type)).toEqual(
      expect.arrayContaining(['policy.permitted', 'policy.denied', 'approval.approved']),
    );
    // The records are read before beta stops, so none of them depends on a clean shutdown.
    const ofBeta = async () => (await auditOf(alpha)).filter(({ node }) => node === beta.id);
    expect(contents(await ofBeta())).toEqual(contents(written));
    await beta.stop();
    for (const file of readdirSync(at('beta')))
      if (/\.db/.test(file)) rmSync(at('beta', file), { recursive: true });

    expect(contents(await ofBeta())).toEqual(contents(written));
    const own = await auditOf(alpha, { isHere: true });
    const { records } = valueIn(await alpha.query({ kind: 'audit-summary' }));
    expect(records).toBe(own.length + written.length);
    expect(await auditOf(alpha, { tenant: 'other' })).toEqual([]);
    const [{ decision = '' } = {}] = written.flatMap((entry) => decisionIn(entry) ?? []);
    expect(await alpha.query({ kind: 'explain', decision })).toMatchObject({
      value: { recorded: { node: beta.id } },
    });
    expect(await json(`accounts --node ${beta.id}`, 'alpha')).toContainEqual({
      account: 'tenant:default',
      balance: '70',
    });
    expect((await json('accounts --node n-aaaaaaaaaaaaaaaa', 'alpha')).error.message).toContain(
      beta.id,
    );
    const [{ file }] = await json(`accounts export ${at('books')} --node ${beta.id}`, 'alpha');
    expect(await json(`accounts check ${file}`, 'alpha')).toMatchObject({
      keeper: beta.id,
      entries: 1,
    });
    const [seal = '', ...entries] = readFileSync(file, 'utf8').split('\n');
    const { signature } = valueIn(await alpha.accounts.seal());
    writeFileSync(
      file,
      [seal.replace(JSON.parse(seal).signature, signature), ...entries].join('\n'),
    );
    expect((await json(`accounts check ${file}`, 'alpha')).error.message).toContain('not signed');

    const replacement = await start('beta');
    const restored = await auditOf(replacement, { isHere: true });
    expect(contents(restored).slice(0, written.length)).toEqual(contents(written));
    expect(await replacement.approvals.show(approval)).toMatchObject({
      value: { state: 'used', approvedBy: ['ada'] },
    });
    expect(await replacement.accounts.order(deposit('tenant:default', '70'))).toEqual(
      success(null),
    );
    expect(await replacement.accounts.order(deposit('treasury', '5'))).toMatchObject({
      value: { number: 2 },
    });
    expect(contents(await ofBeta())).toEqual(contents(restored));
  },
  TEST_MS,
);

withNats.it(
  'an effect and a ledger entry wait for replication, and a deleted stream is filled again',
  async () => {
    let isAway = false;
    const away = { operation: 'append', key: 'node', reason: 'away', mayHaveHappened: false };
    const openCluster: NodePorts['openCluster'] = async (...args) => {
      const cluster = valueIn(await realNode.openCluster(...args));
      const openLogs: typeof cluster.openLogs = async (log) => {
        const logs = valueIn((await cluster.openLogs?.(log)) ?? failure('STATE_UNAVAILABLE', away));
        const append: LogStore['append'] = async (...record) =>
          isAway ? failure('STATE_UNAVAILABLE', away) : logs.nodes.append(...record);
        return success({ ...logs, nodes: { ...logs.nodes, append } });
      };
      return success({ ...cluster, openLogs });
    };
    const node = await start('gamma', undefined, { ...realNode, openCluster });
    isAway = true;
    const run = request(node, 'POST', '/held');
    await until('the decision is recorded', async () =>
      (await auditOf(node, { isHere: true })).some(({ type }) => type === 'policy.permitted'),
    );
    const order = deposit('treasury', '1');
    expect(await node.accounts.order(order)).toMatchObject({
      error: { code: 'CLUSTER_UNAVAILABLE' },
    });
    expect(arrivals.asked).not.toContain('/held');
    expect((await node.status()).readiness.degraded).toContain('are not replicated');
    isAway = false;
    expect(await run).toMatchObject({ ok: true });
    expect(arrivals.asked).toContain('/held');

    const connection = await connect({ servers: [...nats.urls] });
    closers.push(() => connection.close());
    const { streams } = await jetstreamManager(connection);
    await streams.delete('SKEIN_gamma_NODES');
    await acceptLossAt(nats.urls.join(','), [node], 'gamma');
    await until(
      'an entry is replicated again',
      async () => (await node.accounts.order(deposit('treasury', '2', 'second'))).ok,
      60_000,
    );
    const other = await start('delta', node);
    const accounts = valueIn(await other.accounts.of(node.id));
    expect(await accounts.ledger.statement('treasury')).toMatchObject({ value: { balance: '3' } });
    const { state, config } = await streams.info('SKEIN_gamma_NODES');
    await streams.update(config.name, { max_bytes: state.bytes + 1 });
    expect(await request(node, 'POST', '/full')).toMatchObject({ ok: true });
    expect((await node.status()).readiness.degraded).toContain('NODES stream is full');
  },
  TEST_MS,
);

withNats.it(
  'a group counts each record once, including those of a node outside it that is gone',
  async () => {
    const group = await startSkeinUp(at('group'), ['--nodes', '2', '--threads', '1']);
    closers.push(() => {
      group.up.kill('SIGINT');
      return group.ended;
    });
    const lines = async (...words: string[]) =>
      (await skein([...words, '--json'], at('group'))).stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
    const [{ invitation }] = await lines('invite', 'remote');
    const remote = await start('remote', { invite: () => success(invitation) });
    expect(await request(remote, 'DELETE')).toMatchObject({ ok: false });
    valueIn(await remote.accounts.order(deposit('treasury', '9')));
    const written = await auditOf(remote, { isHere: true });
    await remote.stop();
    rmSync(at('remote'), { recursive: true });
    await lines('halt', '--skill', 'hello', '--reason', 'a drill');
    const [here, all] = [await lines('audit', '--here'), await lines('audit')];
    expect(here.filter(({ type }) => type === 'halt.ordered')).toHaveLength(2);
    expect(all.filter(({ node }) => node === undefined)).toEqual(here);
    expect(contents(all.filter(({ node }) => node !== undefined))).toEqual(contents(written));
    const { decision } = all.find(({ type }) => type === 'policy.denied').body;
    expect(await lines('policy', 'explain', decision)).toMatchObject([
      { recorded: { node: remote.id } },
    ]);
    expect((await lines('accounts', '--node', remote.id))[0]).toContainEqual({
      account: 'treasury',
      balance: '9',
    });
  },
  TEST_MS,
);

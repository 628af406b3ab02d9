/** A single node waits out its own faults, and its API never advises a repeat of a run that has started. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ApiKeys } from '../../../api/http/api-keys.ts';
import { startGateway } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { NO_FAULTS, realPorts, setActiveFaults } from '../../../host/index.ts';
import { until } from '../../support/until.ts';
import { startWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const SLOW = { timeout: 120_000 };
const ADA = { input: { name: 'Ada' } };

async function setUp() {
  const files = workflowFiles();
  onTestFinished(files.remove);
  const dataDir = join(files.folder, 'data');
  const node = await workflowNode({ dataDir, control: true });
  onTestFinished(() => node.close());
  const gateway = valueIn(
    await startGateway({ dataDir, host: '127.0.0.1', port: 0, warn: () => undefined }),
  );
  onTestFinished(gateway.close);
  const key = valueIn(
    new ApiKeys(dataDir, realPorts).create({
      name: 'k',
      tenant: 'default',
      role: 'admin',
      expiresAtMs: null,
    }),
  );
  const post = (body: object, headers = {}) =>
    fetch(`${gateway.url}/v1/runs?waitMs=100000`, {
      method: 'POST',
      body: JSON.stringify(body),
      headers: { authorization: `Bearer ${key}`, ...headers },
    });
  return { files, node, gateway, post };
}

it('an at-most-once skill outlasts a full disk, and repeats no request', SLOW, async () => {
  const { files, node, gateway, post } = await setUp();
  const free = () => setActiveFaults(NO_FAULTS, 1);
  onTestFinished(free);
  const paths = [];
  const answer = Promise.withResolvers<void>();
  const service = createServer((request, response) => {
    paths.push(request.url);
    void answer.promise.then(() => response.end());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void service.close());
  await once(service, 'listening');
  const host = `127.0.0.1:${service.address().port}`;
  const http = { hosts: [host], methods: ['POST'] };
  const manifest = {
    name: 'pay',
    version: '1.0.0',
    description: 'Pays.',
    input: true,
    output: true,
    effects: 'once',
    capabilities: { http },
  };
  files.write('pay/skill.json', JSON.stringify(manifest));
  files.write(
    'pay/index.js',
    `export default async () => {
    for (const path of 'ab') await fetch('http://${host}/' + path, { method: 'POST' }).catch(() => {});
    return 'paid';
  };`,
  );
  const run = await startWorkflow(node, join(files.folder, 'pay'), {
    grants: { http: { ...http, privateAddresses: true } },
  });

  await until('the first request arrives', () => paths.length > 0);
  setActiveFaults({ ...NO_FAULTS, disk: { isFull: true, stallMs: 0 } }, 100_000);
  await until(
    'the audit log fails',
    async () => (await (await post({ skill: 'hello', ...ADA })).json()).code === 'NODE_AWAY',
  );
  await until(
    'the health check fails',
    async () => (await fetch(`${gateway.url}/v1/health`)).status === 503,
  );
  expect(await (await post({ skill: 'hello', ...ADA })).json()).toMatchObject({
    status: 503,
    retryable: true,
  });
  answer.resolve();
  await until(
    'the skill is held',
    async () => !JSON.stringify(await node.activity()).includes('"skill":"pay"'),
  );
  free();
  expect(await run.outcome).toMatchObject({ value: 'paid', attempts: 1 });
  expect(run.events.map(({ type }) => type)).toContain('attempt.delayed');
  expect(paths).toEqual(['/a', '/b']);
  await until('the node is ready', () => node.facts().troubles.length === 0);
});

it.for(['node', 'gateway'])(
  'a waiting request learns of its run when the %s stops',
  SLOW,
  async (which) => {
    const { node, gateway, post } = await setUp();
    const answer = post({
      plan: { plan: 'p', steps: [{ id: 'a', skill: 'signal', input: { name: 'go' } }] },
    });
    const waiting = async () =>
      valueIn(await node.query({ kind: 'runs', state: 'waiting', limit: 1 }));
    await until('the run waits', async () => (await waiting()).length > 0);
    const [{ runId }] = await waiting();
    await { node, gateway }[which].close();
    const response = await answer;
    // A stopping node may still report the run's state.
    expect(await response.json()).toMatchObject(
      response.ok ? { id: runId } : { status: 424, retryable: false, run: runId },
    );
  },
);

/** Connected tools over real WebSockets, on two nodes with separate data directories. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { root } from '../../../dev/run.ts';
import { connect } from '../../../entry/app.ts';
import { withoutAbandoned } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { decide, pendingApprovals, writePolicy } from '../../support/approver.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { freePort } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { runWorkflow, startWorkflow, untilState, workflowFiles } from '../../support/workflows.ts';

const POLICY = `permit (principal, action, resource) unless { resource == Tool::"pay" || resource == Tool::"erase" };
@risk("medium") permit (principal, action == Action::"tool.call", resource == Tool::"pay");`;
const files = workflowFiles();
const relay = files.make('return ctx.call(input.tool, input.value);', { name: 'relay' });
const cluster = {};

const keys = () => new ApiKeys(cluster.nodes.dataDir('a'), realPorts);
const get = (path, key, body = undefined) =>
  fetch(cluster.url + path, {
    headers: { authorization: `Bearer ${key}` },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
async function keyFor(serves, more = {}) {
  const fields = { name: 'web', tenant: 'default', role: 'runner', expiresAtMs: null };
  const key = valueIn(keys().create({ ...fields, ...(serves && { serves }), ...more }));
  await until('the key works', async () => (await get('/v1/caller', key)).ok);
  return key;
}
async function serve(tools, options = {}) {
  const app = await connect({ url: cluster.url, key: cluster.key, tools, ...options });
  onTestFinished(() => app.close());
  return app;
}
/** The run is on the node that no replica is connected to. */
const call = (tool, value = null, more = {}) =>
  runWorkflow(cluster.b, relay, { input: { tool, value }, ...more });
function startPython() {
  const env = { ...process.env, SKEIN_URL: cluster.url, SKEIN_API_KEY: cluster.key };
  const python = spawn('python3', [join(root, 'examples/python/tools.py')], { env });
  onTestFinished(() => void python.kill('SIGKILL'));
  return python;
}
const startA = async () => {
  cluster.a = await cluster.nodes.start('a', { http: { port: cluster.port } });
};

withNats.describe('connected tools', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    cluster.nodes = await NatsNodes.open();
    cluster.port = await freePort();
    cluster.url = `http://127.0.0.1:${cluster.port}`;
    for (const name of ['a', 'b']) writePolicy(cluster.nodes.dataDir(name), POLICY);
    await startA();
    cluster.b = await cluster.nodes.start('b');
    cluster.key = await keyFor({ tools: ['*'], tenants: ['*'] });
  }, 180_000);
  afterAll(async () => {
    await cluster.nodes[Symbol.asyncDispose]();
    files.remove();
  }, 120_000);

  it('carry large values and the correlation ID, and not the async context of connect', async () => {
    const request = new AsyncLocalStorage();
    const echo = (value, { correlationId }) => [value, correlationId, request.getStore() ?? null];
    await request.run('a request', () => serve({ echo }));
    const text = 'é\n😀'.repeat(100_000);
    const { value, correlationId } = await call('echo', text);
    expect(value).toEqual([text, correlationId, null]);
    expect((await call('ecko')).error.message).toContain('echo');
  });

  it('keep the limit of a replica while both nodes call it', async () => {
    const waiting = [];
    await serve(
      { hold: () => new Promise((resolve) => waiting.push(resolve)) },
      { concurrency: 2 },
    );
    const input = { tool: 'hold' };
    const runs = ['a', 'b', 'a', 'b', 'a', 'b'].map((name) =>
      runWorkflow(cluster[name], relay, { input }),
    );
    for (const _ of [1, 2, 3]) {
      await until('the replica is full', () => waiting.length >= 2);
      await call('hello', { name: 'Ada' });
      expect(waiting).toHaveLength(2);
      for (const resolve of waiting.splice(0)) resolve('done');
    }
    expect((await Promise.all(runs)).map(({ value }) => value)).toEqual(Array(6).fill('done'));
  });

  it('obey the policy, and keep an approval for a later replica', async () => {
    const calls = [];
    const tools = { pay: () => calls.push('pay'), erase: () => calls.push('erase') };
    const first = await serve(tools);
    expect((await call('erase')).error.code).toBe('POLICY_DENIED');
    const paid = call('pay');
    const [{ approval }] = await pendingApprovals(cluster.b);
    await first.close();
    await decide(cluster.b, approval, 'approve');
    expect(calls).toEqual([]);
    await serve(tools);
    expect([(await paid).value, calls]).toEqual([1, ['pay']]);
  });

  it('are served only with a key that allows them, for its tenants and until it is revoked', async () => {
    const tools = { whose: (_, { tenant }) => tenant };
    await expect(serve(tools, { key: await keyFor() })).rejects.toThrow(
      /CAPABILITY_DENIED.*--tools/,
    );
    const key = await keyFor(
      { tools: ['who*'], tenants: ['acme'] },
      { name: 'acme', role: 'reader' },
    );
    const errors = [];
    await serve(tools, { key, onError: ({ code }) => errors.push(code) });
    expect((await call('whose', null, { tenant: 'acme' })).value).toBe('acme');
    expect((await call('whose')).error.code).toBe('SKILL_NOT_FOUND');
    valueIn(keys().revoke('acme'));
    await until('the replica reports its key', () => errors.includes('API_KEY_REFUSED'));
    expect(await (await get('/v1/replicas', cluster.key)).json()).toEqual({ replicas: [] });
  });

  it('are offered to submitted code only if they are public', async () => {
    await serve({
      double: { run: (n) => 2 * n, input: z.number(), isPublic: true },
      hidden: () => 1,
    });
    const { declarations } = await (await get('/v1/tools?query=double', cluster.key)).json();
    expect(declarations).toMatch(/double.*number/);
    const submit = async (tool) => {
      const body = { source: `return tools.${tool}(21);`, tools: [tool], typeCheck: false };
      return (await get('/v1/code?waitMs=60000', cluster.key, body)).json();
    };
    expect(await submit('double')).toMatchObject({ value: 42 });
    expect(await submit('hidden')).toMatchObject({ code: 'ARGUMENT_INVALID' });
  });

  it('keep their own limits and their pause for the runs of both nodes, while one restarts', async () => {
    const starts = [];
    const run = () => void starts.push(performance.now());
    await serve({ mail: { run, effects: 'idempotent', rateLimit: { limit: 3, per: '1s' } } });
    valueIn(await cluster.a.callLimits.control.setPaused('default', 'mail', 'ada'));
    const runs = [];
    for (const name of 'ab'.repeat(9))
      runs.push(await startWorkflow(cluster[name], relay, { input: { tool: 'mail' } }));
    const stateAtB = async () =>
      valueIn(await cluster.b.callLimits.control.list('default')).find(
        ({ name }) => name === 'mail',
      );
    await until('all calls wait', async () => (await stateAtB()).waiting === runs.length);
    expect([starts, (await stateAtB()).state]).toEqual([[], 'paused']);
    valueIn(await cluster.b.callLimits.control.setPaused('default', 'mail', undefined));
    await until('some calls have started', () => starts.length > 3);
    await cluster.nodes.stop('a');
    await startA();
    for (const { runId } of runs) expect(valueIn(await cluster.b.runs.follow(runId)).ok).toBe(true);
    const gapsMs = starts.slice(3).map((atMs, at) => atMs - starts[at]);
    expect(starts).toHaveLength(runs.length);
    expect(Math.min(...gapsMs)).toBeGreaterThanOrEqual(1_000);
  });

  it('may be deployed after the workflow that calls them', async () => {
    const app = await serve({}, { workflows: files.folder, name: 'early' });
    const run = await app.start('relay', { tool: 'late' });
    const waits = await until('the run waits', async () => (await run.status()).waitsFor[0]);
    expect(waits).toMatchObject({ kind: 'tool', name: 'late', until: expect.any(String) });
    expect((await run.status()).workflow.warnings).toEqual([
      expect.stringContaining('has ever served late'),
    ]);
    await serve({ late: () => 'here' });
    expect(await run.result()).toBe('here');
  });

  it('continue a long call from its progress after a deploy and a kill of Python replicas', async () => {
    const first = startPython();
    await until('Python has connected', () =>
      cluster.b.replicas.list().some(({ name }) => name === 'statistics'),
    );
    const long = files.make(`return ctx.call('count', 9999, { heartbeatTimeout: '20s' });`, {
      name: 'long',
    });
    const { runId } = await startWorkflow(cluster.b, long);
    const run = (await serve({ other: () => null })).run(runId);
    const reaches = (attempts, count) =>
      until(
        `attempt ${attempts} has reached ${count}`,
        async () => {
          const [step] = (await run.status()).steps;
          return step?.attempts === attempts && step.progress?.value >= count;
        },
        60_000,
      );
    await reaches(1, 5);
    first.kill('SIGTERM');
    expect(await once(first, 'exit')).toEqual([0, null]);
    const second = startPython();
    await reaches(2, (await run.status()).steps[0].progress.value + 5);
    second.kill('SIGKILL');
    await serve({ count: { effects: 'none', run: (_, { progress }) => progress } });
    const progress = await run.result();
    const items = withoutAbandoned(await Array.fromAsync(run.stream()));
    expect(items.map(({ payload }) => payload)).toEqual(items.map((_, at) => at + 1));
    expect(items).toHaveLength(progress);
  });

  it('can be written in Python, and get the waiting calls of a node that has left', async () => {
    const python = startPython();
    await until('Python has connected', () =>
      cluster.b.replicas.list().some(({ name }) => name === 'statistics'),
    );
    expect(
      (
        await call(
          'median',
          Array.from({ length: 30_001 }, (_, at) => at),
        )
      ).value,
    ).toBe(15_000);
    expect((await call('median', [])).error.message).toContain('StatisticsError');
    python.kill('SIGTERM');
    expect(await once(python, 'exit')).toEqual([0, null]);

    const { runId } = await startWorkflow(cluster.a, relay, {
      input: { tool: 'median', value: [1, 2] },
    });
    await untilState(cluster.a, runId, 'waiting');
    await cluster.nodes.stop('a');
    startPython();
    await startA();
    expect(valueIn(await cluster.b.runs.follow(runId)).value).toBe(1.5);
  });
});

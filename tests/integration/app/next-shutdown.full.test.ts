/** A server of Next.js that is stopped finishes its tool calls. `tests/install/next.nightly.test.ts` has the real one. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { dataDir } from '../../support/skein-command.ts';
import { startPlatform } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { workflowFiles } from '../../support/workflows.ts';

/** Resolves once the server executes a call. */
async function serve(endpoint: object, hasHandler = true) {
  const files = workflowFiles();
  onTestFinished(files.remove);
  files.make("return ctx.call('charge');", { name: 'checkout' });
  const options = { ...endpoint, name: 'shop', workflows: files.folder };
  const child = fork(
    new URL('next-server.ts', import.meta.url),
    [JSON.stringify({ options, hasHandler })],
    { env: { ...process.env, NEXT_RUNTIME: 'nodejs' }, execArgv: ['--no-warnings'] },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  const exited = once(child, 'exit').then(([code]) => code);
  const messages = [];
  child.on('message', (message) => messages.push(message));
  const reported = (text: string) =>
    until(`the server is ${text}`, () => messages.includes(text), 60_000);
  await reported('charging');
  return { child, exited, reported, url: `http://127.0.0.1:${messages[0].port}` };
}

async function cluster() {
  const platform = await startPlatform();
  onTestFinished(platform.close);
  const fields = { name: 'shop', tenant: 'default', role: 'operator', expiresAtMs: null };
  const serves = { tools: ['charge'], tenants: ['default'] };
  const key = valueIn(new ApiKeys(platform.dataDir, realPorts).create({ ...fields, serves }));
  const { app } = platform;
  const isDraining = async () => {
    const headers = { authorization: `Bearer ${key}` };
    const { replicas } = await (await fetch(`${app.url}/v1/replicas`, { headers })).json();
    return replicas.some((replica) => replica.isDraining);
  };
  const drained = () => until('the replica drains', isDraining, 30_000);
  return { app, drained, endpoint: { url: app.url, key } };
}

it.each([true, false])('a replica finishes its call (signal handler: %s)', async (hasHandler) => {
  const { app, drained, endpoint } = await cluster();
  const { child, exited } = await serve(endpoint, hasHandler);
  child.kill('SIGTERM');
  await drained();
  child.send('finish');
  expect(await exited).toBe(143);
  expect(await app.run('order').result()).toBe('charged');
});

it('a replica drains although a response is still open, and finishes both', async () => {
  const { app, drained, endpoint } = await cluster();
  const { child, exited, url } = await serve(endpoint);
  const response = await fetch(url, { headers: { connection: 'close' } });
  child.kill('SIGTERM');
  await drained();
  child.send('finish');
  expect(await response.text()).toBe('answered');
  expect(await exited).toBe(143);
  expect(await app.run('order').result()).toBe('charged');
});

it('an embedded node records the result of its call', async () => {
  const data = dataDir();
  onTestFinished(data.remove);
  const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
  const { child, exited, reported } = await serve({ dataDir: data.path, node });
  child.kill('SIGTERM');
  await reported('exiting');
  child.send('finish');
  expect(await exited).toBe(143);
  await using app = await connect({ dataDir: data.path, node, tools: { charge: () => 'again' } });
  expect(await app.run('order').result()).toBe('charged');
});

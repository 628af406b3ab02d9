/** Skein's clients behind a reverse proxy and a forward proxy, with a real node. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import tls from 'node:tls';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { RemoteApi } from '../../../api/control/remote-api.ts';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { connectTo } from '../../../features/workers/worker/connect.ts';
import { realPorts } from '../../../host/index.ts';
import { testCertificates } from '../../support/certificates.ts';
import { startProxy } from '../../support/forward-proxy.ts';
import { incompressible } from '../../support/incompressible.ts';
import { startReverseProxy } from '../../support/reverse-proxy.ts';
import { dataDir, root } from '../../support/skein-command.ts';

const data = dataDir();
const key = valueIn(
  new ApiKeys(data.path, realPorts).create({
    name: 'web',
    tenant: 'default',
    role: 'admin',
    serves: { tools: ['*'] },
    expiresAtMs: null,
  }),
);
const plan = { plan: 'visits', steps: [{ id: 'wait', skill: 'signal', input: { name: 'go' } }] };
const authorities = tls.getCACertificates();
let [node, proxy, secure, certificates] = [];

beforeAll(async () => {
  node = valueIn(await startNode({ dataDir: data.path, threads: 1, http: { port: 0 } }));
  certificates = await testCertificates();
  tls.setDefaultCACertificates([fs.readFileSync(certificates.caFile, 'utf8')]);
  proxy = await startReverseProxy(node.httpUrl);
  secure = await startReverseProxy(node.httpUrl, certificates.server);
});
afterEach(() => {
  proxy.answer = undefined;
  vi.unstubAllEnvs();
});
afterAll(async () => {
  tls.setDefaultCACertificates(authorities);
  proxy.close();
  secure.close();
  await node.close();
  certificates.remove();
  data.remove();
});

async function open(options = {}) {
  const app = await connect({ url: proxy.url, key, ...options });
  onTestFinished(() => app.close());
  return app;
}
const remote = (url) => new RemoteApi({ url, key, tls: {} });
const redirectTo = (base) => (request, response) =>
  response.writeHead(301, { location: `${base}${request.url.slice('/skein'.length)}` }).end();

it.each(['acme/order-1', 'a//b', 'a/../b', 'a/result', '50%2F + ?#;\\', '-'])(
  'reaches the run %s through a proxy that decodes and normalises paths',
  async (id) => {
    const client = new SkeinClient({ url: proxy.url, key });
    const started = await client.run({ plan, id });
    const run = (await open()).run(id);
    expect((await client.get(id)).id).toBe(started.id);
    await run.signal('go', id);
    expect(JSON.stringify(await run.result())).toContain(JSON.stringify(id));
    const { token } = await run.createToken();
    for (const transport of ['sse', 'websocket']) {
      const reader = new SkeinClient({ url: proxy.url, token, transport });
      expect(await Array.fromAsync(reader.stream(id))).toEqual([]);
    }
  },
);

it('refuses an ID in the query that a path could not have', async () => {
  for (const id of ['', '..', '%2E', '%FF', 'x'.repeat(3_000)])
    expect(await remote(proxy.url).call('GET', `/v1/runs/-?id=${id}`)).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
});

it('explains a prefix that the proxy has not removed', async () => {
  await expect(open({ url: `${node.httpUrl}/skein` })).rejects.toThrow('remove its path prefix');
});

it("repeats a request after each answer that is not Skein's", async () => {
  const app = await open();
  await new SkeinClient({ url: proxy.url, key }).run({ plan, id: 'outage' });
  const answers = [
    [404, 'text/plain', '404 page not found'],
    [200, 'text/html', '<h1>Maintenance</h1>'],
    [200, 'application/json', '{"status":"maintenance"}'],
    [403, 'application/json', '{"code":"Forbidden"}'],
  ];
  proxy.answer = (_request, response) => {
    const [status, type, body] = answers.shift() ?? [];
    return status && response.writeHead(status, { 'content-type': type }).end(body);
  };
  await app.run('outage').signal('go', 'through');
  expect(answers).toEqual([]);
  expect(JSON.stringify(await app.run('outage').result())).toContain('through');
});

it('uploads a deployment in parts, and checks their hash', async () => {
  const app = await open();
  const source = `import { workflow } from 'skein/workflow';
    export default workflow('large', async () => 'whole');`;
  const files = { 'large.ts': source, 'notes.json': JSON.stringify(incompressible(1_100_000)) };
  await app.deploy({ name: 'large', files });
  expect(await app.deployments.files('large')).toEqual(files);
  const part = { hash: '0'.repeat(64), count: 1, index: 0, text: btoa('{}') };
  expect(
    await remote(proxy.url).call('POST', '/v1/deployments', { name: 'large', part }),
  ).toMatchObject({ error: { message: expect.stringContaining('another hash') } });
});

it('names the size that a proxy must allow for any other body', async () => {
  const input = 'x'.repeat(2_500_000);
  const refusal = {
    retryable: false,
    message: expect.stringMatching(/proxy refused .* 2500\d+ bytes.*client_max_body_size 3m/),
  };
  await expect((await open()).start('hello', input)).rejects.toMatchObject(refusal);
  expect(await remote(proxy.url).call('POST', '/v1/runs', { input })).toMatchObject({
    error: refusal,
  });
});

it('follows a redirect to HTTPS once, with the method and the key', async () => {
  let redirects = 0;
  proxy.answer = (...exchange) => ++redirects && redirectTo(secure.url)(...exchange);
  const client = new SkeinClient({ url: proxy.url, key });
  expect(await client.run({ plan, id: 'upgraded' })).toMatchObject({ id: expect.any(String) });
  await open({ name: 'upgraded', tools: { one: () => 1 } });
  expect(await client.replicas()).toMatchObject([{ name: 'upgraded' }]);
  const signalled = await remote(proxy.url).call('POST', '/v1/runs/upgraded/signal', {
    name: 'go',
  });
  expect([signalled.ok, redirects]).toEqual([true, 3]);
});

it('sends nothing to another host that a redirect names', async () => {
  const seen = [];
  secure.answer = (request) => void seen.push(request.url);
  onTestFinished(() => {
    secure.answer = undefined;
  });
  const elsewhere = `https://localhost:${secure.port}/skein`;
  proxy.answer = redirectTo(elsewhere);
  const error = { message: expect.stringContaining(`redirect to ${elsewhere}/v1/caller`) };
  await expect(new SkeinClient({ url: proxy.url, key }).caller()).rejects.toMatchObject(error);
  expect(await remote(proxy.url).call('GET', '/v1/caller')).toMatchObject({ error });
  expect(seen).toEqual([]);
});

it.each([
  ['HTTPS_PROXY', () => secure, /^CONNECT service\.test:/],
  ['HTTP_PROXY', () => proxy, /^GET http:\/\/service\.test:/],
])('uses %s for requests, tools and commands, unless NO_PROXY applies', async (name, of, first) => {
  const forward = await startProxy([of().port], 'ada:secret');
  onTestFinished(forward.close);
  vi.stubEnv(name, `http://ada:secret@${forward.host}`);
  // Only the forward proxy can reach this name.
  const url = of().url.replace('127.0.0.1', 'service.test');
  const app = await open({ url, name: 'tunnelled', tools: { one: () => 1 } });
  const client = new SkeinClient({ url, key });
  const { id } = await client.run({ plan });
  await app.run(id).signal('go', 'tunnelled');
  expect(JSON.stringify(await client.output(id))).toContain('tunnelled');
  expect(await remote(url).call('GET', '/v1/replicas')).toMatchObject({
    value: { replicas: [{ name: 'tunnelled' }] },
  });
  expect(forward.seen[0]).toMatch(first);
  await app.close();

  vi.stubEnv('NO_PROXY', '127.0.0.1');
  forward.seen.length = 0;
  await new SkeinClient({ url: of().url, key }).caller();
  expect(forward.seen).toEqual([]);
});

it('uses a forward proxy in an application that is bundled as an ES module', async () => {
  const forward = await startProxy([proxy.port]);
  onTestFinished(forward.close);
  const url = proxy.url.replace('127.0.0.1', 'service.test');
  const contents = `import { connect } from './entry/app.ts';
    const app = await connect({ ...${JSON.stringify({ url, key })}, tools: { one: () => 1 } });
    await app.close();`;
  const outfile = join(data.path, 'program.mjs');
  const stdin = { contents, resolveDir: root };
  await build({ stdin, outfile, bundle: true, platform: 'node', format: 'esm' });
  const env = { HTTP_PROXY: `http://${forward.host}` };
  await promisify(execFile)(process.execPath, [outfile], { env });
  expect(forward.seen).toContain(`CONNECT service.test:${proxy.port}`);
});

it.each([
  ['HTTPS_PROXY', 'refuses the node', (forward) => `http://${forward.host}`],
  ['HTTP_PROXY', 'refuses the node', (forward) => `http://${forward.host}`],
  ['HTTP_PROXY', 'is down', (forward) => void forward.close() || `http://${forward.host}`],
])('connects directly, with a warning, if %s %s', async (name, _, settingOf) => {
  const forward = await startProxy([]);
  onTestFinished(forward.close);
  vi.stubEnv(name, settingOf(forward));
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const { url } = name === 'HTTPS_PROXY' ? secure : proxy;
  await open({ url, name: 'direct', tools: { one: () => 1 }, timeoutMs: 5_000 });
  expect(await new SkeinClient({ url, key }).run({ plan })).toHaveProperty('id');
  expect((await remote(url).call('GET', '/v1/caller')).ok).toBe(true);
  const worker = await connectTo(remote(url));
  if (worker.ok) worker.value.close();
  expect(JSON.stringify(worker.error ?? '')).not.toContain(forward.host);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/directly, because the proxy/)]]);
  // The proxy has seen only probes, and so no API key.
  expect(forward.seen.filter((line) => !/^CONNECT |\/v1\/health$/.test(line))).toEqual([]);
});

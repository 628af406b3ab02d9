/** On an unsupported Node, the installed package names the version that it needs, and the launcher obtains it. */
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { finished } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { artifacts, machineWithNode } from './machines.ts';

const machine = machineWithNode(20);
const { run, attempt, write } = machine;
const skein = join(machine.project, 'node_modules/.bin/skein');
const emptyCache = (name) => ({ XDG_CACHE_HOME: join(machine.home, name) });
beforeAll(() => machine.install(artifacts.tarball));

it.each(['skein', 'skein/testing'])('refuses to import %s, in one sentence', async (entry) => {
  write('load.mjs', `await import('${entry}').catch((error) => console.log(error.stack));`);
  expect((await run(['node', 'load.mjs'])).stdout).toBe(
    `Error: Importing skein needs Node 26 (26.3 or later), but this is Node ${machine.node.version}; the skein command obtains a suitable Node by itself.\n`,
  );
});

it('says why no Node could be downloaded, and caches nothing', async () => {
  const registry = createServer((_request, response) => response.writeHead(404).end('{}'));
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => registry.close());
  const env = {
    ...emptyCache('refused'),
    npm_config_registry: `http://127.0.0.1:${registry.address().port}`,
  };
  const { code, stderr } = await attempt([skein, '--version'], { env });
  expect(stderr).toMatch(/no other could be obtained: npm pack failed: .*404/s);
  expect(code).toBe(2);
  const cached = fs.readdirSync(env.XDG_CACHE_HOME, { recursive: true, withFileTypes: true });
  expect(cached.filter((entry) => entry.isFile())).toEqual([]);
});

it('downloads nothing when the operator forbids it', async () => {
  const env = { ...emptyCache('forbidden'), SKEIN_NO_NODE_DOWNLOAD: '1' };
  const { code, stderr } = await attempt([skein, '--version'], { env });
  expect(stderr).toContain('SKEIN_NO_NODE_DOWNLOAD is set');
  expect(code).toBe(2);
});

it('lets two commands download Node concurrently', async () => {
  const results = await Promise.all([run([skein, '--version']), run([skein, '--version'])]);
  for (const { stdout } of results) expect(stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect((await run([skein, '--version'])).stderr).toBe('');
});

it('runs a skill through skein/client, on a node that stops cleanly at SIGTERM', async () => {
  const created = await run([skein, 'keys', 'create', 'app', '--role', 'runner', '--json']);
  const up = machine.start([skein, 'up', '--threads', '1', '--http-port', '0']);
  const ended = finished(up);
  onTestFinished(() => up.kill('SIGTERM'));
  let printed = '';
  up.stdout.on('data', (chunk) => {
    printed += chunk;
  });
  await until('the node is ready', () => printed.includes('Ctrl-C'), 120_000);
  const [url] = /http:\/\/127\.0\.0\.1:\d+/.exec(printed);
  write(
    'app.mjs',
    `import { SkeinClient } from 'skein/client';
     const client = new SkeinClient({ url: process.argv[2], key: process.argv[3] });
     const { id } = await client.run({ skill: 'hello', input: { name: 'Ada' } });
     const events = [];
     for await (const { type } of client.events(id)) events.push(type);
     console.log(JSON.stringify({ node: process.versions.node, events, run: await client.get(id) }));`,
  );
  const { stdout } = await run(['node', 'app.mjs', url, JSON.parse(created.stdout).key]);
  const result = JSON.parse(stdout);
  expect(result).toMatchObject({ node: machine.node.version, run: { state: 'succeeded' } });
  expect(result.events.length).toBeGreaterThan(1);
  expect(stdout).toContain('Hello, Ada!');

  up.kill('SIGTERM');
  expect((await ended).code).toBe(0);
});

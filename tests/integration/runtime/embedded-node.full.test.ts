/** A node that a program starts, as the CLI and HTTP clients see it. */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, onTestFinished } from 'vitest';
import { controlSocket } from '../../../api/index.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startTestNats } from '../../support/nats.ts';
import { freePort } from '../../support/ports.ts';
import { finished, root } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-embedded-'));
const nodes: SkeinNode[] = [];
afterEach(() => Promise.all(nodes.splice(0).map((node) => node.close())));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function tryStart(dataDir: string, options: Partial<NodeOptions> = {}) {
  const log = { level: 'silent', format: 'json' } as const;
  const started = await startNode({ dataDir, threads: 1, warmHosts: 0, log, ...options });
  if (started.ok) nodes.push(started.value);
  return started;
}

it('answers commands, survives those that would replace it, and removes its socket', async () => {
  const data = join(folder, 'cli');
  const node = valueIn(await tryStart(data));
  const skein = (...args: string[]) => skeinInProcess(args, data);
  const status = async () => JSON.parse((await skein('status', '--json')).stdout);
  expect(await status()).toMatchObject({ node: node.id, pid: process.pid });
  expect(node.httpUrl).toBeUndefined();
  for (const [args, message] of [
    [['up'], `process ID ${process.pid}`],
    [['nuke', '--yes'], `process ID ${process.pid}`],
    [['up', '--nodes', '2', '--take-over'], `a single node (process ${process.pid})`],
    [['redeploy'], `a single node (process ${process.pid})`],
  ] as const) {
    const { code, stderr } = await skein(...args);
    expect([code, stderr.replaceAll(/\s+/g, ' ')]).toEqual([2, expect.stringContaining(message)]);
  }
  expect(await status()).toMatchObject({ readiness: { isReady: true } });
  await node.close();
  expect(existsSync(controlSocket(data).path)).toBe(false);
});

it.each<[string, object]>([
  ['http', { http: true }],
  ['http.port', { http: { port: 65_536 } }],
  ['http.port', { http: {} }],
  ['http.prot', { http: { prot: 0 } }],
  ['http.names', { http: { port: 0, names: 'shop' } }],
  ['control', { control: 'yes' }],
  ['control', { control: false, http: { port: 0 } }],
  ['control', { dataDir: 'memory', control: true }],
  ['http', { dataDir: 'memory', http: { port: 0 } }],
])('refuses an invalid %s before it creates anything: %j', async (argument, options) => {
  const data = join(folder, 'invalid');
  expect(await tryStart(data, options)).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { argument } },
  });
  expect(existsSync(data)).toBe(false);
});

it('serves the HTTP API and the console until it closes', async () => {
  const data = join(folder, 'http-with-a-long-path-'.repeat(6));
  const node = valueIn(await tryStart(data, { http: { port: 0 } }));
  const url = node.httpUrl ?? '';
  expect(await (await fetch(url)).text()).toContain('console.js');
  expect((await fetch(`${url}/v1/runs`)).status).toBe(401);
  const key = (await skeinInProcess(['keys', 'create', 'test'], data)).stdout.trim();
  const client = new SkeinClient({ url, key });
  const { id } = await client.run({ skill: 'hello', input: { name: 'Ada' } });
  expect(JSON.stringify(await client.output(id))).toContain('Ada');

  const other = join(folder, 'port-taken');
  const http = { port: Number(new URL(url).port) };
  expect(codeIn(await tryStart(other, { http }))).toBe('PORT_UNAVAILABLE');
  expect(existsSync(controlSocket(other).path)).toBe(false);
  await node.close();
  // Both the port and the directory of the failed start are free again.
  expect(valueIn(await tryStart(other, { http })).httpUrl).toBe(url);
});

it('runs without a control socket that is unwanted, or unusable and not required', async () => {
  const data = join(folder, 'no-socket');
  const { path } = controlSocket(data);
  const hidden = valueIn(await tryStart(data, { control: false }));
  expect(existsSync(path)).toBe(false);
  await hidden.close();
  mkdirSync(path);
  expect(codeIn(await tryStart(data, { control: true }))).toBe('FILE_UNWRITABLE');
  expect((await valueIn(await tryStart(data)).status()).readiness.isReady).toBe(true);
});

/** Starts a program that has imported `skein`. */
function startProgram(body: string, ...flags: string[]) {
  const source = `import { defineVirtualActor, startNode } from 'skein'; ${body}`;
  const args = [...flags, '--conditions=skein-source', '--input-type=module', '--eval', source];
  const child = spawn(process.execPath, args, { cwd: root });
  onTestFinished(() => child.kill('SIGKILL'));
  return child;
}

/** Starts a node in a program with these flags, and returns what the program prints. */
async function startWithFlags(...flags: string[]) {
  const body = `
    const started = await startNode({ dataDir: 'memory', threads: 1 });
    console.log(started.error?.message ?? 'started');
    await started.value?.close();`;
  return (await finished(startProgram(body, ...flags))).stdout;
}

it('starts in a program that forbids code generation from strings', NIGHTLY, async () => {
  expect(await startWithFlags('--disallow-code-generation-from-strings')).toBe('started\n');
});

it('fails with the cause if a preloaded module throws in worker threads', async () => {
  const preload = join(folder, 'preload.cjs');
  writeFileSync(preload, "if (!require('worker_threads').isMainThread) throw Error('main only');");
  expect(await startWithFlags('--require', preload)).toContain('threw: Error: main only');
});

withNats.it('keeps the program alive while it waits for NATS', async () => {
  const port = await freePort();
  const cluster = { name: 'shop', natsUrl: `nats://127.0.0.1:${port}`, joinSecret: 'x'.repeat(20) };
  const options = { dataDir: join(folder, 'waits'), threads: 1, cluster };
  const child = startProgram(`
    const started = await startNode(${JSON.stringify(options)});
    console.log(started.ok);
    await started.value.close();`);
  const ended = finished(child);
  let log = '';
  child.stderr.on('data', (chunk) => {
    log += chunk;
  });
  await until('the node waits', () => log.includes("waiting for the cluster's NATS"), 60_000);
  const nats = await startTestNats(port);
  onTestFinished(nats.close);
  expect(await ended).toMatchObject({ code: 0, stdout: 'true\n' });
});

it('ends a subscription to an actor before the program exits', async () => {
  const child = startProgram(`
    const { value: node } = await startNode({ dataDir: 'memory', threads: 1 });
    const actor = defineVirtualActor({ kind: 'a', initial: () => ({}), receive: { ping: () => 1 } });
    await node.virtual.register(actor);
    const next = node.virtual.queries.subscribe('a', 'k', { after: 0 }).next();
    const code = next.catch((thrown) => thrown.code);
    await node.virtual.get(actor, 'k').ask('ping');
    await node.close();
    console.log(await code);`);
  expect(await finished(child)).toMatchObject({ code: 0, stdout: 'SYSTEM_STOPPING\n' });
});

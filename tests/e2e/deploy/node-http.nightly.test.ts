/** `skein node` with the HTTP API, as a proxy and an orchestrator's probes use it. */
import { existsSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { jetStreamIn, startExternalNats } from '../../support/external-nats.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { freePort } from '../../support/ports.ts';
import { dataDir, finished, startSkein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles } from '../../support/workflows.ts';

const data = dataDir();
afterAll(() => data.remove());
afterEach(() => vi.unstubAllEnvs());

it.each([undefined, 'false'])(
  'refuses plain HTTP on a public address before it starts, with SKEIN_BEHIND_PROXY=%s',
  async (variable) => {
    vi.stubEnv('SKEIN_BEHIND_PROXY', variable);
    const unused = join(data.path, 'refused');
    const args = ['node', '--http-port', '0', '--http-host', '0.0.0.0'];
    const { code, stderr } = await skeinInProcess(args, unused);
    expect(code).toBe(2);
    expect(stderr).toContain('--behind-proxy');
    expect(existsSync(unused)).toBe(false);
  },
);

withNats.it('passes /readyz only once its HTTP API answers', { timeout: 120_000 }, async () => {
  const [own, http, metrics] = [dataDir(), await freePort(), await freePort()];
  const ports = ['--http-port', `${http}`, '--metrics-port', `${metrics}`];
  const node = startSkein(['node', '--threads', '1', ...ports], own.path);
  const ended = finished(node);
  onTestFinished(async () => {
    node.kill('SIGINT');
    await ended;
    own.remove();
  });
  const passes = (port: number, path: string) =>
    fetch(`http://127.0.0.1:${port}${path}`).then(
      ({ ok }) => ok,
      () => false,
    );
  await until('/readyz passes', () => passes(metrics, '/readyz'), 100_000);
  expect(await passes(http, '/v1/health')).toBe(true);
});

withNats.it('says after its start whether it is ready', { timeout: 240_000 }, async () => {
  const own = dataDir();
  onTestFinished(own.remove);
  const startAndStop = async (meanwhile?: () => Promise<unknown>) => {
    const node = startSkein(['node', '--threads', '1'], own.path);
    const ended = finished(node);
    let output = '';
    node.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    await until('the node has started', () => output.includes('Ctrl-C'), 100_000);
    await meanwhile?.();
    node.kill('SIGINT');
    return ended;
  };
  const healthy = await startAndStop(() => skeinInProcess(['halt', '--all'], own.path));
  expect(healthy.stdout).toContain(' is ready in cluster ');
  const halted = await startAndStop();
  expect(halted.stdout).toContain(' is running in cluster ');
  expect(halted.stderr).toContain('warning: the node is not ready: the node is halted');
});

withNats.describe('a node behind a proxy', () => {
  let nats: Awaited<ReturnType<typeof startExternalNats>>;
  let node: ReturnType<typeof startSkein>;
  let ended: ReturnType<typeof finished>;
  let port: string;
  let readyz: URL;

  beforeAll(async () => {
    nats = await startExternalNats((folder) => [jetStreamIn(folder)]);
    const http = ['--http-port', '0', '--http-host', '0.0.0.0', '--http-name', 'api.example'];
    const others = ['--behind-proxy', '--metrics-port', '0', '--threads', '1', '--json'];
    node = startSkein(['node', '--nats', nats.url, ...http, ...others], data.path);
    ended = finished(node);
    let output = '';
    node.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    const line = await until(
      'the node is ready',
      () => /^\{"ready".*\n/m.exec(output)?.[0],
      100_000,
    );
    const { httpUrl, metricsUrl } = JSON.parse(line).ready;
    port = new URL(httpUrl).port;
    readyz = new URL('/readyz', metricsUrl);
  });
  afterAll(() => nats.close());

  const health = (headers: Readonly<Record<string, string>>) =>
    new Promise<{ readonly status?: number; readonly keepAlive?: unknown }>((resolve, reject) => {
      request({ host: '127.0.0.1', port, path: '/v1/health', headers }, (response) => {
        response.resume();
        resolve({ status: response.statusCode, keepAlive: response.headers['keep-alive'] });
      })
        .once('error', reject)
        .end();
    });

  it('runs a skill over plain HTTP, and still requires a key', async () => {
    const key = (await skeinInProcess(['keys', 'create', 'shop'], data.path)).stdout.trim();
    const run = (headers: Readonly<Record<string, string>>) =>
      fetch(`http://127.0.0.1:${port}/v1/runs?waitMs=60000`, {
        method: 'POST',
        headers,
        body: JSON.stringify({ skill: 'hello', input: { name: 'Ada' } }),
      });
    expect((await run({})).status).toBe(401);
    const accepted = await until('the key is accepted', async () => {
      const response = await run({ authorization: `Bearer ${key}` });
      return response.ok && response;
    });
    expect(await accepted.json()).toMatchObject({ state: 'succeeded' });
  });

  it.each([
    ['its public name', { host: 'api.example', origin: 'https://api.example' }, 200],
    ['an IP address as the host', { host: '192.0.2.7:7420' }, 200],
    ['another name', { host: 'other.example' }, 403],
    ['an IP address as the origin', { host: '192.0.2.7', origin: 'http://192.0.2.7' }, 403],
  ])('answers a request with %s', async (_, headers, status) => {
    expect(await health(headers)).toMatchObject({ status });
  });

  it('pauses a workflow that needs a callback URL, and names only the flag that helps', async () => {
    const files = workflowFiles();
    onTestFinished(files.remove);
    const started = await skeinInProcess(
      ['run', files.make('await ctx.callback();'), '--detach'],
      data.path,
    );
    const [id = ''] = /run-[0-9a-f]+/.exec(started.stdout) ?? [];
    expect(id, started.stderr).not.toBe('');
    const shown = await until(
      'the run is paused',
      async () => {
        const { stdout } = await skeinInProcess(['runs', 'show', id], data.path);
        return stdout.includes('--public-url') && stdout;
      },
      60_000,
    );
    expect(shown).not.toContain('--http-port');
  });

  it('keeps idle connections open for longer than a proxy does', async () => {
    expect(await health({})).toMatchObject({ keepAlive: 'timeout=620' });
  });

  it('is not ready once drained, but stays reachable for the operator', async () => {
    expect((await fetch(readyz)).status).toBe(200);
    expect(await skeinInProcess(['drain'], data.path)).toMatchObject({ code: 0 });
    expect((await fetch(readyz)).status).toBe(503);
    expect(await health({})).toMatchObject({ status: 200 });
  });

  it('exits with 0 on SIGTERM, and closes the API', async () => {
    node.kill('SIGTERM');
    expect(await ended).toMatchObject({ code: 0 });
    await expect(health({})).rejects.toThrow();
  });
});

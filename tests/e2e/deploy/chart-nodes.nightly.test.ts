/**
 * Starts real nodes with the arguments and variables that the chart renders, and no others. The
 * test plays the kubelet: it provides the volumes and Secrets, runs the probes and sends SIGTERM.
 * Pods share this machine, so each gets its own ports from the chart's values, and a folder that
 * stands for its root. `npm run drill -- image` runs them without these two changes.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bundledSources } from '../../../dev/bundle.js';
import { SkeinClient } from '../../../entry/client.ts';
import type { NodeStatus } from '../../../runtime/index.ts';
import {
  environmentOf,
  isInstalled,
  notesOf,
  openToGroup,
  outputOf,
  type Pod,
  type PodFacts,
  type Probe,
  podOf,
  portOf,
  renderChart,
  secretFilesOf,
} from '../../support/deployments.ts';
import { jetStreamIn, startExternalNats } from '../../support/external-nats.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { freePort } from '../../support/ports.ts';
import { dataDir, type Finished, finished, root } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { workflowFiles } from '../../support/workflows.ts';

const POD_IP = '127.0.0.1';
const START_MS = 150_000;
const JOIN_SECRET = `${randomBytes(32).toString('hex')}\n`;
const PASSWORD = randomBytes(16).toString('hex');
const VALUES = {
  image: { repository: 'skein' },
  cluster: 'shop',
  nats: { urlsSecret: { secretName: 'skein-nats' } },
  joinSecret: { secretName: 'skein-join' },
};

class LocalPod {
  readonly #pod: Pod;
  readonly #env: Readonly<Record<string, string>>;
  readonly #relocate: (value: string) => string;
  #process: ChildProcess | undefined;
  #ended: Promise<Finished> | undefined;

  constructor(pod: Pod, folder: string, facts: PodFacts) {
    this.#pod = pod;
    const [container] = pod.containers;
    const mounts = container.volumeMounts.map(({ mountPath }) => mountPath);
    for (const path of mounts) mkdirSync(join(folder, path), { recursive: true });
    for (const { path, mode } of secretFilesOf(pod))
      writeFileSync(join(folder, path), JOIN_SECRET, { mode });
    this.#relocate = (value) =>
      mounts.some((path) => value.startsWith(`${path}/`)) ? join(folder, value) : value;
    const env = Object.entries(environmentOf(container, facts));
    this.#env = Object.fromEntries(env.map(([name, value]) => [name, this.#relocate(value)]));
  }

  get dataDir(): string {
    return this.#env.SKEIN_DATA_DIR ?? '';
  }

  get url(): string {
    return `http://${POD_IP}:${portOf(this.container, 'http')}`;
  }

  get container(): Pod['containers'][0] {
    return this.#pod.containers[0];
  }

  async start(): Promise<void> {
    for (const { command } of this.#pod.initContainers ?? []) {
      const [program = '', ...args] = command.map(this.#relocate);
      outputOf(program, args);
    }
    const { args, startupProbe, livenessProbe, readinessProbe } = this.container;
    const child = spawn(process.execPath, [join(root, 'bin/skein.js'), ...args], {
      env: this.#env,
    });
    this.#process = child;
    this.#ended = finished(child);
    for (const probe of [startupProbe, livenessProbe, readinessProbe])
      await until(
        `the probe ${JSON.stringify(probe)} passes`,
        async () => {
          if (child.exitCode !== null) throw new Error((await this.#ended)?.stderr);
          return this.passes(probe);
        },
        START_MS,
      );
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<Finished | undefined> {
    this.#process?.kill(signal);
    return await this.#ended;
  }

  passes({ httpGet, tcpSocket }: Probe): Promise<boolean> {
    const port = portOf(this.container, (httpGet ?? tcpSocket)?.port);
    if (httpGet) return this.answers(port, httpGet.path);
    return new Promise((resolve) => {
      const socket = connect(port, POD_IP, () => {
        socket.destroy();
        resolve(true);
      });
      socket.once('error', () => resolve(false));
    });
  }

  answers(port: number, path: string, headers = {}): Promise<boolean> {
    return new Promise((resolve) => {
      const request = get({ host: POD_IP, port, path, headers }, (response) =>
        resolve(response.resume().statusCode === 200),
      );
      request.once('error', () => resolve(false));
    });
  }

  async skein(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await skeinInProcess(args, this.dataDir);
    expect(code, stderr).toBe(0);
    return stdout.trim();
  }

  async status(): Promise<NodeStatus> {
    return JSON.parse(await this.skein('status', '--wait', '90s', '--json'));
  }

  async client(keyName: string): Promise<SkeinClient> {
    const key = await this.skein('keys', 'create', keyName);
    const port = portOf(this.container, 'http');
    const headers = { authorization: `Bearer ${key}` };
    await until('the key is accepted', () => this.answers(port, '/v1/caller', headers));
    return new SkeinClient({ url: this.url, key });
  }
}

const hasPrograms = (await isInstalled('helm')) && (await isInstalled('nats-server'));

describe.skipIf(!hasPrograms)('three pods of the chart', { timeout: 300_000 }, () => {
  const folder = dataDir();
  const workflows = workflowFiles();
  let nats: Awaited<ReturnType<typeof startExternalNats>>;
  let pods: [LocalPod, LocalPod, LocalPod];

  async function renderPod(ordinal: number): Promise<LocalPod> {
    const manifests = renderChart({
      ...VALUES,
      http: { port: await freePort(), names: ['api.example'] },
      metrics: { port: await freePort() },
      extraArgs: ['--threads', '1'],
    });
    const name = `skein-${ordinal}`;
    const secrets = { 'skein-nats/nats-urls': nats.url.replace('://', `://shop:${PASSWORD}@`) };
    return new LocalPod(podOf(manifests), join(folder.path, name), { name, ip: POD_IP, secrets });
  }

  async function expectAllAlive(): Promise<void> {
    for (const pod of pods)
      await until('the pod sees three members', async () => {
        const { members = [] } = (await pod.status()).cluster ?? {};
        return members.filter(({ status }) => status === 'alive').length === 3;
      });
  }

  beforeAll(async () => {
    // Otherwise each of the three launchers would bundle the sources.
    await bundledSources();
    nats = await startExternalNats((store) => [
      jetStreamIn(store),
      `authorization { user: shop, password: "${PASSWORD}" }`,
    ]);
    pods = [await renderPod(0), await renderPod(1), await renderPod(2)];
  });
  afterAll(async () => {
    await Promise.all(pods.map((pod) => pod.stop('SIGKILL')));
    await nats.close();
    folder.remove();
    workflows.remove();
  });

  it('start at once with empty volumes, pass their probes and form one cluster', async () => {
    await Promise.all(pods.map((pod) => pod.start()));
    await expectAllAlive();
  });

  it('accept the names of their Service, their own name and the public name, and no other', async () => {
    const [pod] = pods;
    const accepts = (host: string) =>
      pod.answers(portOf(pod.container, 'http'), '/v1/health', { host });
    expect(await accepts('skein.shop.svc.cluster.local')).toBe(true);
    expect(await accepts('api.example')).toBe(true);
    expect(await accepts('skein-0.skein-nodes.shop.svc:7420')).toBe(true);
    expect(await accepts('skein-0.skein-nodes.shop.svc.cluster.local')).toBe(true);
    expect(await accepts('skein.other.svc')).toBe(false);
  });

  it('let the key that the notes create manage the cluster remotely', async () => {
    const [pod] = pods;
    const command = /skein (keys create .*)/.exec(notesOf(VALUES))?.[1] ?? '';
    const key = await pod.skein(...command.split(' '));
    const headers = { authorization: `Bearer ${key}` };
    await until('the key is accepted', () =>
      pod.answers(portOf(pod.container, 'http'), '/v1/caller', headers),
    );
    for (const args of [['runs'], ['keys'], ['run', 'hello', '--input', '{"name":"Ada"}']]) {
      const env = { SKEIN_URL: pod.url, SKEIN_API_KEY: key };
      const child = spawn(process.execPath, [join(root, 'bin/skein.js'), ...args], {
        env,
        cwd: folder.path,
      });
      const { code, stderr } = await finished(child);
      expect(code, stderr).toBe(0);
    }
  });

  it('issue callback URLs under the public name, which any of them answers', async () => {
    const [first, second] = pods;
    const body = `
      const callback = await ctx.callback();
      ctx.query('url', () => callback.url);
      return (await callback.wait()).body;`;
    await first.skein('skills', 'add', workflows.make(body, { name: 'review' }));
    const client = await first.client('reviewer');
    const { id } = await client.run({ skill: 'review', input: {} });
    const url = await until(
      'the run has a URL',
      async () => {
        const args = ['runs', 'query', id, 'url'];
        return /https?:[^"\s]+/.exec((await skeinInProcess(args, first.dataDir)).stdout)?.[0];
      },
      60_000,
    );
    expect(url).toMatch(/^https:\/\/api\.example\/v1\/callbacks\//);
    const answer = await fetch(`${second.url}${new URL(url).pathname}`, {
      method: 'POST',
      body: 'yes',
    });
    expect(answer.status).toBe(200);
    expect(await client.output(id)).toBe('yes');
  });

  it('restart on a volume that was opened to the group, but not with a key that anyone can read', async () => {
    const [, , pod] = pods;
    const { node } = await pod.status();
    await pod.stop('SIGTERM');
    const key = join(pod.dataDir, 'node.key');
    chmodSync(key, 0o644);
    await expect(pod.start()).rejects.toThrow('NODE_KEY_UNUSABLE');
    chmodSync(key, 0o600);

    openToGroup(join(pod.dataDir, '..'));
    await pod.start();
    expect(await pod.status()).toMatchObject({ node });
    for (const name of ['node.key', 'cluster.json', 'admission.json'])
      expect(statSync(join(pod.dataDir, name)).mode & 0o777, name).toBe(0o600);
    await expectAllAlive();
  });

  it('lose no run when one is terminated, and take it back as the same member', async () => {
    const [leaving, staying] = pods;
    const { node } = await leaving.status();
    const before = await leaving.client('before');
    const after = await staying.client('after');
    const steps = [{ id: 'go', skill: 'signal', input: { name: 'go' } }];
    const { id } = await before.run({ plan: { plan: 'order', steps } });

    expect(await leaving.stop('SIGTERM')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('Draining'),
    });
    await after.signal(id, 'go', 7);
    expect(await after.output(id)).toBe(7);

    await leaving.start();
    expect(await leaving.status()).toMatchObject({ node });
    await expectAllAlive();
  });

  it('fail the readiness probe without NATS, but not the probes that restart a pod', async () => {
    await nats.close();
    for (const pod of pods) {
      const { startupProbe, livenessProbe, readinessProbe } = pod.container;
      await until('the pod is not ready', async () => !(await pod.passes(readinessProbe)));
      expect(await pod.passes(startupProbe)).toBe(true);
      expect(await pod.passes(livenessProbe)).toBe(true);
    }
  });
});

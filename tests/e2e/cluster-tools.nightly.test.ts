/** The operator's tools on two nodes and a group that share nothing but NATS and a join secret. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { jetStreamIn, startExternalNats } from '../support/external-nats.ts';
import { freePort } from '../support/ports.ts';
import { dataDir, skein, startSkein, startSkeinUp, type Up } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const root = dataDir();
const dir = (name: string) => join(root.path, name);
const members: Record<string, Up> = {};
const keys: Record<string, string> = {};
let nats: Awaited<ReturnType<typeof startExternalNats>>;
let url = '';

const on = (name: string, ...args: string[]) => skein(args, dir(name));
const remote = (role: string, ...args: string[]) =>
  on('laptop', ...args, '--url', url, '--key-file', dir(`${role}.key`));
async function said(pending: ReturnType<typeof skein>): Promise<string> {
  const { code, stdout, stderr } = await pending;
  expect(code, stderr + stdout).toBe(0);
  return stdout;
}
const json = async (pending: ReturnType<typeof skein>) => JSON.parse(await said(pending));
const api = (path: string, role = 'operator', body?: object) =>
  fetch(`${url}${path}`, {
    method: body ? 'POST' : 'GET',
    headers: { authorization: `Bearer ${keys[role]}`, 'content-type': 'application/json' },
    body: body && JSON.stringify(body),
  });
async function states(): Promise<Record<string, string>> {
  const { nodes = [] } = await (await api('/v1/nodes')).json();
  return Object.fromEntries(nodes.map(({ name, state }) => [name, state]));
}

async function start(name: string, ...more: string[]): Promise<void> {
  const cluster = ['--nats', nats.url, '--join-secret-file', dir('secret'), '--node-name', name];
  members[name] = await startSkeinUp(dir(name), [...cluster, '--threads', '1', ...more]);
}

withNats.describe('a cluster of separate data directories', { timeout: 240_000 }, () => {
  beforeAll(async () => {
    nats = await startExternalNats((folder) => [jetStreamIn(folder)]);
    writeFileSync(dir('secret'), 'the join secret of this test', { mode: 0o600 });
    const port = await freePort();
    url = `http://127.0.0.1:${port}`;
    await Promise.all([
      start('alpha', '--http-port', String(port)),
      start('beta'),
      start('gamma', '--nodes', '1'),
    ]);
    for (const role of ['runner', 'operator', 'admin']) {
      keys[role] = (await said(on('alpha', 'keys', 'create', role, '--role', role))).trim();
      writeFileSync(dir(`${role}.key`), `${keys[role]}\n`);
    }
    await until(
      'alpha sees every node',
      async () => Object.values(await states().catch(() => ({}))).join() === 'ready,ready,ready',
      120_000,
    );
  }, 400_000);
  afterAll(async () => {
    for (const { up } of Object.values(members)) up.kill('SIGINT');
    await Promise.all(Object.values(members).map(({ ended }) => ended));
    await nats?.close();
    root.remove();
  }, 120_000);

  it('lists every node by name, from a node, from a group and by URL', async () => {
    expect(await states()).toEqual({ alpha: 'ready', beta: 'ready', 'gamma.n1': 'ready' });
    for (const status of [
      await said(on('beta', 'status')),
      await said(remote('operator', 'status')),
    ]) {
      expect(status).toContain('3 of 3 nodes ready');
      for (const name of ['alpha', 'beta', 'gamma.n1'])
        expect(status).toMatch(new RegExp(`^  ${name} +n-\\w+ +ready .* MB`, 'm'));
    }
    expect(await said(on('gamma', 'status'))).toMatch(
      /other data directories:.*alpha +\S+ +ready/s,
    );
    for (const [from, names] of [
      ['beta', ['alpha', 'beta', 'gamma.n1']],
      ['gamma', ['n1', 'alpha', 'beta']],
    ] as const) {
      const samples = await json(on(from, 'top', '--json'));
      expect(samples.map(({ name, activity }) => activity && name)).toEqual(names);
    }
  });

  it('shows the details and the logs of another node', async () => {
    const own = await json(on('beta', 'status', '--json'));
    expect(await json(on('gamma', 'status', 'beta', '--json'))).toMatchObject({ pid: own.pid });
    expect(await (await api('/v1/nodes/beta')).json()).toMatchObject({
      name: 'beta',
      node: own.node,
      threads: [{ name: 'main' }, { name: 't1' }],
    });
    for (const logs of [
      on('gamma', 'logs', '--node', 'beta'),
      remote('operator', 'logs', '--node', 'beta'),
    ]) {
      const lines = (await said(logs)).trim().split('\n');
      expect(lines.filter((line) => !line.endsWith(' on beta'))).toEqual([]);
    }
    expect(await on('alpha', 'status', 'delta')).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/alpha,\s+beta,\s+gamma.n1/),
    });
  });

  it('drains and resumes another node', async () => {
    expect((await remote('operator', 'drain')).stderr).toMatch(/any\s+node/);
    await said(remote('operator', 'drain', 'beta'));
    expect(await json(on('beta', 'status', '--json'))).toMatchObject({ work: 'drained' });
    await said(on('gamma', 'drain', 'beta', '--undo'));
    expect(await states()).toMatchObject({ beta: 'ready' });
  });

  it('runs a plan, lists runs and changes keys and configuration by URL', async () => {
    const plan = dir('greet.yaml');
    writeFileSync(plan, 'plan: greet\nsteps: [{ id: a, skill: hello, input: { name: Ada } }]\n');
    expect(await said(remote('admin', 'run', plan, '--yes'))).toContain('Ada');
    expect(await said(remote('admin', 'runs'))).toMatch(/run-\w+.*greet/);
    const { levels } = await json(remote('operator', 'slo', '--json'));
    expect(levels['last hour']).toMatchObject({ runs: 1 });
    const { key } = await json(remote('admin', 'keys', 'create', 'ci', '--json'));
    keys.ci = key;
    expect((await api('/v1/caller', 'ci')).status).toBe(200);
    expect(await said(remote('admin', 'keys'))).toMatch(/ ci +runner/);
    expect(await remote('admin', 'keys', 'revoke', 'ci')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('3 of 3 nodes'),
    });
    expect((await api('/v1/caller', 'ci')).status).toBe(401);
    mkdirSync(dir('config'));
    writeFileSync(join(dir('config'), 'tenants.yaml'), 'tenants: { acme: { runsAtOnce: 5 } }\n');
    await said(remote('admin', 'apply', dir('config'), '--yes'));
    // The change is recorded under the key's name, whatever the client claims.
    expect(await json(on('beta', 'config', 'tenants', '--json'))).toMatchObject({
      by: expect.stringContaining('admin'),
    });
  });

  it('halts and releases by URL', async () => {
    const halted = await said(remote('operator', 'halt', '--skill', 'hello', '--reason', 'test'));
    expect(halted).toMatch(/beta +CONFIRMED/);
    const misspelt = await remote('operator', 'halt', '--node', 'betta');
    expect(misspelt).toMatchObject({ code: 2, stderr: expect.stringContaining('unknown node') });
    await said(remote('operator', 'halt', '--node', 'beta', '--reason', 'test'));
    expect(await said(on('alpha', 'status'))).toMatch(/^ {2}beta +n-\w+ +halted/m);
    await said(remote('operator', 'halt', '--release', 'all', '--reason', 'done'));
    expect(await json(on('beta', 'status', '--json'))).toMatchObject({ halts: { standing: [] } });
  });

  it("refuses a role that is too low, and every request for the node's files", async () => {
    const ofOtherTenant = remote('operator', 'runs', '--tenant', 'acme');
    for (const refused of [remote('runner', 'status'), ofOtherTenant])
      expect((await refused).stderr).toContain('ROLE_MISSING');
    const codeOf = async (method: string, path: string, body?: object) =>
      (await (await api('/v1/control', 'admin', { method, path, body })).json()).code;
    const step = { id: 'a', skill: './skill' };
    for (const [method, path, body, code] of [
      ['POST', '/v1/backups', { folder: dir('stolen') }, 'ARGUMENT_INVALID'],
      ['POST', '/v1/skills', { folder: '/' }, 'ARGUMENT_INVALID'],
      ['GET', '/v1/token-key', undefined, 'ARGUMENT_INVALID'],
      ['GET', '/v1/skills/%2Ftmp', undefined, 'ARGUMENT_INVALID'],
      ['GET', '/v1/nodes/%2e%2e/status', undefined, 'ARGUMENT_INVALID'],
      ['GET', '/v1/traces/%', undefined, 'ARGUMENT_INVALID'],
      ['POST', '/v1/queries', { kind: 'memories' }, 'ARGUMENT_INVALID'],
      ['POST', '/v1/actors', { skill: '/tmp/actor.ts', key: 'k' }, 'ARGUMENT_INVALID'],
      ['POST', '/v1/runs', { target: { kind: 'skill', skill: '/tmp' } }, 'PLAN_INVALID'],
      ['POST', '/v1/runs', { target: { kind: 'plan', plan: { steps: [step] } } }, 'PLAN_INVALID'],
    ] as const)
      expect(await codeOf(method, path, body), `${method} ${path}`).toBe(code);
  });

  it('checks the policy under the name of the equivalent operation', async () => {
    mkdirSync(dir('policy'));
    writeFileSync(join(dir('policy'), 'policy.cedar'), POLICY);
    await said(remote('admin', 'apply', dir('policy'), '--yes'));
    expect((await remote('operator', 'drain', 'beta')).stderr).toContain('POLICY_DENIED');
    expect(await states()).toMatchObject({ beta: 'ready' });
  });

  it('reports a URL that does not answer, and starts no node instead', async () => {
    const closed = `http://127.0.0.1:${await freePort()}`;
    const args = ['--url', closed, '--key-file', dir('admin.key')];
    expect(await on('laptop', 'run', 'hello', ...args)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('API_UNREACHABLE'),
    });
    expect((await on('laptop', 'status', '--url', url)).stderr).toContain('SKEIN_API_KEY');
  });

  it('follows a burst of log lines across a restart of the node behind the URL', async () => {
    const args = [
      'logs',
      '-f',
      '--limit',
      '2',
      '--json',
      '--url',
      url,
      '--key-file',
      dir('operator.key'),
    ];
    const follower = startSkein(args, dir('laptop'));
    onTestFinished(() => void follower.kill('SIGKILL'));
    const printed = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      follower[name]?.on('data', (chunk) => {
        printed[name] += chunk;
      });
    await until('the first lines are printed', () => printed.stdout !== '');
    members.alpha?.up.kill('SIGINT');
    await members.alpha?.ended;
    await until('the follower notices', () => printed.stderr.includes('reconnecting'));
    for (let count = 0; count < 5; count++) await on('beta', 'run', 'no_such_skill');
    await start('alpha', '--http-port', new URL(url).port);
    const rejections = () => printed.stdout.match(/^.*no_such_skill.*$/gm) ?? [];
    await until('every line is printed', () => rejections().length >= 5, 60_000);
    expect(rejections()).toHaveLength(5);
    await until('the follower reports it', () => printed.stderr.includes('Reconnected'));
  });

  it('fails to start on a taken HTTP port, and counts the failed start', async () => {
    const single = await startSkeinUp(dir('late'), ['--threads', '1']);
    single.up.kill('SIGINT');
    await single.ended;
    for (const command of [['up'], ['node'], ['up', '--nodes', '1']])
      expect(await on('late', ...command, '--http-port', new URL(url).port)).toMatchObject({
        code: 2,
        stdout: expect.not.stringContaining('ready'),
        stderr: expect.stringContaining('PORT_UNAVAILABLE'),
      });
    const counted = JSON.parse(readFileSync(join(dir('late'), 'failed-starts.json'), 'utf8'));
    expect(counted).toMatchObject({ count: 3 });
  });

  it('keeps showing a dead node until it is removed', async () => {
    const { pid } = await json(on('beta', 'status', '--json'));
    process.kill(pid, 'SIGKILL');
    await until('beta is dead', async () => (await states()).beta === 'dead', 120_000);
    const status = await said(on('alpha', 'status'));
    expect(status).toContain('2 of 3 nodes ready');
    expect(status).toMatch(/^ {2}beta +n-\w+ +dead/m);
    expect((await on('alpha', 'logs')).stderr).toContain('beta is dead');
    expect(await said(on('beta', 'logs'))).toMatch(/ on beta$/m);
    await until(
      'beta is listed as dead',
      async () => /^beta .* dead /m.test(await said(on('alpha', 'members'))),
      60_000,
    );
    await said(on('alpha', 'members', 'remove', 'beta', '--force'));
    await until('beta is gone', async () => (await states()).beta === undefined);
  });
});

const POLICY = `permit (principal, action, resource);
@id("no-drain")
forbid (principal, action == Action::"api.call", resource == Operation::"drainNode");
`;

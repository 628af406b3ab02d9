/** Chaos experiments on nodes that share only an external NATS, as on separate machines. */
import type { ChildProcess } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ControlClient } from '../../api/index.ts';
import { valueIn } from '../../contracts/index.ts';
import type { NamedMember, NodeStatus } from '../../runtime/index.ts';
import { stateOf } from '../support/live-faults.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import {
  dataDir,
  type Finished,
  finished,
  skein,
  startSkein,
  startSkeinUp,
} from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const WAIT_MS = 120_000;
const NAMES = ['alpha', 'beta', 'gamma'];
const data = dataDir();
const secretFile = join(data.path, 'join-secret');
const dirOf = (name: string): string => join(data.path, name);
const on = (name: string, ...args: string[]) => skein(args, dirOf(name));
const clientOf = (name: string) => new ControlClient(dirOf(name));
let nats: TestNats;

/** A node that is restarted when it exits, as a service manager would. */
class Service {
  isRestarted = true;
  url = '';
  readonly signals: (string | null)[] = [];
  child!: ChildProcess;
  ended!: Promise<Finished>;
  readonly name: string;
  readonly flags: readonly string[];

  constructor(name: string, flags: readonly string[]) {
    this.name = name;
    this.flags = flags;
    this.start();
  }

  start(): void {
    const args = ['node', '--threads', '1', '--node-name', this.name, ...this.flags];
    this.child = startSkein(args, dirOf(this.name));
    this.ended = finished(this.child);
    this.child.stdout?.on('data', (chunk) => {
      this.url = /HTTP API and console: (\S+)/.exec(chunk)?.[1] ?? this.url;
    });
    this.child.once('exit', (_code, signal) => {
      this.signals.push(signal);
      if (this.isRestarted) this.start();
    });
  }

  async stop(): Promise<void> {
    this.isRestarted = false;
    this.child.kill('SIGCONT');
    this.child.kill('SIGINT');
    await this.ended;
  }
}
const services: Record<string, Service> = {};
const joinFlags = () => ['--cluster', 'shop', '--nats', nats.url, '--join-secret-file', secretFile];

async function statusOf(name: string): Promise<NodeStatus | undefined> {
  const status = await clientOf(name).get<NodeStatus>('/v1/status');
  return status.ok ? status.value : undefined;
}

async function membersSeenBy(name: string): Promise<readonly NamedMember[]> {
  const members = await clientOf(name).get<NamedMember[]>('/v1/cluster/names');
  return members.ok ? members.value.filter(({ status }) => status === 'alive') : [];
}

async function untilHealthy(): Promise<void> {
  for (const name of NAMES) {
    const isHealthy = async () => {
      const seen = (await membersSeenBy(name)).map((member) => member.name);
      return (
        NAMES.every((each) => seen.includes(each)) && (await statusOf(name))?.readiness.isReady
      );
    };
    await until(`${name} is ready and sees the others`, isHealthy, WAIT_MS);
  }
}

async function reportOf(from: string, ...args: string[]) {
  await untilHealthy();
  const { stdout } = await on(from, 'chaos', 'run', '--yes', '--json', '--rate', '2', ...args);
  return JSON.parse(stdout);
}

function planFile(faults: readonly string[], more = ''): string {
  const file = join(data.path, 'plan.yaml');
  writeFileSync(file, `version: 1\ntitle: test\nfaults: [${faults.join(', ')}]\n${more}\n`);
  return file;
}

/** Starts an experiment without load, which lasts until the test ends it. */
async function startExperiment(from: string, ...args: string[]) {
  await untilHealthy();
  const driver = startSkein(['chaos', 'run', ...args, '--yes', '--rate', '0'], dirOf(from));
  onTestFinished(() => void driver.kill('SIGKILL'));
  return { driver, ended: finished(driver) };
}

const barred = () => NAMES.filter((name) => existsSync(join(dirOf(name), 'faults-barred')));
const hasLinkFault = async (name: string) =>
  (await statusOf(name))?.faults.join().includes('links');

withNats.describe('on three nodes with separate data directories', { timeout: 300_000 }, () => {
  beforeAll(async () => {
    nats = await startTestNats();
    writeFileSync(secretFile, 'a join secret for the chaos tests', { mode: 0o600 });
    for (const name of NAMES)
      services[name] = new Service(name, [
        ...joinFlags(),
        ...(name === 'alpha' ? ['--http-port', '0'] : []),
      ]);
    await untilHealthy();
  }, 300_000);
  afterAll(async () => {
    await Promise.all(Object.values(services).map((service) => service.stop()));
    await nats.close();
    data.remove();
  }, WAIT_MS);

  it('previews a crash profile on all nodes, and spares the node that carries the load', async () => {
    const args = ['chaos', 'check', 'crashing-nodes', '--seed', '1', '--for', '2m'];
    const { stdout } = await on('beta', ...args);
    const text = stdout.replace(/\s+/g, ' ');
    expect(text).toContain('on alpha, beta, gamma');
    expect(new Set(text.match(/(?<=ms: )\w+/g))).toEqual(new Set(['alpha', 'gamma']));
    expect(text).toContain('beta carries the load');
    expect(text).toContain('Skein does not restart alpha, gamma');
  });

  it.each([
    [
      ['crash-node', '--target', 'alpha'],
      "crash-node on alpha, which carries the experiment's load",
    ],
    [['pause-node', '--target', 'beta', '--for', '5m'], 'at most 30 s'],
  ])('refuses %j', async (args, message) => {
    const { code, stderr } = await on('alpha', 'chaos', 'check', ...args);
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
  });

  it('passes crashing-nodes with no lost run', async () => {
    const report = await reportOf('alpha', 'crashing-nodes', '--seed', '1', '--for', '10s');
    expect(report).toMatchObject({ verdict: 'passed', lost: [], confirmed: NAMES });
    // Whether the first node is back in time for the second crash depends on the machine.
    expect(report.reasons.filter((reason) => !reason.startsWith('skipped 1 fault'))).toEqual([]);
    const killed = NAMES.map((name) => report.hits[name]?.['processes killed'] ?? 0);
    expect(NAMES.map((name) => services[name].signals)).toEqual(
      killed.map((count) => Array(count).fill('SIGKILL')),
    );
    expect(killed[0]).toBe(0);
    expect(killed[1] + killed[2]).toBeGreaterThan(0);
  });

  it('passes flapping-partition with no lost run, and cuts packets on the other nodes', async () => {
    const report = await reportOf('gamma', 'flapping-partition', '--seed', '1', '--for', '12s');
    expect(report).toMatchObject({ verdict: 'passed', reasons: [], lost: [], confirmed: NAMES });
    for (const name of ['alpha', 'beta'])
      expect(report.hits[name]['packets cut']).toBeGreaterThan(0);
    expect(report.asks.during.answered).toBeLessThan(report.asks.during.count);
  });

  it('passes one-node-alone, which isolates a node other than the one that carries the load', async () => {
    const report = await reportOf('alpha', 'one-node-alone', '--seed', '1', '--for', '9s');
    expect(report).toMatchObject({ verdict: 'passed', reasons: [], lost: [] });
    const isolated = NAMES.filter(
      (name) => report.hits[name]['requests to the shared state cut off'],
    );
    expect(isolated).toEqual([expect.stringMatching(/beta|gamma/)]);
  });

  it('stops the faults of an isolated node from any node, and blocks new ones everywhere', async () => {
    const { ended } = await startExperiment('alpha', 'isolate', '--target', 'beta', '--for', '10m');
    // That takes longer than a fault lease, so renewals have passed the partition.
    const isDead = async () => {
      const members = valueIn(await clientOf('gamma').get<NamedMember[]>('/v1/cluster/names'));
      return members.find(({ name }) => name === 'beta')?.status === 'dead';
    };
    await until('beta is declared dead', isDead, WAIT_MS);
    expect(await hasLinkFault('beta')).toBe(true);
    const stopped = await on('gamma', 'chaos', 'stop');
    expect(stopped.code).toBe(0);
    for (const name of NAMES) expect(stopped.stdout).toContain(`${name}: has no active faults`);
    expect(await hasLinkFault('beta')).toBe(false);
    expect(barred()).toEqual(NAMES);
    expect((await ended).stdout).toContain('stopped all experiments');
    expect((await on('beta', 'chaos', 'stop', '--unblock')).code).toBe(0);
    expect(barred()).toEqual([]);
  });

  it('does not start if one other node blocks faults', async () => {
    const file = join(dirOf('gamma'), 'faults-barred');
    writeFileSync(file, 'ada');
    onTestFinished(() => rmSync(file));
    expect(await reportOf('alpha', 'crash-node', '--target', 'beta')).toMatchObject({
      verdict: 'not started',
      reasons: [expect.stringContaining('ada stopped all experiments')],
    });
  });

  it('ends a pause and a partition on other nodes after the command is killed', async () => {
    const plan = planFile([
      '{ fault: pause-node, target: { names: [n-2] }, forMs: 4000 }',
      '{ fault: cut, target: { names: [n-3>n-1] }, forMs: 600000 }',
    ]);
    const { driver } = await startExperiment('alpha', plan, '--for', '10m');
    const { pid } = await statusOf('beta');
    await until('beta is paused', () => stateOf(pid) === 'T', WAIT_MS);
    await until('gamma has a link fault', () => hasLinkFault('gamma'));
    driver.kill('SIGKILL');
    await until('beta resumes', () => /[RS]/.test(stateOf(pid)));
    await until('the link fault expires', async () => (await hasLinkFault('gamma')) === false);
    const { stdout } = await on('beta', 'audit', '--json');
    expect(stdout).toContain('its process is being paused');
  });

  it('starves and stops other nodes', async () => {
    const plan = planFile([
      '{ fault: starve-node, target: { names: [n-2] }, forMs: 3000, attributes: { share: 0.5 } }',
      '{ fault: stop-node, target: { names: [n-3] }, forMs: 3000 }',
    ]);
    const { pid } = await statusOf('beta');
    const exits = services.gamma.signals.length;
    const report = reportOf('alpha', plan, '--for', '4s');
    await until('beta is starved', () => stateOf(pid) === 'T', WAIT_MS);
    expect(await report).toMatchObject({ verdict: 'passed', reasons: [], lost: [] });
    expect(services.gamma.signals.slice(exits)).toEqual([null]);
  });

  it('fails if a killed node is not restarted, and names it as not reached by a stop', async () => {
    services.gamma.isRestarted = false;
    const crash = '{ fault: crash-node, target: { names: [n-3] }, forMs: 1000 }';
    const plan = planFile([crash], 'rollback: { withinMs: 10000 }');
    expect(await reportOf('alpha', plan, '--for', '2s')).toMatchObject({
      verdict: 'failed',
      reasons: [expect.stringMatching(/gamma is not running.*a service manager/)],
    });
    const { code, stdout } = await on('alpha', 'chaos', 'stop', '--unblock');
    expect([code, stdout]).toEqual([1, expect.stringContaining('gamma: was not reached')]);
    services.gamma.isRestarted = true;
    services.gamma.start();
    await untilHealthy();
  });

  it('lists, previews, runs, reports and stops through the HTTP API with --url', async () => {
    await untilHealthy();
    const created = await on('alpha', 'keys', 'create', 'ops', '--role', 'operator', '--json');
    const keyFile = join(data.path, 'operator.key');
    writeFileSync(keyFile, JSON.parse(created.stdout).key);
    const remote = ['--url', services.alpha.url, '--key-file', keyFile];
    const chaos = (...args: string[]) => on('workstation', 'chaos', ...args, ...remote);
    await until('the key works', async () => (await chaos('ls')).stdout.includes('crashing-nodes'));
    const crash = ['crash-node', '--target', 'beta', '--seed', '3', '--for', '2s'];
    expect((await chaos('check', ...crash)).stdout).toBe(
      (await on('alpha', 'chaos', 'check', ...crash)).stdout,
    );
    expect((await chaos('run', 'noop', '--run', 'order.yaml', '--yes')).stderr).toContain(
      'together with --url',
    );
    const own = planFile(['{ fault: partition, target: { any: 1 }, forMs: 1000 }']);
    const ranOwn = await chaos('run', own, '--for', '2s', '--rate', '2', '--yes');
    expect(ranOwn).toMatchObject({ code: 0, stderr: expect.stringContaining('partition at 0 ms') });
    const exits = services.beta.signals.length;
    const ran = await chaos('run', ...crash, '--rate', '2', '--yes');
    expect(ran).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/passed.*1 processes killed.*runs during/s),
      stderr: expect.stringContaining('crash-node at 0 ms: beta'),
    });
    expect(services.beta.signals.slice(exits)).toEqual(['SIGKILL']);
    expect((await chaos('report')).stdout).toMatch(/seed 3.*passed/s);
    expect((await chaos('report', '--all')).stdout).toContain('crash-node');

    const cut = ['cut', '--target', 'beta>gamma', '--for', '10m', ...remote];
    const { driver, ended } = await startExperiment('workstation', ...cut);
    await until('beta has a link fault', () => hasLinkFault('beta'), WAIT_MS);
    driver.kill('SIGINT');
    expect((await ended).stdout).toContain('stopped by ops');
    expect(await hasLinkFault('beta')).toBe(false);

    expect((await chaos('stop')).code).toBe(0);
    expect(barred()).toEqual(NAMES);
    expect((await chaos('run', 'noop', '--yes')).stderr).toContain('FAULTS_BARRED');
    expect((await chaos('stop', '--unblock')).code).toBe(0);
    expect(barred()).toEqual([]);
  });

  it('neither targets a guest nor accepts its requests', async () => {
    const invited = await on('alpha', 'invite', 'visitor', '--json');
    const { invitation } = JSON.parse(invited.stdout);
    const guest = new Service('guest', ['--join', invitation]);
    onTestFinished(() => guest.stop());
    const hasJoined = async () => (await membersSeenBy('guest')).length === 4;
    await until('the guest has joined', hasJoined, WAIT_MS);
    await until('alpha sees the guest', async () => (await membersSeenBy('alpha')).length === 4);
    const checked = await on('alpha', 'chaos', 'check', 'flapping-partition', '--json');
    expect(JSON.parse(checked.stdout).nodes.map(({ name }) => name)).toEqual(NAMES);
    for (const [from, to] of [
      ['guest', 'alpha'],
      ['alpha', 'guest'],
    ]) {
      const { node } = await statusOf(to);
      const body = { to: node, request: { kind: 'block', by: 'ada' }, timeoutMs: 20_000 };
      expect(await clientOf(from).post('/v1/relayed-faults', body)).toMatchObject({
        error: { code: 'FAULTS_NOT_ACCEPTED' },
      });
      expect(existsSync(join(dirOf(to), 'faults-barred'))).toBe(false);
    }
  });

  it('crashes a node of another group, which its supervisor holds down and restarts', async () => {
    const flags = ['--nodes', '2', '--threads', '1', '--node-name', 'rack', ...joinFlags()];
    const group = await startSkeinUp(dirOf('rack'), flags);
    onTestFinished(async () => {
      group.up.kill('SIGINT');
      await group.ended;
    });
    const { name: target } = await until('alpha sees the group', async () => {
      const members = await membersSeenBy('alpha');
      return members.length === 5 && members.find(({ name }) => name.endsWith('n1'));
    });
    const checked = await on('rack', 'chaos', 'check', 'crash-node', '--target', 'alpha', '--json');
    expect(JSON.parse(checked.stdout).nodes).toHaveLength(5);
    const first = async () => valueIn(await clientOf('rack').get('/v1/status')).nodes[0];
    const report = reportOf(
      'alpha',
      'crash-node',
      '--target',
      target,
      '--for',
      '8s',
      '--rate',
      '0',
    );
    let early: unknown;
    void report.then((ended) => {
      early = ended;
    });
    await until('the node is down', async () => early || (await first()).pid === null, WAIT_MS);
    expect(early).toBeUndefined();
    const downMs = performance.now();
    await until('the node is restarted', async () => (await first()).pid !== null, WAIT_MS);
    expect(performance.now() - downMs).toBeGreaterThan(4_000);
    // The crash has hit and the cluster has recovered, but there was no load to judge.
    expect(await report).toMatchObject({
      verdict: 'no effect',
      reasons: [expect.stringMatching(/^no run or actor turn/)],
      lost: [],
    });
  });
});

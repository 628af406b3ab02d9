/** `skein skills evolve --workers` with real worker processes, on two nodes with separate data directories. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../api/http/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { NatsNodes } from '../support/nats-nodes.ts';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const TERMS = { prices: { '*': { call: 10 } } };

withNats.describe('an evolution on workers', { timeout: 300_000 }, () => {
  const [root, skills] = [dataDir(), skillFolders()];
  const examples = join(root.path, 'absolute.jsonl');
  const workers = new Map();
  let [nodes, hub, owner] = [];

  async function ask(...args) {
    const { code, stdout, stderr } = await skein([...args, '--json'], nodes.dataDir('owner'));
    return { code, stderr, ...JSON.parse(stdout.trim().split('\n').at(-1) || '{}') };
  }
  const version = (name, number, body, fields = {}) =>
    skills.make({ name, version: number, ...fields }, { 'index.js': `export default ${body};` });
  /** Registers a version that returns its input, and returns the arguments that evolve it. */
  async function evolving(name, ...bodies) {
    await ask('skills', 'add', version(name, '1.0.0', '(n) => n'));
    const candidates = bodies.map((body, at) => version(name, `1.${at + 1}.0`, body));
    return ['skills', 'evolve', name, ...candidates, '--examples', examples];
  }
  async function connect(name, ...flags) {
    const keys = new ApiKeys(nodes.dataDir('hub'), realPorts);
    const key = valueIn(
      keys.create({ name, tenant: 'default', role: 'worker', expiresAtMs: null }),
    );
    const file = join(root.path, `${name}.key`);
    writeFileSync(file, key);
    const args = ['worker', hub.httpUrl, '--key-file', file, ...flags];
    const child = startSkein(args, join(root.path, name));
    const worker = { child, ended: finished(child), output: '' };
    child.stdout.on('data', (bytes) => {
      worker.output += bytes;
    });
    workers.set(name, worker);
    await until(`${name} is listed`, () => listed(name), 120_000);
  }
  const listed = async (name) =>
    valueIn(await owner.workers.list()).find(({ operator }) => operator === `worker/${name}`);

  beforeAll(async () => {
    const lines = [-3, -2, -1, 1, 2].map((input) => ({ input, output: Math.abs(input) }));
    writeFileSync(examples, lines.map((line) => JSON.stringify(line)).join('\n'));
    nodes = await NatsNodes.open();
    hub = await nodes.start('hub', { http: { port: 0 }, terms: TERMS });
    owner = await nodes.start('owner', { http: { port: 0 }, terms: TERMS });
    await connect('ada');
  }, 300_000);

  afterAll(async () => {
    for (const { child } of workers.values()) child.kill('SIGINT');
    await Promise.all([...workers.values()].map(({ ended }) => ended));
    await nodes[Symbol.asyncDispose]();
    for (const each of [root, skills]) each.remove();
  });

  it('needs two operators and funds, and sends the workers nothing unless it is asked to', async () => {
    const evolve = await evolving('first', '(n) => Math.abs(n)');
    expect((await ask(...evolve, '--workers')).error.message).toContain('only worker/ada has any');
    await connect('ben');
    const local = await ask(...evolve, '--dry-run');
    expect([local.code, local.operators]).toEqual([0, undefined]);
    expect(local.stderr).toContain('With --workers');
    expect(workers.get('ada').output).not.toContain('so far');
    expect((await ask(...evolve, '--workers')).error.code).toBe('FUNDS_SHORT');
    for (const node of ['owner', 'hub'])
      await skein(['accounts', 'deposit', 'tenant:default', '1000000'], nodes.dataDir(node));
  });

  it('is confirmed by both operators, and each worker is told what it has earned', async () => {
    const result = await ask(...(await evolving('second', '(n) => Math.abs(n)')), '--workers');
    expect(result.generation.said.evaluation).toMatchObject({
      replicas: 3,
      operators: { 'worker/ada': 5, 'worker/ben': 5 },
    });
    for (const { operator, confirmed } of result.operators) {
      const name = operator.split('/')[1];
      expect((await listed(name)).earned).toBe(`${10 * confirmed}`);
      const isTold = () => workers.get(name).output.includes(`Earned ${10 * confirmed}.`);
      await until(`${name} has printed its earnings`, isTold, 90_000);
    }
  });

  it('continues after the node was restarted', async () => {
    const evolve = await evolving('restarted', '(n) => Math.abs(n)');
    const child = startSkein([...evolve, '--workers', '--json'], nodes.dataDir('owner'));
    const [ended, scoring] = [finished(child), Promise.withResolvers()];
    child.stderr.on('data', (bytes) => `${bytes}`.includes('Scoring') && scoring.resolve());
    await scoring.promise;
    await nodes.stop('owner');
    owner = await nodes.start('owner', { http: { port: 0 }, terms: TERMS });
    const { code, stdout } = await ended;
    expect([code, JSON.parse(stdout).generation?.said.version ?? stdout]).toEqual([0, '1.1.0']);
  });

  it('confirms a version that uses timers and secure randomness', async () => {
    const body = `async (n) => { await new Promise((done) => setTimeout(done, 2)); return crypto.randomUUID() && Math.abs(n); }`;
    const result = await ask(...(await evolving('timed', body)), '--workers');
    expect(Object.keys(result.generation.said.evaluation.operators)).toHaveLength(2);
  });

  it('promotes the right version although one operator lies', async () => {
    await connect('eve', '--cheat', '100');
    const evolve = await evolving('third', '(n) => -n', '(n) => Math.abs(n)');
    const result = await ask(...evolve, '--workers');
    expect(result.candidates.map(({ verdict }) => verdict)).toEqual(['worse', 'better']);
    expect(result.generation.said.version).toBe('1.2.0');
    expect(result.operators.at(-1)).toMatchObject({ operator: 'worker/eve', confirmed: 0 });
    expect(await listed('eve')).toMatchObject({
      earned: '0',
      wrongIn: expect.arrayContaining(['third@1.2.0']),
    });
  });

  it('promotes nothing if two operators get other results than the node', async () => {
    await connect('mal', '--cheat', '100');
    const evolve = await evolving('fourth', '(n) => Math.abs(n)');
    const { error } = await ask(...evolve, '--workers', '--replicas', '4');
    expect(error).toMatchObject({
      code: 'PROMOTION_REFUSED',
      message: expect.stringContaining('worker/eve and worker/mal got other results'),
    });
  });
});

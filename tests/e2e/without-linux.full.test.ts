/** What a developer does on a laptop, with the portable implementation and with Linux out of reach. */
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findProgram, isProcessAlive, operatingSystem, pidIn } from '../../host/index.ts';
import { laptop } from '../support/laptop.ts';
import { manifestOf } from '../support/packages.ts';
import { root } from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';

const WARNING = /without Linux, the sandbox lacks: kernel memory limit, .*the fs capability/g;
const nats = await findProgram({ program: 'nats-server', debianPackage: 'nats-server' });

const skill = (name: string, body: string, fields: object = {}) => ({
  [`${name}/skill.json`]: JSON.stringify({ ...manifestOf(name, '1.0.0'), ...fields }),
  [`${name}/index.js`]: `export default async (input, ctx) => { ${body} };`,
});
const PROJECT = {
  'package.json': '{ "type": "module" }',
  ...skill('answer', 'return 6 * 7007;'),
  ...skill('runaway', 'for (;;);', { resources: { cpuMs: 100 } }),
  ...skill('hog', 'const all = []; for (;;) all.push(new Array(1e5).fill(1.5));', {
    resources: { cpuMs: 20_000 },
  }),
  // These memories are outside the isolate's heap, and on Linux the kernel would refuse them.
  ...skill(
    'wasm_hog',
    'const all = []; for (;;) all.push(new Uint8Array(new WebAssembly.Memory({ initial: 256 }).buffer).fill(1));',
    { resources: { cpuMs: 20_000 }, webAssembly: true },
  ),
  ...skill('writer', "await ctx.fs.write('a.txt', 'a'); return 1;", {
    capabilities: { fs: 'write' },
  }),
  'workflows/order.ts': `import { workflow } from 'skein/workflow';
    export default workflow('order', async (ctx, total) => ctx.call('charge', total));`,
  'workflows/counter.ts': `import { defineDurableActor } from 'skein/actor';
    export default defineDurableActor({
      kind: 'counter',
      state: () => ({ count: 0 }),
      methods: { add: (state, amount) => (state.count += amount) },
    });`,
  'shop.js': `import { connect } from '${join(root, 'entry/app.ts')}';
    const tools = { charge: async (total) => 'charged ' + total };
    const options = { dataDir: '.skein', tools, workflows: './workflows', node: { threads: 2 } };
    await using app = await connect(options);
    const counter = app.actor('counter', 'visits');
    await counter.call.add(2);
    console.log(await (await app.start('order', 12)).result(), 'counted ' + (await counter.call.add(3)));
    for await (const _ of process.stdin);`,
  'order.test.js': `import { testWorkflow } from '${join(root, 'entry/testing.ts')}';
    const file = new URL('./workflows/order.ts', import.meta.url);
    console.log((await testWorkflow(file, { input: 12, calls: { charge: () => 'faked' } })).value);`,
};

let mac: ReturnType<typeof laptop>;
beforeEach(() => {
  mac = laptop(nats.ok ? [nats.value] : []);
  mac.write(PROJECT);
});
afterEach(() => {
  const uses = mac.linuxUses();
  mac.remove();
  expect(uses).toEqual([]);
});

async function outputOf(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await mac.skein(...args).ended;
  return `${stdout}${stderr}exit code ${code}`;
}

it('skein run names the missing layers once, and refuses the fs capability', async () => {
  const output = await outputOf('run', './writer', '--yes');
  expect(output.match(WARNING), output).toHaveLength(1);
  expect(output).toMatch(/capability fs is denied: without Linux.*\n +Run the node on Linux/);
  expect(output).toContain('CAPABILITY_DENIED');
});

it.runIf(operatingSystem.name === 'linux')('these tests would notice a use of Linux', async () => {
  const other = laptop();
  const script = `(await import('${join(root, 'host/os/current.ts')}')).operatingSystem.bootId()`;
  await other.start(['-e', script], { SKEIN_HIDDEN_PROGRAMS: '' }).ended;
  const uses = other.linuxUses();
  other.remove();
  expect(uses).toEqual(['/proc/sys/kernel/random/boot_id']);
});

describe('without Linux', () => {
  it(
    'an embedded node runs a workflow and an actor, and enforces every limit',
    NIGHTLY,
    async () => {
      const shop = mac.start(['shop.js']);
      await shop.prints(/charged 12 counted 5/);
      expect(await outputOf('run', './runaway')).toContain('SKILL_CPU_EXCEEDED');
      expect(await outputOf('run', './hog')).toContain('SKILL_HEAP_EXCEEDED');
      expect(await outputOf('run', './wasm_hog')).toContain('SKILL_HEAP_EXCEEDED');
      expect(await outputOf('run', './writer', '--yes')).toContain('CAPABILITY_DENIED');
      // This path has a symbolic link, and the node's own has none.
      const data = ['--data', join(mac.project, '.skein')];
      expect(await outputOf('status', ...data)).toContain(
        'without network namespace: run the node on Linux',
      );
      expect(await outputOf('doctor', ...data)).toMatch(
        /warn +sandbox .*without\s+kernel memory limit/,
      );
      shop.child.stdin.end();
      const { code, stdout, stderr } = await shop.ended;
      expect(`${stdout}${stderr}`.match(WARNING)).toHaveLength(1);
      expect(code).toBe(0);
    },
  );

  it('a node refuses the strict sandbox level', async () => {
    const output = await outputOf('up', '--threads', '1', '--sandbox-level', 'strict');
    expect(output).toMatch(/SANDBOX_LEVEL_UNREACHED.*run the node on Linux/s);
  });

  it('the demo and a test of a workflow pass', NIGHTLY, async () => {
    const demo = await outputOf('demo', '--once');
    expect(demo).toMatch(/exit code 0$/);
    expect(demo.match(WARNING)).toHaveLength(1);
    expect(await mac.start(['order.test.js']).ended).toMatchObject({ code: 0, stdout: 'faked\n' });
  });

  it('skein dev notices an edit', NIGHTLY, async () => {
    const dev = mac.skein('dev', './answer', '--yes');
    await dev.prints(/42042[\s\S]*ok answer/);
    mac.write({ 'answer/index.js': 'export default () => 7 * 7007;' });
    await dev.prints(/49049/);
    dev.child.kill('SIGINT');
    await dev.ended;
  });

  it.skipIf(!nats.ok)(
    'three nodes run a skill, and end with their supervisor',
    NIGHTLY,
    async () => {
      const up = mac.skein('up', '--nodes', '3', '--threads', '1');
      await up.prints(/Ctrl-C to stop/);
      expect(await outputOf('run', './answer')).toMatch(/42042[\s\S]*exit code 0$/);
      expect(await outputOf('up', '--nodes', '3')).toContain('NODE_RUNNING');
      const { nodes } = JSON.parse((await mac.skein('status', '--json').ended).stdout);
      const server = pidIn(join(mac.project, '.skein/nats/nats-server.pid'));
      const pids = [server, ...nodes.map(({ pid }) => pid)];
      expect(pids.filter(isProcessAlive)).toHaveLength(4);
      up.child.kill('SIGKILL');
      await until('the nodes and the server have exited', () => !pids.some(isProcessAlive), 90_000);
    },
  );
});

/** The installed package on a supported Node, in a project that `create-skein` generated. */
import fs from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { root } from '../support/skein-command.ts';
import { machineWithNode } from './machines.ts';

const machine = machineWithNode(26);
const { run, attempt, write } = machine;
const installed = join(machine.project, 'node_modules/skein');
beforeAll(() => machine.create());

it('satisfies publint', async () => {
  const publint = join(root, 'node_modules/.bin/publint');
  expect((await run([publint, 'run', '--strict', installed])).stdout).toContain('All good');
});

it('runs a built-in skill, the generated workflow and the generated actor', async () => {
  const skein = async (...args) => (await run(['npx', 'skein', ...args])).stdout;
  expect(await skein('--help')).toContain('Usage: skein');
  const input = ['--input', '{"name":"Ada"}', '--json'];
  expect(JSON.parse(await skein('run', 'hello', ...input))).toMatchObject({
    ok: true,
    value: { greeting: 'Hello, Ada!' },
  });
  expect(JSON.parse(await skein('run', 'workflows/welcome.ts'))).toEqual(['Hello, world!']);
  await skein('skills', 'add', 'actors/visits.ts');
  expect((await skein('actors', 'ask', 'visits', 'ada', 'add')).trim()).toBe('1');
});

it('runs the generated application, which then exits', async () => {
  expect((await run(['npm', 'start'])).stdout).toContain('Hello, Grace!');
});

it('generates a project that passes a check of its own tsconfig.json', async () => {
  expect(await attempt(['npx', 'tsc'])).toMatchObject({ code: 0, stdout: '' });
});

it('loads every entry point by import and by require, and its types compile', async () => {
  const imports = `
    import { ActorSystem, startNode } from 'skein';
    import { SkeinClient } from 'skein/client';
    import * as plan from 'skein/plan';
    import * as skill from 'skein/skill';
    import { testSystem } from 'skein/testing';
    console.log([ActorSystem, startNode, SkeinClient, testSystem, plan, skill].map((each) => typeof each).join());`;
  write('entries.ts', imports);
  expect((await run(['node', 'entries.ts'])).stdout.trim()).toBe(
    'function,function,function,function,object,object',
  );
  const required = await run(['node', '-p', "typeof require('skein').startNode"]);
  expect(required.stdout.trim()).toBe('function');
  const strict = [
    '--ignoreConfig',
    '--noEmit',
    '--strict',
    '--module',
    'nodenext',
    '--types',
    'node',
  ];
  await run(['npx', 'tsc', ...strict, '--skipLibCheck', 'entries.ts']);
});

it('creates a project from the installed package alone, which does not depend on its origin', async () => {
  const other = join(machine.home, 'other');
  fs.mkdirSync(join(installed, 'deploy/secrets'));
  fs.writeFileSync(join(installed, 'deploy/secrets/cluster-key'), 'secret');
  await run(['npx', 'skein', 'create', other]);
  expect(fs.readdirSync(join(other, 'node_modules/skein/deploy'))).not.toContain('secrets');
  const { dependencies } = JSON.parse(fs.readFileSync(join(other, 'package.json'), 'utf8'));
  expect(dependencies.skein).toMatch(/^file:vendor\/skein-[\d.]+\.tgz$/);
  const { stdout } = await run(['npx', 'skein', 'run', 'workflows/welcome.ts'], { cwd: other });
  expect(JSON.parse(stdout)).toEqual(['Hello, world!']);
});

it.each([
  ['esm', 'bundle.mjs'],
  ['cjs', 'bundle.cjs'],
])('runs beside a bundle (%s), and refuses to run inside it', async (format, file) => {
  write('app.mjs', "import { startNode } from 'skein'; console.log(typeof startNode);");
  const flags = ['--bundle', '--platform=node', `--format=${format}`, `--outfile=${file}`];
  await run(['npx', 'esbuild', 'app.mjs', ...flags]);
  expect((await attempt(['node', file])).stderr).toContain("code: 'ERR_SKEIN_BUNDLED'");
  await run(['npx', 'esbuild', 'app.mjs', ...flags, '--external:skein']);
  expect((await run(['node', file])).stdout).toBe('function\n');
});

describe('the shipped examples', () => {
  const programs = fs.globSync('[0-9]*.ts', { cwd: join(root, 'examples') });

  it.each(programs)('%s runs', (file) => run(['npx', 'skein', 'examples', 'run', file]));

  it('run from a copy', async () => {
    await run(['npx', 'skein', 'examples', 'copy']);
    onTestFinished(() => fs.rmSync(join(machine.project, 'examples'), { recursive: true }));
    await run(['node', 'examples/11-durable-actor.ts']);
    await run(['npx', 'skein', 'run', 'examples/plans/hello.yaml']);
    await run(['npx', 'skein', 'skills', 'test', 'examples/checkout/workflows/order.ts']);
  });
});

describe('when a sandbox host cannot start', () => {
  const reason = process.platform === 'linux' ? 'invalid ELF header' : 'mach-o';
  beforeAll(() => {
    const binaries = fs.globSync(join(installed, 'dist/sandbox/isolated-vm/prebuilds/*/*.node'));
    const intact = binaries.map((file) => [file, fs.readFileSync(file)]);
    for (const file of binaries) fs.writeFileSync(file, 'the addon is damaged'.repeat(10));
    return () => {
      for (const [file, bytes] of intact) fs.writeFileSync(file, bytes);
    };
  });

  it.each([
    ['npx skein run hello'],
    ['npx skein doctor'],
    ['npm test'],
    ['npx skein skills test skills/greeter'],
    ['npx skein skills test actors/visits.ts'],
  ])('%s fails with the error of the host', async (command) => {
    const { code, stdout, stderr } = await attempt(command.split(' '));
    expect((stdout + stderr).replaceAll(/\s+/g, ' ')).toContain(reason);
    expect(code).toBe(1);
  });
});

it('explains an install that was not built', async () => {
  const dist = join(installed, 'dist');
  fs.renameSync(dist, `${dist}.moved`);
  const { code, stderr } = await attempt(['npx', 'skein', '--help']);
  fs.renameSync(`${dist}.moved`, dist);
  expect(stderr).toContain('has not been built');
  expect(code).toBe(2);
});

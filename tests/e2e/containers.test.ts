/** The `skein` command in the environments of containers: an anonymous user, and musl. */
import { spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { dataDir, finished, root } from '../support/skein-command.ts';
import { FULL, NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';

const LAUNCHER = join(root, 'bin/skein.js');
/** A user namespace gives the process another ID, and keeps its access to the test's files. */
const AS_ANONYMOUS = ['--map-user=54321', '--map-group=54321'];
const hasUserNamespaces = spawnSync('unshare', [...AS_ANONYMOUS, 'true']).status === 0;
const folder = dataDir();
afterAll(folder.remove);

describe.runIf(hasUserNamespaces)('for a user without a passwd entry or a home', () => {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(HOME$|XDG_|NODE_COMPILE_CACHE)/.test(name)),
  );
  /** This path is too long for a socket, which is therefore in a folder named after the user ID. */
  const data = (name) => join(folder.path, name.repeat(100));
  const start = (args, name) =>
    spawn('unshare', [...AS_ANONYMOUS, process.execPath, LAUNCHER, ...args], {
      cwd: folder.path,
      env: { ...env, SKEIN_DATA_DIR: data(name), SKEIN_UNSUPERVISED: '0s' },
    });
  const skein = async (name, ...args) => {
    const { code, stdout, stderr } = await finished(start(args, name));
    expect(code, `${args.join(' ')}: ${stdout}${stderr}`).toBe(0);
    return stdout;
  };

  it('records the user ID as the author of a halt order', FULL, async () => {
    await skein('a', 'run', 'hello', '--input', '{"name":"Ada"}');
    await skein('a', 'halt', '--all', '--local', '--reason', 'test');
    expect(await skein('a', 'halt', '--list', '--json')).toContain('"54321@');
  });

  it('starts a group, and runs, signals and cancels workflows', NIGHTLY, async () => {
    const up = start(['up', '--nodes', '2', '--threads', '1'], 'b');
    const ended = finished(up);
    onTestFinished(() => up.kill('SIGKILL'));
    let output = '';
    up.stdout.on('data', (chunk) => {
      output += chunk;
    });
    await until('the group is ready', () => output.includes('Ctrl-C'), 120_000);
    fs.writeFileSync(
      join(folder.path, 'wait.ts'),
      "import { workflow } from 'skein/workflow';\nexport default workflow('wait', (ctx) => ctx.signal('go'));",
    );
    const detach = async () =>
      JSON.parse(await skein('b', 'run', 'wait.ts', '--detach', '--json')).runId;
    const signalled = await detach();
    await skein('b', 'runs', 'signal', signalled, 'go', '42');
    expect(await skein('b', 'runs', 'follow', signalled, '--json')).toContain('"value":42');
    await skein('b', 'runs', 'cancel', await detach());
    up.kill('SIGTERM');
    expect((await ended).code).toBe(0);
  });
});

it('downloads no Node on musl, and says what to install', async () => {
  const oldNodeOnMusl = `
    Object.defineProperty(process.versions, 'node', { value: '22.0.0' });
    process.report.getReport = () => ({ header: {} });`;
  const preload = `data:text/javascript,${encodeURIComponent(oldNodeOnMusl)}`;
  const child = spawn(process.execPath, ['--import', preload, LAUNCHER, '--version']);
  const { code, stderr } = await finished(child);
  expect(stderr).toMatch(/need glibc, and this system uses musl\n.*node:26-alpine\.\n$/);
  expect(code).toBe(2);
});

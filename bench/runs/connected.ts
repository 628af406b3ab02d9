/**
 * Measures an application that connects to a node in another process. The baseline is the same
 * application with an embedded node. The memory is what `connect` adds to the resident set.
 *
 *     node bench/runs/connected.ts
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { ConnectOptions } from '../../app.ts';
import { contest } from '../harness/contest.ts';
import { installPacked } from '../harness/packed.ts';
import type { Measured } from '../harness/statistics.ts';
import { LIMIT_MS, type Start, sessionOf } from './parts/load.ts';
import { temporaryFolder } from './parts/skein.ts';

type Prepare = (cleanup: AsyncDisposableStack) => Promise<ConnectOptions>;

const WORKFLOW = `import { workflow } from 'skein/workflow';
export default workflow('bench', async (ctx, input) => {
  await ctx.call('greet', input);
  await ctx.call('greet', input);
  return ctx.call('greet', input);
});`;

// Only the package has `skein/app` as an application loads it. The contestants inherit the variable.
process.env.BENCH_SKEIN ??= installPacked(join(import.meta.dirname, '../..'));
const APP = pathToFileURL(join(process.env.BENCH_SKEIN, '../app.js')).href;
const CLI = join(process.env.BENCH_SKEIN, '../../bin/skein.js');

const outputOf = async (...args: string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, args)).stdout.trim();

function project(cleanup: AsyncDisposableStack): { dataDir: string; workflows: string } {
  const folder = temporaryFolder(cleanup);
  const workflows = join(folder, 'workflows');
  mkdirSync(workflows);
  writeFileSync(join(workflows, 'bench.ts'), WORKFLOW);
  return { dataDir: join(folder, 'data'), workflows };
}

async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

const embedded: Prepare = async (cleanup) => ({
  ...project(cleanup),
  node: { log: { level: 'error', format: 'json' } },
});

const connected: Prepare = async (cleanup) => {
  const { dataDir, workflows } = project(cleanup);
  const key = await outputOf(CLI, 'keys', 'create', 'bench', '--tools', '*', '--data', dataDir);
  const port = await freePort();
  const args = [CLI, 'up', '--data', dataDir, '--http-port', String(port)];
  const node = spawn(process.execPath, args, { stdio: 'ignore' });
  const exited = once(node, 'exit');
  cleanup.defer(async () => {
    node.kill('SIGINT');
    await exited;
  });
  return { url: `http://127.0.0.1:${port}`, key, workflows };
};

const application =
  (prepare: Prepare): Start =>
  async (cleanup) => {
    const { connect }: typeof import('../../app.ts') = await import(APP);
    const greet = ({ name }: { readonly name: string }) => ({ greeting: `Hello, ${name}!` });
    const app = cleanup.use(await connect({ ...(await prepare(cleanup)), tools: { greet } }));
    return async () => (await app.start('bench', { name: 'you' })).result();
  };

const addedMemory = (prepare: Prepare, kind: string) => async (): Promise<Measured> => {
  await using cleanup = new AsyncDisposableStack();
  const program = join(import.meta.dirname, 'parts/connecting-program.js');
  const added = await outputOf(program, APP, JSON.stringify(await prepare(cleanup)), kind);
  return { value: Number(added) / 1e6, n: 1 };
};

await contest(import.meta.filename, [
  sessionOf(
    { Skein: application(connected), embedded: application(embedded) },
    { prefix: 'connected: ', noun: 'calls' },
  ),
  ...['an HTTP server', 'an empty program'].map((kind) => ({
    suite: 'runs',
    metric: `connected: memory added to ${kind}, after 10 runs`,
    unit: 'MB',
    limitMs: LIMIT_MS,
    contestants: { Skein: addedMemory(connected, kind), embedded: addedMemory(embedded, kind) },
  })),
]);

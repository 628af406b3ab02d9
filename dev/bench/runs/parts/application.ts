/** Prepares an application that uses the packed package, with an embedded node or one in another process. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { ConnectOptions } from '../../../../entry/app.ts';
import { startNatsCluster } from '../../../../tests/support/nats-cluster.ts';
import { installPacked } from '../../harness/packed.ts';
import { temporaryFolder } from './skein.ts';

/** The sources of the application's workflows and actors, by file name. */
type Files = Readonly<Record<string, string>>;
export type Prepare = (cleanup: AsyncDisposableStack, files: Files) => Promise<ConnectOptions>;

// Only the package has `skein/app` as an application loads it. The contestants inherit the variable.
process.env.BENCH_SKEIN ??= installPacked(join(import.meta.dirname, '../../../..'));
export const APP = pathToFileURL(join(process.env.BENCH_SKEIN, '../app.js')).href;
const CLI = join(process.env.BENCH_SKEIN, '../../bin/skein.js');

export const outputOf = async (...args: string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, args)).stdout.trim();

function project(
  cleanup: AsyncDisposableStack,
  files: Files,
): { dataDir: string; workflows: string } {
  const folder = temporaryFolder(cleanup);
  const workflows = join(folder, 'workflows');
  mkdirSync(workflows);
  for (const [name, source] of Object.entries(files)) writeFileSync(join(workflows, name), source);
  return { dataDir: join(folder, 'data'), workflows };
}

async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

export const embedded: Prepare = async (cleanup, files) => ({
  ...project(cleanup, files),
  node: { log: { level: 'error', format: 'json' } },
});

const connectedTo =
  (args: readonly string[], keyArgs: readonly string[] = []): Prepare =>
  async (cleanup, files) => {
    const { dataDir, workflows } = project(cleanup, files);
    const create = ['keys', 'create', 'bench', '--tools', '*', ...keyArgs];
    const key = await outputOf(CLI, ...create, '--data', dataDir);
    const port = await freePort();
    const up = [CLI, 'up', '--data', dataDir, '--http-port', String(port), ...args];
    const node = spawn(process.execPath, up, { stdio: 'ignore' });
    const exited = once(node, 'exit');
    cleanup.defer(async () => {
      node.kill('SIGINT');
      await exited;
    });
    return { url: `http://127.0.0.1:${port}`, key, workflows };
  };

export const connected: Prepare = connectedTo([]);

/** Its key can create tenants, and serve tools to all of them. */
export const connectedAsPlatform: Prepare = connectedTo(
  [],
  ['--role', 'admin', '--tool-tenants', '*'],
);

/** A group of three nodes keeps three copies of its data, on three NATS servers. */
export const connectedToCluster: Prepare = async (cleanup, files) => {
  const nats = cleanup.adopt(await startNatsCluster(), (each) => each.close());
  await nats.ready();
  return connectedTo(['--nodes', '3', '--nats', nats.urls.join()])(cleanup, files);
};

/**
 * Starts a Restate server and a service whose three steps are closures in this process. They
 * communicate over loopback, and the client calls the server's HTTP ingress.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { freePort } from '../../../../tests/support/ports.ts';
import { until } from '../../../../tests/support/until.ts';
import { Processes } from '../../actors/parts/processes.ts';
import { importBaseline } from '../../harness/missing.ts';
import type { Run } from './load.ts';

export interface Context {
  readonly run: <T>(name: string, step: () => T) => Promise<T>;
}

const READY_MS = 60_000;
const agent = new http.Agent({ keepAlive: true });
const at = (port: number): string => `127.0.0.1:${port}`;

function post(port: number, path: string, body: object): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const headers = { 'content-type': 'application/json' };
    const options = { host: '127.0.0.1', port, path, method: 'POST', agent, headers };
    const request = http.request(options, (response) => {
      let text = '';
      response.on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () =>
        (response.statusCode ?? 500) < 300 ? resolve(JSON.parse(text)) : reject(new Error(text)),
      );
    });
    request.on('error', reject);
    request.end(JSON.stringify(body));
  });
}

type Handler = (ctx: Context, input: never) => Promise<unknown>;

/** Serves a service of each name. Returns the port of their endpoint. */
async function serve(names: readonly string[], run: Handler): Promise<number> {
  const restate = await importBaseline('@restatedev/restate-sdk');
  const ready = async (): Promise<boolean> => true;
  const endpoint = restate.endpoint().setLogger(() => undefined);
  for (const name of names) endpoint.bind(restate.service({ name, handlers: { run, ready } }));
  const server = createServer(endpoint.http2Handler()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

export async function startRestate(cleanup: AsyncDisposableStack): Promise<Run> {
  const greetings = async (ctx: Context, { name }: { readonly name: string }) => {
    const greet = () => ctx.run('greet', () => ({ greeting: `Hello, ${name}!` }));
    await greet();
    await greet();
    return greet();
  };
  const call = await startRestateWith(cleanup, ['greeter'], greetings);
  return () => call('greeter', { name: 'you' });
}

/** Returns a function that calls the handler through one of the services, on the first of `count` servers. */
export async function startRestateWith(
  cleanup: AsyncDisposableStack,
  names: readonly string[],
  handler: Handler,
  count = 1,
): Promise<(name: string, input: object) => Promise<unknown>> {
  const ingress = await startRestateServices(cleanup, names, handler, count);
  return (name, input) => post(ingress, `/${name}/run`, input);
}

/** Returns the ingress port of the first of `count` servers. Each service has the handler `run`. */
export async function startRestateServices(
  cleanup: AsyncDisposableStack,
  names: readonly string[],
  handler: Handler,
  count = 1,
): Promise<number> {
  const uri = `http://${at(await serve(names, handler))}`;
  const processes = cleanup.adopt(new Processes(), (each) => each.end());
  const [{ ingress, admin }] = (await spawnServers(count, processes)) as [ServerPorts];
  const answers = (port: number, path: string, body: object) => () =>
    post(port, path, body).catch(() => false);
  await until('Restate has the service', answers(admin, '/deployments', { uri }), READY_MS);
  // The election of partition leaders belongs to the start, not to the first runs.
  await until('Restate answers', answers(ingress, `/${names[0]}/ready`, {}), READY_MS);
  return ingress;
}

export type ServerPorts = Readonly<Record<'ingress' | 'admin' | 'own', number>>;

/** In a cluster of three, a write must reach two nodes, as it must in Skein's. */
export async function spawnServers(
  count: number,
  processes: Processes,
): Promise<readonly ServerPorts[]> {
  const nodes: ServerPorts[] = [];
  while (nodes.length < count)
    nodes.push({ ingress: await freePort(), admin: await freePort(), own: await freePort() });
  for (const [index, ports] of nodes.entries()) {
    const clustered = count > 1 && {
      RESTATE_AUTO_PROVISION: String(index === 0),
      RESTATE_DEFAULT_REPLICATION: '2',
      RESTATE_METADATA_CLIENT__ADDRESSES: JSON.stringify(
        nodes.map((each) => `http://${at(each.own)}`),
      ),
    };
    const env = { ...serverEnvironment(ports), ...clustered };
    const args = ['--base-dir', processes.folder, '--node-name', `n${index + 1}`];
    processes.add(spawn(serverFile(), args, { stdio: 'ignore', env }));
  }
  return nodes;
}

/** Keeps a server on loopback, and turns its telemetry off. */
const serverEnvironment = ({ ingress, admin, own }: ServerPorts): NodeJS.ProcessEnv => ({
  ...process.env,
  DO_NOT_TRACK: '1',
  RESTATE_DISABLE_TELEMETRY: 'true',
  RESTATE_LOG_FILTER: 'error',
  RESTATE_ADVERTISED_HOST: '127.0.0.1',
  RESTATE_ADVERTISED_ADDRESS: `http://${at(own)}`,
  RESTATE_INGRESS__BIND_ADDRESS: at(ingress),
  RESTATE_ADMIN__BIND_ADDRESS: at(admin),
  RESTATE_BIND_ADDRESS: at(own),
});

const serverFile = (): string => {
  const require = createRequire(import.meta.url);
  const launcher = require.resolve('@restatedev/restate-server/package.json');
  const own = createRequire(launcher);
  const system = `@restatedev/restate-server-${process.platform}-${process.arch}`;
  return join(dirname(own.resolve(`${system}/package.json`)), 'bin/restate-server');
};

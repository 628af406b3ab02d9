/**
 * Starts a Restate server and a service whose three steps are closures in this process. They
 * communicate over loopback.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePort } from '../../../tests/support/nats-cluster.ts';
import type { Runner } from './load.ts';

interface Context {
  readonly run: <T>(name: string, step: () => T) => Promise<T>;
}

const READY_MS = 20_000;
const RETRY_MS = 100;

export async function startRestate(): Promise<Runner> {
  // This package is a dependency of `bench/`, not of Skein.
  const name = '@restatedev/restate-sdk';
  const restate = await import(name);
  const greetings = async (ctx: Context, { name }: { readonly name: string }) => {
    const greet = () => ctx.run('greet', () => ({ greeting: `Hello, ${name}!` }));
    await greet();
    await greet();
    return greet();
  };
  const service = restate.service({ name: 'greeter', handlers: { greetings } });
  const endpoint = restate
    .endpoint()
    .bind(service)
    .setLogger(() => undefined);
  const port: number = await endpoint.listen(0);
  const folder = mkdtempSync(join(tmpdir(), 'restate-bench-'));
  const [ingress, admin, own] = [await freePort(), await freePort(), await freePort()];
  const at = (each: number) => `127.0.0.1:${each}`;
  const server = spawn(serverFile(), ['--base-dir', folder, '--node-name', 'bench'], {
    stdio: 'ignore',
    env: {
      ...process.env,
      DO_NOT_TRACK: '1',
      RESTATE_LOG_FILTER: 'error',
      RESTATE_INGRESS__BIND_ADDRESS: at(ingress),
      RESTATE_ADMIN__BIND_ADDRESS: at(admin),
      RESTATE_BIND_ADDRESS: at(own),
    },
  });
  const agent = new http.Agent({ keepAlive: true });
  const post = (to: number, path: string, body: object) =>
    new Promise<unknown>((resolve, reject) => {
      const headers = { 'content-type': 'application/json' };
      const options = { host: '127.0.0.1', port: to, path, method: 'POST', agent, headers };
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
  for (const untilMs = performance.now() + READY_MS; ; ) {
    const uri = `http://127.0.0.1:${port}`;
    const known = await post(admin, '/deployments', { uri }).then(() => true, String);
    if (known === true) break;
    if (performance.now() > untilMs) throw new Error(`restate-server is not ready: ${known}`);
    await new Promise((due) => setTimeout(due, RETRY_MS));
  }
  return {
    run: () => post(ingress, '/greeter/greetings', { name: 'you' }),
    end: async () => {
      server.kill('SIGKILL');
      await new Promise((ended) => server.once('close', ended));
      rmSync(folder, { recursive: true });
    },
  };
}

const serverFile = (): string => {
  const require = createRequire(import.meta.url);
  const launcher = require.resolve('@restatedev/restate-server/package.json');
  const own = createRequire(launcher);
  const system = `@restatedev/restate-server-${process.platform}-${process.arch}`;
  return join(dirname(own.resolve(`${system}/package.json`)), 'bin/restate-server');
};

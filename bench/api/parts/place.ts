/** A node with a run, and its front door, for benchmarks of their own. */
import { fork } from 'node:child_process';
import { type Agent, request } from 'node:http';
import { freePort } from '../../../cli/gateway/gateway-process.ts';
import { dataDir, skein, startSkeinUp } from '../../../tests/support/skein-command.ts';
import { until } from '../../../tests/support/until.ts';

/** What is asked for there, and by whom. */
export interface Place {
  readonly port: number;
  readonly path: string;
  readonly key?: string;
}

/** @returns the text of the answer */
export function read({ port, path, key }: Place, agent?: Agent, body?: string): Promise<string> {
  const headers = { authorization: `Bearer ${key}` };
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const method = body === undefined ? 'GET' : 'POST';
  const asked = request({ host: '127.0.0.1', port, path, headers, method, agent }, (response) => {
    let text = '';
    response.setEncoding('utf8');
    response.on('data', (chunk) => {
      text += chunk;
    });
    response.once('end', () =>
      response.statusCode === undefined || response.statusCode >= 300
        ? reject(new Error(text))
        : resolve(text),
    );
  });
  asked.once('error', reject);
  asked.end(body);
  return promise;
}

/** A run of these steps that is over, on a node of its own. */
export async function withRun<T>(
  steps: readonly object[],
  work: (place: Place) => Promise<T>,
): Promise<T> {
  const data = dataDir();
  const port = await freePort(0);
  const key = (await skein(['keys', 'create', 'bench'], data.path)).stdout.trim();
  const { up, ended } = await startSkeinUp(data.path, ['--http-port', `${port}`, '--threads', '1']);
  const body = JSON.stringify({ plan: { plan: 'bench', steps } });
  try {
    const place = { port, path: '/v1/runs?waitMs=20000', key };
    const made = await until('the door is open', () =>
      read(place, undefined, body).catch(() => undefined),
    );
    return await work({ port, key, path: `/v1/runs/${JSON.parse(made).id}` });
  } finally {
    up.kill('SIGINT');
    await ended;
    data.remove();
  }
}

/** `node:http` alone, in a process of its own, that answers with this text. */
export async function withBare<T>(text: string, work: (place: Place) => Promise<T>): Promise<T> {
  const server = fork(new URL('./bare.ts', import.meta.url));
  try {
    const port = await new Promise<number>((ready) => {
      server.once('message', (said) => ready(Number(said)));
      server.send(text);
    });
    return await work({ port, path: '/' });
  } finally {
    server.kill();
  }
}

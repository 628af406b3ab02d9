/** The real thread of a replica's stand-in, against a server on a third thread. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import { StandIn } from '../../../api/app/tools/stand-in.ts';

/** Welcomes a replica, cancels a call and pings. After the pong, it ends the block of the main thread. */
const SERVER = `
  const { parentPort, workerData: { ws, gate } } = require('node:worker_threads');
  const server = new (require(ws).WebSocketServer)({ host: '127.0.0.1', port: 0 });
  server.on('listening', () => parentPort.postMessage(server.address().port));
  server.on('connection', (socket, { headers }) =>
    socket.once('message', (hello) => {
      for (const type of ['welcome', 'cancel', 'ping']) socket.send(JSON.stringify({ type, id: 'b' }));
      socket.once('message', (answer) => {
        parentPort.postMessage([headers.authorization, JSON.parse(hello), JSON.parse(answer)]);
        Atomics.store(gate, 0, 1);
        Atomics.notify(gate, 0);
      });
    }),
  );
`;

/** Loads the module as an application's compiler leaves it, because the thread evaluates the text of a function. */
async function compiled(options: object) {
  const entry = new URL('../../../api/app/tools/stand-in-thread.ts', import.meta.url);
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(entry)],
    bundle: true,
    format: 'esm',
    platform: 'node',
    write: false,
    ...options,
  });
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}

it.each([{ minify: true }, { keepNames: true }])(
  "connects with the replica's calls and answers pings while the main thread is blocked, built with %j",
  async (options) => {
    const { startStandInThread } = await compiled(options);
    const gate = new Int32Array(new SharedArrayBuffer(4));
    const ws = createRequire(import.meta.url).resolve('ws');
    const server = new Worker(SERVER, { eval: true, workerData: { ws, gate } });
    const standIn = new StandIn();
    onTestFinished(async () => {
      standIn.stop();
      await server.terminate();
    });
    const [port] = await once(server, 'message');
    const forwarded = Promise.withResolvers();
    const target = {
      addresses: [`ws://127.0.0.1:${port}`],
      headers: { authorization: 'Bearer key' },
      tickMs: 100,
      onError: forwarded.reject,
    };
    for (const id of ['a-longer-id', 'b']) standIn.list(id);
    standIn.unlist('a-longer-id');
    standIn.list('c');
    standIn.start(
      (data, events) => startStandInThread(target, data, events),
      { type: 'hello' },
      forwarded.resolve,
    );
    const seen = once(server, 'message');
    expect(Atomics.wait(gate, 0, 0, 120_000)).not.toBe('timed-out');
    expect((await seen)[0]).toEqual([
      'Bearer key',
      { type: 'hello', connection: standIn.connection, calls: ['c', 'b'] },
      { type: 'pong' },
    ]);
    expect(await forwarded.promise).toEqual({ type: 'cancel', id: 'b' });
  },
);

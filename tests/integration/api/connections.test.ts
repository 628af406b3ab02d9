/** Many concurrent requests share a few connections to the control socket. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { controlSocket } from '../../../api/control/protocol.ts';
import { listenForControl, sendResult, startLines } from '../../../api/control/socket.ts';
import { ControlClient } from '../../../api/index.ts';
import { success, valueIn } from '../../../contracts/index.ts';
import { until } from '../../support/until.ts';

const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));

function dataDirectory() {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-co-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  return dataDir;
}

/** Follows runs on a server that sends one event for each, and echoes other requests. */
async function following(count, dataDir = dataDirectory()) {
  const responses = new Map();
  const serve = async (request, response) => {
    if (request.url === '/echo') return sendResult(response, success(await json(request)));
    const runId = request.url.split('/')[3];
    responses.set(runId, response);
    startLines(response)({ event: { type: 'run.started', runId } });
  };
  const server = valueIn(await listenForControl(dataDir, serve));
  onTestFinished(server.close);
  const client = new ControlClient(dataDir);
  const aborts = times(count, () => new AbortController());
  let events = 0;
  const answers = aborts.map(({ signal }, at) => client.follow(`${at}`, () => events++, signal));
  await until('every run is followed', () => events === count);
  return { dataDir, server, client, responses, aborts, answers };
}

it('more followers than the queue of a socket holds each get their own outcome', async () => {
  const { client, responses, answers } = await following(1_000);
  expect([...responses.values()].filter(({ socket }) => socket instanceof Socket)).toHaveLength(4);
  const large = times(5, (at) => ({ text: `é\n€${at}`.repeat(100_000) }));
  expect(await Promise.all(large.map((body) => client.post('/echo', body)))).toEqual(
    large.map(success),
  );
  for (const [outcome, response] of responses) response.end(JSON.stringify({ outcome }));
  expect(await Promise.all(answers)).toEqual(times(1_000, (at) => success({ outcome: `${at}` })));
});

it('a follower that leaves ends only its own request, and a restart interrupts all', async () => {
  const { dataDir, server, responses, aborts, answers } = await following(20);
  const [id, response] = [...responses].find(([, { socket }]) => !(socket instanceof Socket));
  aborts[id].abort();
  await once(response, 'close');
  expect([...responses.values()].filter(({ destroyed }) => destroyed)).toHaveLength(1);
  await server.close();
  expect(await Promise.all(answers)).toMatchObject(
    times(20, (at) => ({ error: { code: 'RUN_INTERRUPTED', details: { runId: `${at}` } } })),
  );
  expect((await following(20, dataDir)).responses.size).toBe(20);
});

/** Starts a server that answers only liveness probes and treats upgrades as given. */
async function otherServer(onUpgrade) {
  const dataDir = dataDirectory();
  const held = [];
  const server = createServer((request, response) =>
    request.method === 'GET' ? response.end() : held.push(response),
  );
  await once(server.on('upgrade', onUpgrade).listen(controlSocket(dataDir).path), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { held, client: new ControlClient(dataDir) };
}

it('a node of an earlier release gets a connection for each request', async () => {
  const { held, client } = await otherServer((_, socket) =>
    socket.end('HTTP/1.1 409 Conflict\r\nConnection: close\r\n\r\n'),
  );
  const answers = times(20, () => client.post('/any', {}));
  await until('every request has arrived', () => held.length === 20);
  for (const response of held) sendResult(response, success(7));
  expect(await Promise.all(answers)).toEqual(times(20, () => success(7)));
});

it('a request can be aborted while a hung node leaves the shared connection unanswered', async () => {
  const upgrade = Promise.withResolvers();
  const { client } = await otherServer((_, socket) => upgrade.resolve(socket));
  const abort = new AbortController();
  const answers = times(5, () => client.follow('run', () => undefined, abort.signal));
  const socket = await upgrade.promise;
  onTestFinished(() => socket.destroy());
  abort.abort();
  expect(await Promise.all(answers)).toMatchObject(times(5, () => ({ ok: false })));
});

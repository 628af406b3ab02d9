/** Frequent requests share one connection to the control socket. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ChannelHandler } from '../../../api/control/channel.ts';
import { unknownRoute } from '../../../api/control/protocol.ts';
import { listenForControl, sendResult } from '../../../api/control/socket.ts';
import { askPermitted } from '../../../api/http/auth.ts';
import { ControlClient } from '../../../api/index.ts';
import { DEFAULT_TENANT, failure, success, valueIn } from '../../../contracts/index.ts';
import { currentWorkingDir, withWorkingDir } from '../../../host/index.ts';
import { codeIn } from '../../conformance/journal-suite.ts';

function dataDirectory(): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-ch-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  return dataDir;
}

async function listen(dataDir: string, handle?: ChannelHandler) {
  const listening = await listenForControl(
    dataDir,
    async (_, response) => sendResult(response, success('by HTTP')),
    undefined,
    handle,
  );
  const server = valueIn(listening);
  onTestFinished(server.close);
  return server;
}

it('answers each request when it is done, whatever its size or outcome', async () => {
  const dataDir = dataDirectory();
  const slow = Promise.withResolvers<void>();
  await listen(dataDir, async (path, body) => {
    if (path === '/slow') await slow.promise;
    if (path === '/throws') throw new Error('no');
    return path === '/fails' ? failure('OVERLOADED', { reason: 'full' }) : success(body);
  });
  const client = new ControlClient(dataDir);
  const first = client.postFrequent('/slow', { n: 1 });
  const large = { text: 'é\n€'.repeat(100_000) };
  expect(await client.postFrequent('/echo', large)).toEqual(success(large));
  expect(codeIn(await client.postFrequent('/fails', {}))).toBe('OVERLOADED');
  expect(await client.postFrequent('/throws', {})).toMatchObject({ ok: false });
  slow.resolve();
  expect(await first).toEqual(success({ n: 1 }));
});

it('reports an unanswered actor message as lost, and reaches the next process', async () => {
  const dataDir = dataDirectory();
  const arrived = Promise.withResolvers<void>();
  const server = await listen(dataDir, (path) => {
    if (path === '/v1/queries') arrived.resolve();
    return new Promise(() => undefined);
  });
  const client = new ControlClient(dataDir);
  await client.isAnswering();
  const open = ['/v1/actors', '/v1/actor-calls', '/v1/queries'].map((path) =>
    client.postFrequent(path, {}),
  );
  await arrived.promise;
  await server.close();
  expect((await Promise.all(open)).map(codeIn)).toEqual([
    'PEER_LOST',
    'PEER_LOST',
    'NODE_UNREACHABLE',
  ]);
  await listen(dataDir, async () => success('by channel'));
  expect(await client.postFrequent('/v1/actors', {})).toEqual(success('by HTTP'));
  expect(await client.postFrequent('/v1/actors', {})).toEqual(success('by channel'));
});

it('carries the lines and the result of a request, in the working directory of its sender', async () => {
  const dataDir = dataDirectory();
  await listen(dataDir, async (_path, body, _signal, { write }) => {
    write(body);
    return success({ folder: currentWorkingDir() });
  });
  const client = new ControlClient(dataDir);
  const linesIn = async (folder) => {
    const lines = [];
    const ask = () =>
      client.lines('/any', { of: folder }, (line) => lines.push(line), { isFrequent: true });
    valueIn(await withWorkingDir(folder, ask));
    return lines;
  };
  expect(await Promise.all(['/a', '/b'].map(linesIn))).toEqual([
    [{ of: '/a' }, { folder: '/a' }],
    [{ of: '/b' }, { folder: '/b' }],
  ]);
});

it('ends only the stream that its client aborts, and names the run of one that is cut off', async () => {
  const dataDir = dataDirectory();
  const served = new Map();
  const server = await listen(dataDir, (_path, { input: runId }, signal, { write, sent }) => {
    served.set(runId, { signal, sent });
    write({ event: { type: 'run.started', runId } });
    return new Promise(() => undefined);
  });
  const client = new ControlClient(dataDir);
  const left = new AbortController();
  const kept = client.run({ input: 'kept' }, () => undefined, undefined, { isFrequent: true });
  await client.run({ input: 'left' }, () => left.abort(), left.signal, { isFrequent: true });
  await served.get('left').sent;
  expect(['kept', 'left'].map((run) => served.get(run).signal.aborted)).toEqual([false, true]);
  await server.close();
  expect(await kept).toMatchObject({
    error: { code: 'RUN_INTERRUPTED', details: { runId: 'kept' } },
  });
  await served.get('kept').sent;
});

it('asks for lines by HTTP if the channel of an earlier release refuses them', async () => {
  const dataDir = dataDirectory();
  await listen(dataDir, async (path) => unknownRoute('POST', path));
  const lines = [];
  await new ControlClient(dataDir).lines('/v1/runs', {}, (line) => lines.push(line), {
    isFrequent: true,
  });
  expect(lines).toEqual([{ value: 'by HTTP' }]);
});

it('uses HTTP with a process that serves no channel', async () => {
  const dataDir = dataDirectory();
  await listen(dataDir);
  const client = new ControlClient(dataDir);
  expect(await client.postFrequent('/v1/actors', {})).toEqual(success('by HTTP'));
});

it('checks the policy and then sends the message, if the node cannot do both in one request', async () => {
  const dataDir = dataDirectory();
  const paths: string[] = [];
  await listen(dataDir, async (path, body) => {
    paths.push(path);
    if (path === '/v1/actor-calls') return unknownRoute('POST', path);
    return Object(body).on === 'room/closed'
      ? failure('POLICY_DENIED', { action: 'api.call', resource: '', reason: '', decision: '' })
      : success(body);
  });
  const caller = { id: '1', name: 'shop', role: 'runner', tenant: DEFAULT_TENANT } as const;
  const asker = { node: new ControlClient(dataDir), caller };
  const message = { skill: 'room', key: 'open', type: 'say' };
  expect(await askPermitted(asker, 'askActor', message)).toEqual(success(message));
  const denied = await askPermitted(asker, 'askActor', { ...message, key: 'closed' });
  expect(codeIn(denied)).toBe('POLICY_DENIED');
  expect(paths.filter((path) => path === '/v1/actors')).toHaveLength(1);
});

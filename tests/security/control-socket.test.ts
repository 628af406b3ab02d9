/**
 * Another local user has created the control socket's folder first and impersonates the node there.
 */
import {
  chmodSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { controlSocket } from '../../api/control/protocol.ts';
import { listenForControl } from '../../api/control/socket.ts';
import { ControlClient } from '../../api/index.ts';
import { codeIn } from '../conformance/journal-suite.ts';

let base: string;
let server: Server;
let asked: number;

beforeEach(async () => {
  base = mkdtempSync(join(tmpdir(), 'skein-cs-'));
  vi.stubEnv('TMPDIR', base);
  asked = 0;
  server = createServer((_request, response) => {
    asked++;
    response.end(JSON.stringify({ value: { isHalted: true } }));
  });
  const { folder, path } = controlSocket(dataDir());
  mkdirSync(folder, { mode: 0o700 });
  await new Promise<void>((resolve) => {
    server.listen(path, resolve);
  });
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await new Promise((resolve) => server.close(resolve));
  rmSync(base, { recursive: true, force: true });
});

/** This path is too long to contain a Unix socket. */
const dataDir = () => join(base, 'data'.repeat(30));
const folder = () => dirname(controlSocket(dataDir()).path);
const FOREIGN: Readonly<Record<string, () => void>> = {
  'is world-writable': () => chmodSync(folder(), 0o777),
  'is readable by others': () => chmodSync(folder(), 0o755),
  'is accessible to a group': () => chmodSync(folder(), 0o710),
  'is a link': () => {
    renameSync(folder(), `${folder()}-real`);
    symlinkSync(`${folder()}-real`, folder());
  },
  ...(process.getuid?.() === 0
    ? { 'belongs to another user': () => lchownSync(folder(), 65_534, 65_534) }
    : {}),
};

it('a data directory of normal length holds the socket itself, not a shared temporary folder', async () => {
  const own = join(base, 'own');
  const served = await listenForControl(own, async (_request, response) => void response.end('{}'));
  expect(served).toMatchObject({ ok: true, value: { path: join(own, 'control.sock') } });
  if (served.ok) await served.value.close();
});

it('a command finds the node of a long directory although its temporary folder differs', async () => {
  const long = `${dataDir()}-running`;
  mkdirSync(long);
  const serve = async (_request, response) => void response.end('{"value":1}');
  const served = await listenForControl(long, serve);
  vi.stubEnv('TMPDIR', join(base, 'other'));
  expect(await new ControlClient(long).get('/v1/status')).toEqual({ ok: true, value: 1 });
  expect(codeIn(await listenForControl(long, serve))).toBe('NODE_RUNNING');
  await served.value.close();
  expect(readdirSync(long)).toEqual([]);
});

it('a socket folder that the user owns is used', async () => {
  const client = new ControlClient(dataDir());
  expect(await client.post('/v1/halts', {})).toEqual({ ok: true, value: { isHalted: true } });
  expect(asked).toBeGreaterThan(0);
});

it('a node that accepts a command but never replies is reported as unresponsive', async () => {
  server.removeAllListeners('request');
  const answer = await new ControlClient(dataDir()).get('/v1/status');
  expect(codeIn(answer)).toBe('NODE_UNRESPONSIVE');
  server.closeAllConnections();
});

it('an actor message has an unknown outcome if the node exits before replying', async () => {
  server.removeAllListeners('request');
  server.on('request', (request, response) =>
    request.method === 'POST' ? request.socket.destroy() : response.end('{}'),
  );
  const client = new ControlClient(dataDir());
  expect(codeIn(await client.post('/v1/actors', {}))).toBe('PEER_LOST');
  expect(codeIn(await client.post('/v1/queries', {}))).toBe('NODE_UNREACHABLE');
  const nobody = new ControlClient(join(base, 'nobody'));
  expect(codeIn(await nobody.post('/v1/actors', {}))).toBe('NODE_UNREACHABLE');
});

it.each(Object.entries(FOREIGN))(
  'neither client nor node uses the socket folder when it %s',
  async (_, spoil) => {
    spoil();
    const client = new ControlClient(dataDir());
    expect(codeIn(await client.get('/v1/status'))).toBe('CONFIG_INVALID');
    expect(codeIn(await client.post('/v1/halts', {}))).toBe('CONFIG_INVALID');
    const run = { target: { kind: 'skill', skill: 'hello' } } as const;
    expect(codeIn(await client.run(run, () => undefined))).toBe('CONFIG_INVALID');
    expect(asked).toBe(0);
    expect(codeIn(await listenForControl(dataDir(), async () => undefined))).toBe('CONFIG_INVALID');
  },
);

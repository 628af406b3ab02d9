/** The process in which a node parses uploads is confined and bounded, even if an upload has taken it over. */

import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { valueIn } from '../../contracts/index.ts';
import { realPorts, realProcesses } from '../../host/index.ts';
import { startParser, startSandbox } from '../../sandbox/index.ts';
import { compress, probeSourceBuilder, unpackUpload } from '../../skills/index.ts';

const entry = new URL('../support/obedient-parser.ts', import.meta.url).href;
const project = realpathSync(mkdtempSync(join(tmpdir(), 'skein-parser-')));
const [offered, data] = [join(project, 'packages/offered'), join(project, '.skein')];
for (const folder of [offered, data]) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'file'), 'text');
}
afterAll(() => rmSync(project, { recursive: true }));

const sandbox = valueIn(
  await startSandbox({ ports: realPorts, processes: realProcesses, warmHosts: 0 }),
);
await sandbox.close();
const { level } = sandbox;

async function start(memoryMiB = 512) {
  const program = { entry, memoryMiB, packages: [offered], hasScratchFolder: true };
  return valueIn(
    await startParser<string, { readonly value?: unknown; readonly code?: string }>(program),
  ).parser;
}

test.runIf(level.enclosure === 'bubblewrap')(
  'it reads only its packages, writes only its scratch folder, and has no network',
  async () => {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as { port: number };
    const parser = await start();
    const attempt = async (code: string) => {
      const reply = await parser.ask(code, 30_000);
      return typeof reply === 'object' ? reply.answer : reply;
    };
    expect(await attempt(`fs.readFileSync('${offered}/file', 'utf8')`)).toEqual({ value: 'text' });
    expect(await attempt(`fs.readFileSync('${data}/file')`)).toEqual({ code: 'ENOENT' });
    expect(await attempt(`fs.writeFileSync('${offered}/file', '')`)).toEqual({
      code: expect.stringMatching(/EROFS|EACCES/),
    });
    expect(await attempt(`once(net.connect(${port}, '127.0.0.1'), 'connect')`)).toEqual({
      code: level.systemCallFilter ? 'ENOSYS' : 'ECONNREFUSED',
    });
    expect(await attempt("Object.keys(process.env).filter((name) => name !== 'PWD')")).toEqual({
      value: [],
    });
    const { value: written } = (await attempt(
      "fs.writeFileSync('own', ''), fs.realpathSync('own')",
    )) as { value: string };
    expect(existsSync(written)).toBe(true);
    await parser.close();
    server.close();
    expect(existsSync(join(written, '..'))).toBe(false);
  },
);

test.for([
  ['takes too long', 'for (;;);', 100, 'late'],
  [
    'needs too much memory',
    'for (globalThis.held = []; held.length < 64; ) held.push(Buffer.alloc(16 << 20, 1)); new Promise(() => {})',
    30_000,
    'ended',
  ],
  [
    'answers with something other than JSON',
    "fs.writeSync(3, '{\\n'); new Promise(() => {})",
    30_000,
    'ended',
  ],
] as const)('it is killed if it %s', async ([, code, timeoutMs, reply]) => {
  const parser = await start(256);
  expect(await parser.ask(code, timeoutMs)).toBe(reply);
  await parser.gone;
  expect(await parser.ask('1', 30_000)).toBe('ended');
});

test('a program that cannot start in any confinement fails with its error', async () => {
  const started = await startParser({ entry, memoryMiB: 256, packages: [join(project, 'gone')] });
  expect(started).toMatchObject({
    error: { code: 'SANDBOX_UNAVAILABLE', message: expect.stringContaining('ENOENT') },
  });
});

test('the bundler of source files has every layer that a sandbox host has', async () => {
  const { enclosure, namespaces, ownFiles, unprivileged, systemCallFilter, memoryCgroup } = level;
  expect(valueIn(await probeSourceBuilder())).toMatchObject({
    enclosure,
    namespaces,
    ownFiles,
    unprivileged,
    systemCallFilter,
    memoryCgroup,
  });
});

test('an upload is unpacked, and a damaged one is reported with the error of the decoder', async () => {
  const value = { text: 'größer \u2028\n' };
  expect(valueIn(await unpackUpload(await compress(value)))).toEqual({ value });
  expect(valueIn(await unpackUpload('bm90IGJyb3RsaQ=='))).toEqual({
    problem: expect.stringMatching(/Decompression failed|unexpected end/),
  });
});

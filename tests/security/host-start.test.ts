/** The start of a sandbox host process: it drops the permissions that it started with, and a failure names its cause. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { realPorts, realProcesses } from '../../host/index.ts';
import { launchSpec } from '../../sandbox/confinement/launch.ts';
import { startSandbox } from '../../sandbox/index.ts';
import { until } from '../support/until.ts';

describe('a host without operating system confinement', () => {
  let codes: Record<string, string>;
  beforeAll(async () => {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const hostMain = fileURLToPath(new URL('../support/host-with-probe.ts', import.meta.url));
    const spec = launchSpec({ tools: {}, memoryClassMiB: 64, hostMain });
    const host = realProcesses.start({ ...spec, args: [...spec.args, `${server.address().port}`] });
    let stderr = '';
    host.onStderr((bytes) => {
      stderr += Buffer.from(bytes);
    });
    await until('the host has reported', () => stderr.includes('\n'), 60_000);
    host.kill();
    server.close();
    codes = JSON.parse(stderr);
  });

  it('cannot read files, start processes or load addons', () => {
    expect(codes).toMatchObject({ read: 'ERR_ACCESS_DENIED', spawn: 'ERR_ACCESS_DENIED' });
    expect(['ERR_ACCESS_DENIED', 'ERR_DLOPEN_DISABLED']).toContain(codes.addon);
  });

  it('cannot use the network', () => {
    expect(codes).toMatchObject({
      connect: 'ERR_ACCESS_DENIED',
      listen: 'ERR_ACCESS_DENIED',
      datagram: 'ERR_ACCESS_DENIED',
    });
  });
});

describe('a host that fails to start', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-host-start-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  it('is reported with the cause when its program cannot be executed', async () => {
    const tools = { nice: join(folder, 'missing') };
    const started = await startSandbox({ ports: realPorts, processes: realProcesses, tools });
    expect(started).toMatchObject({ error: { message: expect.stringMatching(/missing ENOENT$/) } });
  });

  it.each([
    ['throws', "throw new TypeError('größer als 7');", /TypeError: größer als 7$/],
    [
      'imports a missing module',
      "import 'no-such-package';",
      /ERR_MODULE_NOT_FOUND.*no-such-package/,
    ],
    [
      'is denied a permission',
      "process.getBuiltinModule('fs').writeFileSync('denied', '');",
      /Access to this API has been restricted.*ERR_ACCESS_DENIED/,
    ],
    ['prints a reason', "console.error('no such device'); process.exit(3);", /no such device$/],
    ['exits silently', 'process.exit(3);', /exit code 3$/],
  ])('is reported with the cause when it %s', async (_name, source, reason) => {
    const hostMain = join(folder, 'main.mjs');
    writeFileSync(hostMain, source);
    const started = await startSandbox({
      ports: realPorts,
      processes: realProcesses,
      level: 'process',
      hostMain,
    });
    expect(started).toMatchObject({
      ok: false,
      error: { code: 'SANDBOX_UNAVAILABLE', message: expect.stringMatching(reason) },
    });
  });
});

/** Which NATS versions count as unsafe. The other servers of a cluster are stand-ins that only greet. */
import { createServer } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { describeUnsafeServers } from '../../../store/index.ts';
import { isPurgeSafe } from '../../../store/jetstream/purge.ts';
import { freePort } from '../../support/ports.ts';

const serverAt = (port: number) => ({ hostname: '127.0.0.1', port, listen: `127.0.0.1:${port}` });

async function greeting(version: string) {
  const port = await freePort();
  const info = `INFO ${JSON.stringify({ version, max_payload: 1 })}\r\n`;
  const listener = createServer((socket) => socket.on('error', () => undefined).end(info));
  await new Promise((ready) => listener.listen(port, '127.0.0.1', ready));
  onTestFinished(() => void listener.close());
  return serverAt(port);
}

async function connectionTo(info: object, ...others: readonly object[]) {
  const own = serverAt(await freePort());
  return { info, getServer: () => own.listen, getServers: () => [own, ...others] };
}

it.for([
  ['2.9.10', false, false],
  ['2.9.17', false, false],
  ['2.9.18', true, false],
  ['2.9.20', true, false],
  ['2.9.21', true, true],
  ['2.10.0-beta.1', true, true],
  ['2.15.1', true, true],
])(
  'on a cluster of nats-server %s, purging is safe: %s, and fencing: %s',
  async ([version, purges, fences]) => {
    const connection = await connectionTo({ version, cluster: 'c' });
    expect(await isPurgeSafe(connection)).toBe(purges);
    expect((await describeUnsafeServers({ connection })) === undefined).toBe(fences);
  },
);

it('a single server is safe in any version', async () => {
  const connection = await connectionTo({ version: '2.9.10' });
  expect(await isPurgeSafe(connection)).toBe(true);
  expect(await describeUnsafeServers({ connection })).toBeUndefined();
});

it('one old server is found through a connection to a new one, although a third is down', async () => {
  const [old, down] = [await greeting('2.9.10'), serverAt(await freePort())];
  const connection = await connectionTo({ version: '2.10.27', cluster: 'c' }, old, down);
  expect(await isPurgeSafe(connection)).toBe(false);
  expect(await describeUnsafeServers({ connection })).toContain(
    `nats-server 2.9.10 at ${old.listen}:`,
  );
});

it('an old server still counts after it has left the list of servers, as it does when it crashes', async () => {
  const connection = await connectionTo(
    { version: '2.10.27', cluster: 'c' },
    await greeting('2.9.10'),
  );
  expect(await isPurgeSafe(connection)).toBe(false);
  const [own] = connection.getServers();
  connection.getServers = () => [own];
  expect(await isPurgeSafe(connection)).toBe(false);
});

it('a server that was never reached prevents purges for an hour, but is not reported as unsafe', async () => {
  const down = serverAt(await freePort());
  const connection = await connectionTo({ version: '2.10.27', cluster: 'c' }, down);
  expect(await isPurgeSafe(connection)).toBe(false);
  expect(await describeUnsafeServers({ connection })).toBeUndefined();
  const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 3_600_000);
  onTestFinished(() => later.mockRestore());
  expect(await isPurgeSafe(connection)).toBe(true);
});

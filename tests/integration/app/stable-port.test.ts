import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { stablePortOf } from '../../../api/app/stable-port.ts';

it('gives a data directory the same port each time, unless that is taken', async () => {
  const port = await stablePortOf('/srv/shop/.skein');
  expect(port).toBeGreaterThan(0);
  expect(await stablePortOf('/srv/shop/.skein')).toBe(port);
  await using server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  expect(await stablePortOf('/srv/shop/.skein')).toBe(0);
});

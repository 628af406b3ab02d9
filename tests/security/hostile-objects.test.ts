/**
 * Any NATS client can write to the package bucket. A node never reads more of an object than the
 * package size limit.
 */
import { jetstream } from '@nats-io/jetstream';
import { afterAll, beforeAll, expect } from 'vitest';
import { LIMITS } from '../../contracts/index.ts';
import { type Objects, openJetStreamObjects } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { dialTest } from '../support/jetstream.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { FULL } from '../support/tiers.ts';
import { withNats } from '../support/with-nats.ts';

let server: TestNats;
let nats: Nats;
let objects: Objects;

beforeAll(async () => {
  server = await startTestNats();
  nats = await dialTest(server.url);
  objects = valueIn(await openJetStreamObjects({ nats, cluster: 'test', name: 'PACKAGES' }));
});
afterAll(async () => {
  await nats?.close();
  await server?.close();
});

const write = (key: string, content: string | Uint8Array) =>
  jetstream(nats.connection).publish(`$KV.SKEIN_test_PACKAGES.${key}`, content);
const found = async (name: string) => valueIn(await objects.get(name));

withNats.it('an oversized object is read only up to the size limit', FULL, async () => {
  const piece = Buffer.alloc(512 * 1024, 1);
  const count = 2 * Math.ceil(LIMITS.packageBytes / piece.byteLength);
  for (let at = 0; at < count; at++) await write(`large.${at}`, piece);
  for (const content of [String(count), '1e9', 'Infinity']) {
    await write('large', content);
    expect((await found('large'))?.byteLength).toBe((count / 2) * piece.byteLength);
  }
  const whole = Buffer.alloc(LIMITS.packageBytes, 2);
  valueIn(await objects.put('whole', whole));
  expect(whole.equals((await found('whole')) ?? Buffer.alloc(0))).toBe(true);
});

withNats.it(
  'an object with an invalid header or missing chunks reads as empty, and invalid names are refused',
  async () => {
    expect(await found('none')).toBeUndefined();
    for (const content of ['', 'x', '-1', '{}', '3']) {
      await write('strange', content);
      expect(await found('strange')).toHaveLength(0);
    }
    for (const name of ['*', '>', 'a b', ''])
      expect(await objects.get(name)).toMatchObject({ ok: false });
  },
);

/** An attacker with NATS credentials, but without the cluster secret, accesses the shared state. */
import { jetstreamManager } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Json, SharedState } from '../../contracts/index.ts';
import { realRandom } from '../../host/index.ts';
import { SealedValues } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { dialTest, openTestState } from '../support/jetstream.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const PLACE = '$KV.SKEIN_test_ACTORS.';
const secret = realRandom.bytes(32);
const foreign: string[] = [];
let server: TestNats;
let nats: Nats;
let stranger: Nats;
let state: SharedState;

const values = (by: Uint8Array) =>
  new SealedValues({ secret: by, random: realRandom, onForeign: (place) => foreign.push(place) });

beforeAll(async () => {
  server = await startTestNats();
  nats = await dialTest(server.url);
  stranger = await dialTest(server.url);
  state = await openTestState(nats, 'ACTORS', { values: values(secret) });
});
afterAll(async () => {
  await state.close();
  await nats.close();
  await stranger.close();
  await server.close();
});

/** Reads the raw bytes in the stream, as any NATS client can. */
async function rawOf(key: string): Promise<Uint8Array> {
  const jsm = await jetstreamManager(stranger.connection);
  const found = await jsm.streams.getMessage('KV_SKEIN_test_ACTORS', {
    last_by_subj: `${PLACE}${key}`,
  });
  return found?.data ?? new Uint8Array();
}
const writeRaw = (key: string, bytes: Uint8Array | string) =>
  stranger.connection.request(`${PLACE}${key}`, bytes);
const valueAt = async (key: string): Promise<Json | undefined> =>
  valueIn(await state.get(key))?.value;

withNats.it('the attacker cannot read values', async () => {
  valueIn(await state.put('basket', { item: 'a secret thing' }));
  expect(Buffer.from(await rawOf('basket')).toString('latin1')).not.toContain('secret');
  const other = await openTestState(stranger, 'ACTORS', { values: values(realRandom.bytes(32)) });
  expect(valueIn(await other.get('basket'))?.value).toBeNull();
  await other.close();
});

withNats.it('values written by the attacker read as null and are counted', async () => {
  const seen = new Map<string, Json>();
  const stop = valueIn(
    state.watch('', (change) => {
      if (change.kind === 'entry') seen.set(change.key, change.value);
    }),
  );
  valueIn(await state.put('lease', { holder: 'n-1' }));
  valueIn(await state.put('vault', { holder: 'n-2' }));
  foreign.length = 0;
  const there = await rawOf('lease');
  const changed = Uint8Array.from(there, (byte, at) => (at === 30 ? byte ^ 1 : byte));
  const forgeries = [
    '{"holder":"n-9"}',
    'no JSON',
    '',
    changed,
    await rawOf('vault'),
    there.slice(0, 9),
  ];
  for (const forgery of forgeries) {
    await writeRaw('lease', forgery);
    expect(await valueAt('lease')).toBeNull();
  }
  await until('the watcher is notified', () => seen.get('lease') === null);
  expect(new Set(foreign)).toEqual(new Set([`${PLACE}lease`]));
  expect(foreign.length).toBeGreaterThanOrEqual(forgeries.length);
  // A member can overwrite the forged value.
  const { revision } = valueIn(await state.get('lease')) ?? { revision: 0 };
  valueIn(await state.update('lease', { holder: 'n-1' }, revision));
  expect(await valueAt('lease')).toEqual({ holder: 'n-1' });
  stop();
});

withNats.it('the attacker cannot empty the bucket with a rollup message', async () => {
  valueIn(await state.put('stays', 1));
  const all = headers();
  all.set('Nats-Rollup', 'all');
  const answer = await stranger.connection.request(`${PLACE}x`, '', {
    headers: all,
    timeout: 5_000,
  });
  expect(answer.json()).toMatchObject({
    error: { description: expect.stringContaining('rollup') },
  });
  expect(await valueAt('stays')).toBe(1);
});

/** A key of a bucket without delete markers stays deleted when nats-server crashes. */
import { jetstreamManager } from '@nats-io/jetstream';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { liftHistoryLimits } from '../../../store/index.ts';
import { jetStreamIn, startExternalNats } from '../../support/external-nats.ts';
import { dialTest, openTestState } from '../../support/jetstream.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

async function setUp(name, config = {}) {
  const server = await startExternalNats((folder) => [jetStreamIn(folder)]);
  onTestFinished(server.close);
  const nats = await dialTest(server.url);
  onTestFinished(() => nats.close());
  const state = await openTestState(nats, name);
  const { streams } = await jetstreamManager(nats.connection);
  const stream = `KV_SKEIN_test_${name}`;
  await streams.update(stream, config);
  const messages = async () => (await streams.info(stream)).state.messages;
  const fill = async () =>
    streams.update(stream, { max_bytes: (await streams.info(stream)).state.bytes });
  return { server, nats, state, messages, fill };
}

withNats.describe('a bucket without delete markers', () => {
  it.for([
    { name: 'VALUES', origin: 'new' },
    { name: 'MEMORIES', origin: 'new' },
    { name: 'VALUES', origin: 'upgraded', config: { max_msgs_per_subject: 1 } },
  ])('revives no key in a crash ($origin $name)', async ({ name, config }) => {
    const { server, nats, state, messages } = await setUp(name, config);
    if (config) valueIn(await liftHistoryLimits(nats, 'test'));
    valueIn(await state.put('first', 0));
    for (const key of ['deleted', 'kept'])
      await Promise.all([1, 2, 3, 4].map(async (value) => valueIn(await state.put(key, value))));
    valueIn(await state.delete('deleted'));
    await until('the replaced values are deleted', async () => (await messages()) === 2);
    const lost = new Promise((resolve) => nats.onLost(resolve));
    process.kill(server.pid(), 'SIGKILL');
    await lost;
    await until('the server is back', async () => (await state.get('first')).ok);
    expect(valueIn(await state.get('deleted'))).toBeUndefined();
    expect(valueIn(await state.get('kept')).value).toBe(4);
  });

  it('can delete a key when it is full, if the revision matches', async () => {
    const { state, fill } = await setUp('VALUES');
    const { revision } = valueIn(await state.put('large', 'x'.repeat(1_000)));
    await fill();
    expect((await state.put('other', 0)).error.message).toContain('its stream is full');
    expect(await state.delete('large', revision + 1)).toMatchObject({
      error: { code: 'JOURNAL_CONFLICT' },
    });
    valueIn(await state.delete('large', revision));
    expect(valueIn(await state.get('large'))).toBeUndefined();
    valueIn(await state.put('other', 'x'.repeat(900)));
  });
});

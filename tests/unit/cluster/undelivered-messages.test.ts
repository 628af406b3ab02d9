/** A durable message that cannot reach its receiver is listed and repaired under its sender. */
import { expect, it } from 'vitest';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { defineVirtualActor, VirtualActors } from '../../../cluster/index.ts';
import { type NodeId, success, valueIn } from '../../../contracts/index.ts';
import { ActorSystem } from '../../../kernel/index.ts';
import { memoryState } from '../../../store/index.ts';
import { recordingLog } from '../../support/systems.ts';

const sender = defineVirtualActor({
  kind: 'sender',
  initial: () => ({}),
  receive: { send: (_, entry, ctx) => ctx.send({ kind: 'receiver', key: 'r' }, 'take', entry) },
});

/** Returns a node on which the senders `a` and `b` have messages for a type that it does not host. */
async function blocked() {
  const time = simulatedTime();
  const ports = portsOf(new SimulatedLife(), time, seededRandom('undelivered'));
  const [{ log }, node] = [recordingLog(), 'n-1' as NodeId];
  const actors = valueIn(
    VirtualActors.open({
      system: new ActorSystem({ node, ports, log }),
      ports,
      log,
      openState: async () => success(memoryState()),
      isStandalone: true,
      partitions: 1,
      candidates: () => [{ node, labels: {}, weight: 1 }],
    }),
  );
  const settled = async <T>(work: Promise<T>): Promise<T> => {
    await time.advance(500);
    return work;
  };
  const taken: string[] = [];
  const receiver = defineVirtualActor({
    kind: 'receiver',
    initial: () => ({}),
    receive: { take: (_, entry: string) => void taken.push(entry) },
  });
  valueIn(await settled(actors.register(sender)));
  for (const entry of ['a1', 'b1', 'a2'])
    await settled(actors.get(sender, entry[0]).ask('send', entry));
  const { repairs } = actors;
  return {
    time,
    taken,
    host: async () => valueIn(await settled(actors.register(receiver))),
    all: async (prefix = '') =>
      valueIn(await settled(repairs.failingAmong('sender', prefix))).failing,
    of: async (key: string) =>
      valueIn(await settled(repairs.failingOf({ kind: 'sender', key }))).failing,
    repair: (key: string, repair: object) =>
      settled(repairs.repair({ kind: 'sender', key }, { ...repair, actor: key, by: 'ada' })),
  };
}

it('lists the messages of a sender after one failure, and those of all senders after five', async () => {
  const { time, all, of } = await blocked();
  await time.advance(2_000);
  const listed = {
    key: 'a',
    trigger: 'message',
    method: 'take',
    to: { kind: 'receiver', key: 'r' },
  };
  expect(await of('a')).toMatchObject([listed, listed]);
  expect(await all()).toEqual([]);
  await time.advance(20_000);
  expect((await all()).map(({ key }) => key)).toEqual(['a', 'b', 'a']);
  expect(await all('b')).toMatchObject([{ key: 'b', reason: expect.stringContaining('no node') }]);
});

it('discards only the named message, and only through its own sender', async () => {
  const { time, taken, host, of, repair } = await blocked();
  await time.advance(2_000);
  const [{ id: message }] = await of('a');
  const discard = { action: 'discard', message };
  expect(await repair('b', discard)).toMatchObject({ error: { code: 'FAILING_WORK_NOT_FOUND' } });
  expect(await repair('a', discard)).toEqual(success({ changed: 1 }));
  await time.advance(10_000);
  await host();
  await time.advance(60_000);
  expect(taken).toEqual(['b1', 'a2']);
  expect(await of('a')).toEqual([]);
});

it.for(['one', 'all'])(
  'retries %s of its messages without waiting for the backoff',
  async (which) => {
    const { time, taken, host, of, repair } = await blocked();
    await time.advance(120_000);
    let [first] = await of('a');
    while (first.retryAtMs - time.clock.wallMs() < 20_000) [first] = await of('a');
    await host();
    expect(taken).toEqual([]);
    const retried = await repair('a', {
      action: 'retry',
      ...(which === 'one' && { message: first.id }),
    });
    expect(retried).toEqual(success({ changed: which === 'one' ? 1 : 2 }));
    expect(taken).toEqual(['a1', 'b1', 'a2']);
  },
);

/** What a node knows about the reminders and durable messages of its actors that keep failing, and about hot actors. */
import { expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { answer, PATIENT, world } from '../../support/virtual-world.ts';

const fail = () => {
  throw new Error('poison');
};
const till = defineVirtualActor({
  kind: 'till',
  initial: () => ({}),
  receive: {
    remind: (_state, _, ctx) => ctx.remind('close', { afterMs: 0 }),
    cancel: (_state, _, ctx) => ctx.cancelReminder('close'),
    send: (_state, kind, ctx) => ctx.send({ kind, key: 'back' }, 'count', null),
    erase: (_state, _, ctx) => ctx.erase(),
    count: fail,
  },
  reminders: { close: fail },
});

async function setUp() {
  const cluster = await world();
  await cluster.run(cluster.actors.register(till));
  const ask = async (key, type, payload) =>
    answer(await cluster.ask(cluster.actors.get(till, key).ask(type, payload, PATIENT)));
  return { ...cluster, ask };
}

it('lists a reminder from its fifth failure until it is cancelled', async () => {
  const { time, actors, ask } = await setUp();
  await ask('front', 'remind');
  await time.advance(10_000);
  expect(actors.failingRetries()).toEqual([]);
  await time.advance(10_000);
  expect(actors.failingRetries()).toMatchObject([
    { kind: 'till', key: 'front', cause: 'reminder', type: 'close', failures: 5 },
  ]);
  await ask('front', 'cancel');
  expect(actors.failingRetries()).toEqual([]);
});

it('lists a message during its long backoff, also on the next owner, until its actor is erased', async () => {
  const cluster = await setUp();
  const { time, actors, ask, join, kill } = cluster;
  await ask('front', 'send', 'till');
  await time.advance(270_000);
  const failing = [{ kind: 'till', key: 'back', cause: 'message', type: 'count', failures: 9 }];
  expect(actors.failingRetries()).toMatchObject(failing);
  kill(cluster);
  const next = (await join('n-2', [till])).actors;
  await time.advance(20_000);
  expect(next.failingRetries()).toMatchObject(failing);
  answer(await cluster.run(next.get(till, 'back').ask('erase', null, PATIENT)));
  expect(next.failingRetries()).toEqual([]);
});

it('lists a message that reaches no host, until it has been delivered', async () => {
  const { time, actors, ask, run } = await setUp();
  await ask('front', 'send', 'safe');
  await time.advance(180_000);
  expect(actors.failingRetries()).toMatchObject([{ kind: 'safe', key: 'back', type: 'count' }]);
  await run(
    actors.register(
      defineVirtualActor({ kind: 'safe', initial: () => ({}), receive: { count: () => null } }),
    ),
  );
  await time.advance(60_000);
  expect(actors.failingRetries()).toEqual([]);
});

it('an actor is hot when two callers keep it busy, but not when one does', async () => {
  const { time, actors, run } = await world();
  const work = () => new Promise((done) => time.timers.after(1_000, () => done(null)));
  const slow = defineVirtualActor({ kind: 'slow', initial: () => ({}), receive: { work } });
  await run(actors.register(slow));
  const call = async (key) => {
    for (let calls = 0; calls < 40; calls++) await actors.get(slow, key).ask('work', null, PATIENT);
  };
  for (const key of ['one', 'two', 'two']) void call(key);
  await time.advance(35_000);
  expect(actors.hotActors()).toMatchObject([{ key: 'two', isRefusing: false }]);
  await time.advance(180_000);
  expect(actors.hotActors()).toEqual([]);
});

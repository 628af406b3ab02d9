/** Messages that are sent with a turn's commit. tests/simulation/virtual-actors.test.ts adds random faults. */
import { expect, it } from 'vitest';
import { defineVirtualActor, type VirtualActors } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { answer, errorOf, PATIENT, times, world } from '../../support/virtual-world.ts';

const sender = defineVirtualActor({
  kind: 'sender',
  initial: () => ({}),
  receive: {
    send: (_state, { notes, type = 'note', fails = false, kind = 'inbox' }, ctx) => {
      for (const note of notes) ctx.send?.({ kind, key: 'k' }, type, note);
      if (fails) throw new Error('it fails');
      ctx.erase();
    },
  },
});

async function post() {
  const made = await world();
  const behaviour = { refuses: new Set<unknown>(), ids: [] as unknown[] };
  const inbox = defineVirtualActor({
    kind: 'inbox',
    initial: () => ({ notes: [] as unknown[] }),
    receive: {
      note: (state, note: unknown, ctx) => {
        state.notes.push(note);
        behaviour.ids.push(ctx.messageId);
        if (behaviour.refuses.has(note)) throw new Error('not now');
      },
      read: ({ notes }) => notes,
    },
  });
  valueIn(await made.run(made.actors.register(sender)));
  const send = (request: object) => made.run(made.actors.get(sender, 's').ask('send', request));
  const read = async ({ actors }: { actors: VirtualActors }) =>
    answer(await made.run(actors.get(inbox, 'k').ask('read', undefined, PATIENT)));
  return { ...made, inbox, behaviour, send, read };
}

it('arrive once and in order, though the sender is erased and its node dies before the receiver exists', async () => {
  const made = await post();
  const { send, read, join, kill, inbox, time } = made;
  answer(await send({ notes: times(20, (at) => at) }));
  expect(errorOf(await send({ notes: ['never'], fails: true }))).toBe('unknown ACTOR_FAILED');
  await time.advance(5_000);
  kill(made);
  const second = await join('n-2', [sender, inbox]);
  await time.advance(10_000);
  expect(await read(second)).toEqual(times(20, (at) => at));
});

it('are not processed again when the sender dies before it has noted their delivery', async () => {
  const made = await post();
  const { send, read, join, kill, inbox, time, server, behaviour } = made;
  const second = await join('n-2', [inbox]);
  expect(await read(second)).toEqual([]);
  server.onLogRequest(({ log, operation }) => {
    if (log.startsWith('actors.inbox') && operation === 'append' && made.life.isAlive) kill(made);
  });
  void send({ notes: ['a', 'b'] }).catch(() => undefined);
  await time.advance(100);
  expect([made.life.isAlive, behaviour.ids.length]).toEqual([false, 1]);
  await join('n-3', [sender]);
  await time.advance(10_000);
  expect([await read(second), behaviour.ids.length]).toEqual([['a', 'b'], 2]);
});

it('are retried with the same ID after their turn fails, without holding up later ones', async () => {
  const made = await post();
  const { send, read, inbox, time, run, actors, behaviour } = made;
  valueIn(await run(actors.register(inbox)));
  behaviour.refuses.add('a');
  answer(await send({ notes: ['a', 'b'] }));
  answer(await send({ notes: ['c'], type: 'unheard' }));
  await time.advance(4_000);
  expect(await read(made)).toEqual(['b']);
  expect(valueIn(await run(actors.queries.inspect('inbox', 'k'))).failedMessages).toMatchObject([
    { type: 'note', payload: 'a', failures: 3, reason: expect.stringContaining('not now') },
    { type: 'unheard', reason: expect.stringContaining('no handler for unheard') },
  ]);
  behaviour.refuses.clear();
  await time.advance(20_000);
  expect(await read(made)).toEqual(['b', 'a']);
  expect([behaviour.ids.length, new Set(behaviour.ids).size]).toEqual([5, 2]);
});

it('are refused for an invalid address or type', async () => {
  const { send } = await post();
  expect(errorOf(await send({ notes: [1], kind: 'a.b' }))).toBe('unknown ARGUMENT_INVALID');
  expect(errorOf(await send({ notes: [1], type: '$import' }))).toBe('unknown ARGUMENT_INVALID');
});

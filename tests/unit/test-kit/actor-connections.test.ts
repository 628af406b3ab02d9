/** Connections, identities and summaries in `testActor`. */
import { expect, it } from 'vitest';
import { defineDurableActor, typed } from '../../../entry/actor.ts';
import { testActor } from '../../../entry/testing.ts';
import live from '../../fixtures/live-room.ts';

it('connects clients, and gives each what a node would', async () => {
  const room = await testActor({ actor: live });
  const [ada, grace] = [await room.connect({ name: 'Ada' }), await room.connect({ name: 'Grace' })];
  await ada.call.type('h');
  await ada.call.say('hi');
  await expect(ada.call.typeAndFail()).rejects.toMatchObject({ code: 'SKILL_THREW' });
  const said = { sequence: 1, type: 'said', payload: 'Ada: hi' };
  expect(ada.received).toEqual([{ type: 'welcome', payload: ['Ada'] }, said]);
  expect(grace.received).toEqual([
    { type: 'welcome', payload: ['Ada', 'Grace'] },
    { type: 'typing', payload: 'h' },
    said,
  ]);
  await ada.call.kick(grace.id);
  await expect(grace.call.say('no')).rejects.toThrow('you were rude');
  await ada.close('lost');
  expect(room.state.log).toEqual(['+Ada', '+Grace', '-Grace closed', '-Ada lost']);
  expect(await room.call.present()).toEqual([]);
});

it("passes on a client's event, whose schema must not seem to validate it", async () => {
  const room = await testActor({ actor: live });
  const [ada, grace] = [await room.connect({ name: 'Ada' }), await room.connect({ name: 'Grace' })];
  ada.broadcast('typing', 'h');
  expect([ada.received.length, grace.received.at(-1)]).toEqual([
    1,
    { type: 'typing', payload: 'h', from: ada.id },
  ]);
  expect(() => ada.broadcast('welcome', [])).toThrow('clientEvents');
  for (const transientEvents of [{}, { typing: live.identity }])
    expect(() =>
      defineDurableActor({ ...live, clientEvents: ['typing'], transientEvents }),
    ).toThrow('must be typed()');
});

it('refuses what a node refuses', async () => {
  const room = await testActor({ actor: live });
  await expect(room.connect({ name: 'banned' })).rejects.toThrow('not welcome here');
  await expect(room.connect()).rejects.toMatchObject({ code: 'INPUT_INVALID' });
  expect(await room.call.whoAmI(undefined, { identity: { name: 'Bo', isAdmin: true } })).toEqual({
    name: 'Bo',
  });
  await expect(room.call.whoAmI(undefined, { identiy: 1 })).rejects.toThrow('identiy');
});

it.each([
  [
    'an undeclared transient event',
    ({ connections }) => connections.broadcast('said', 'x'),
    'declared in transientEvents',
  ],
  [
    'an unknown option',
    ({ connections }) => connections.broadcast('typing', 'x', { exept: 'a' }),
    'the option except',
  ],
  [
    'a connection in place of its ID',
    ({ connections }) => connections.send({ id: 'a' }, 'typing', 'x'),
    'the id of a connection',
  ],
])('fails a turn that sends %s', async (_, send, text) => {
  const methods = { go: (_state, _input, ctx) => send(ctx) };
  const room = await testActor({ actor: { ...live, readOnly: [], methods } });
  await expect(room.call.go()).rejects.toThrow(text);
});

it('refuses a definition with one name for a durable and a transient event', () => {
  expect(() => defineDurableActor({ ...live, events: { typing: typed() } })).toThrow(
    'in both events and transientEvents',
  );
});

it('does not bring an erased actor back when a client leaves', async () => {
  const methods = { add: (state) => ++state.count, erase: (_state, _input, ctx) => ctx.erase() };
  const actor = await testActor({
    actor: defineDurableActor({ kind: 'a', state: () => ({ count: 0 }), methods }),
  });
  const client = await actor.connect();
  await client.call.add();
  await client.call.erase();
  await client.close();
  await (await actor.connect()).close();
  expect([actor.state, client.closeReason]).toEqual([null, 'the actor was erased']);
});

it('derives the summary from the state, and refuses a label that is no text, number or boolean', async () => {
  const ticket = defineDurableActor({
    kind: 'ticket',
    state: () => ({ owner: null }),
    summary: ({ owner }, key) => ({ owner, isOpen: true, length: key.length }),
    methods: { assign: (state, owner) => void Object.assign(state, { owner }) },
  });
  const actor = await testActor({ actor: ticket });
  await actor.call.assign(null);
  expect(actor.summary).toEqual({ isOpen: 'true', length: '3' });
  await actor.call.assign('ada');
  for (const owner of [new Date(), 'x'.repeat(256)])
    await expect(actor.call.assign(owner)).rejects.toThrow('/summary/owner');
  expect(actor.summary.owner).toBe('ada');
});

it('explains a label whose name or type a summary cannot have', async () => {
  const odd = defineDurableActor({
    kind: 'odd',
    summary: ({ labels }) => labels,
    methods: { set: (state, labels) => void Object.assign(state, { labels }) },
  });
  const { call } = await testActor({ actor: odd });
  await expect(call.set({ 'due date': 1 })).rejects.toThrow('up to 64 letters');
  await expect(call.set({ due: new Date(1) })).rejects.toThrow('a value of the type Date');
});

it('keeps rich values through reminders, migrations, events and requests for runs', async () => {
  const shared = new Map();
  const diary = defineDurableActor({
    kind: 'diary',
    version: 2,
    state: () => ({ byDay: shared, firedAt: null }),
    migrations: { 2: ({ days }) => ({ byDay: new Map(days.values().map((day) => [day, 1])) }) },
    events: { noted: typed() },
    readOnly: ['cheat'],
    methods: {
      note(state, at, ctx) {
        state.byDay.set(at.getTime(), 1);
        ctx.publish('noted', at);
        ctx.remind('later', { afterMs: 1 }, at);
        ctx.runs.signal('run-0123456789abcdef', 'noted', { at });
      },
      cheat: (state) => void state.byDay.clear(),
    },
    reminders: { later: (state, { payload }) => Object.assign(state, { firedAt: payload }) },
  });
  const at = new Date(9);
  await (await testActor({ actor: diary })).call.note(at);
  expect(shared.size).toBe(0);
  const actor = await testActor({
    actor: diary,
    kept: { state: { days: new Set([3]) }, stateVersion: 1 },
  });
  await actor.call.note(at);
  await actor.advance(1);
  expect(actor.state).toEqual({
    byDay: new Map([
      [3, 1],
      [9, 1],
    ]),
    firedAt: at,
  });
  expect(actor.events[0].payload).toEqual(at);
  expect(actor.runRequests[0].value).toEqual({ at: { $skein: 'Date', value: at.toJSON() } });
  await expect(actor.call.cheat()).rejects.toMatchObject({ code: 'ACTOR_READ_ONLY' });
});

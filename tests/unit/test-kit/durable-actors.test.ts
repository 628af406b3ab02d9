import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { answerReads, failureOfStopped } from '../../../actors/index.ts';
import { type Json, valueIn } from '../../../contracts/index.ts';
import { defineDurableActor, typed } from '../../../entry/actor.ts';
import { MemoryStorage } from '../../../entry/test-kit/memory-storage.ts';
import { testActor } from '../../../entry/testing.ts';
import { GATE_KIND } from '../../../runs/flow/gate-actor.ts';
import { PERMITS_KIND } from '../../../runs/limits/counter-actor.ts';
import { compileActorTurn } from '../../../sandbox/index.ts';
import cart from '../../fixtures/cart-actor.ts';
import mirror from '../../fixtures/mirror-actor.ts';
import notebook from '../../fixtures/notebook-actor.ts';
import shelf from '../../fixtures/shelf-actor.ts';
import { MIRROR_CASES } from '../../support/mirror-cases.ts';

it.each(MIRROR_CASES)('%s', async (_, check) => check((await testActor({ actor: mirror })).call));

it.each(['schedule', GATE_KIND, PERMITS_KIND])(
  'refuses a durable message to the internal type %s',
  async (kind) => {
    const { call } = await testActor({ actor: notebook });
    const sent = call.forward({ kind, key: 'a', method: 'plan' });
    await expect(sent).rejects.toMatchObject({ code: 'SKILL_NOT_FOUND' });
  },
);

it('names the migration that throws', async () => {
  const migrations = {
    2: () => {
      throw new RangeError('no sum');
    },
  };
  const kept = { state: {}, stateVersion: 1 };
  const { call } = await testActor({ actor: { ...shelf, migrations }, kept });
  await expect(call.total()).rejects.toThrow(
    'the migration of the state to version 2 failed: no sum',
  );
});

it('drops a reminder without a handler even if the actor may not log', async () => {
  const actor = { receive: { set: (_state, _input, ctx) => ctx.remind('old', { afterMs: 1 }) } };
  const manifest = {
    name: 'a',
    version: '1.0.0',
    description: 'Sets a reminder.',
    input: false,
    output: false,
    actor: { messages: { set: { input: true } } },
  };
  const tested = await testActor({ actor, manifest, grants: { log: false } });
  await tested.ask('set');
  expect(await tested.advance(10)).toMatchObject([{ result: { ok: true }, lines: [] }]);
});

it('records the storage, events and messages of successful turns only', async () => {
  const grants = { actor: { kinds: ['shelf'] } };
  const actor = await testActor({ actor: notebook, storage: { old: 1 }, grants });
  await actor.ask('note', { text: 'a' });
  await actor.ask('forward', { kind: 'shelf', key: 'b', method: 'add' });
  const failed = [
    await actor.ask('note', { text: 1 }),
    await actor.ask('fail', 'throw'),
    await actor.ask('forward', { kind: 'vault', key: 'b', method: 'add' }),
  ];
  expect(failed.map(({ result }) => !result.ok && result.error.code)).toEqual([
    'INPUT_INVALID',
    'SKILL_THREW',
    'CAPABILITY_DENIED',
  ]);
  expect(actor.storage).toEqual({ old: 1, 'n/1': { text: 'a', tags: [] } });
  expect(actor.events).toEqual([
    { sequence: 1, type: 'noted', payload: { text: 'a' }, atMs: actor.nowMs },
  ]);
  expect(actor.sent).toEqual([{ kind: 'shelf', key: 'b', type: 'add', payload: 5 }]);
  expect((await actor.ask('list', { limit: 1, reverse: true })).result).toEqual({
    ok: true,
    value: [['old', 1]],
  });
});

it.each([
  [{ kind: 'Room' }, 'kind must be'],
  [{ kind: 'schedule' }, 'is reserved'],
  [{ kind: GATE_KIND }, 'is reserved'],
  [{ methods: {} }, 'methods must be'],
  [{ receive: {} }, 'unknown option receive'],
  [{ methods: { get: 1 } }, 'methods.get must be a function'],
  [{ events: { said: {} } }, 'events.said must be a Standard Schema'],
  [{ input: { put: typed() } }, 'input.put is the schema of no method'],
  [{ migrations: { 2: () => ({}) } }, 'migrations.2 would never run'],
  [{ version: 2 }, 'migrations.2 must convert the previous state'],
])('refuses a definition with %j', (options, message) => {
  const define = () =>
    defineDurableActor({ kind: 'a', methods: { get: () => 1 }, ...options } as never);
  expect(define).toThrow(message);
  expect(define).toThrow(expect.objectContaining({ code: 'ARGUMENT_INVALID' }));
});

const turn = compileActorTurn()(shelf) as NonNullable<
  ReturnType<ReturnType<typeof compileActorTurn>>
>;
const inputOf = (type: string, payload: unknown, more: object) => ({
  key: 'a',
  state: null,
  cause: { kind: 'message', type, payload },
  ...more,
});

it('gives a turn the range that its changes will produce', async () => {
  const key = fc.string({
    unit: fc.constantFrom('a', 'b', '\uffff', '😀'),
    minLength: 1,
    maxLength: 4,
  });
  const range = fc.record(
    {
      prefix: key,
      start: key,
      end: key,
      limit: fc.integer({ min: 1, max: 50 }),
      reverse: fc.boolean(),
    },
    { requiredKeys: [] },
  );
  const changes = fc.array(fc.tuple(key, fc.constantFrom(1, null)));
  const keys = fc.uniqueArray(key, { maxLength: 100, size: 'max' });
  const property = fc.property(keys, changes, range, async (stored, changes, range) => {
    const before = new MemoryStorage(stored.map((each): [string, Json] => [each, 0]));
    const output = await turn(
      inputOf('edit', { changes, range }, { canRead: true }),
      {},
      async (reads) => valueIn(answerReads(before.readable(), reads)),
    );
    const expected = valueIn(before.after(output as never))
      .readable()
      .range(range);
    expect(output).toMatchObject({ reply: expected.map(([each]) => each) });
  });
  await fc.assert(property, { seed: 52, numRuns: 200 });
});

it('stops once for concurrent reads, and logs no line twice', async () => {
  const lines: string[] = [];
  const execute = (more: object) =>
    turn(
      inputOf('peek', ['a', 'b'], more),
      { log: { info: (line: string) => lines.push(line) } },
      undefined as never,
    );
  const requests = ['{"key":"a"}', '{"key":"b"}'];
  expect(await execute({})).toMatchObject({ stopped: { reads: requests } });
  expect(await execute({ reads: requests.map((each) => [each, '[]']) })).not.toHaveProperty(
    'stopped',
  );
  expect(lines).toEqual(['before the read', 'after the read']);
});

it.each([[[]], [['{']], [['{"key":1}']], [['{"limit":0,"reverse":false}']], ['a']])(
  'refuses the malformed reads %j',
  (reads) => {
    expect(answerReads(new MemoryStorage().readable(), reads)).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
  },
);

it('never accepts a stopped turn, whose state no schema has checked', () => {
  const output = {
    reply: 1,
    state: {},
    reminders: [],
    passivate: false,
    erase: false,
    stopped: {},
  };
  expect(failureOfStopped('a', output)).toMatchObject({ error: { code: 'SKILL_OUTPUT_INVALID' } });
});

it.each([
  ['initial', {}],
  ['migrated', { kept: { state: {}, version: '1.0.0', stateVersion: 1 } }],
])('shares no part of the %s state between actors', async (_origin, options) => {
  for (const item of ['tea', 'milk']) {
    const actor = await testActor({ actor: cart, ...options });
    await actor.ask('add', item);
    expect(actor.state).toEqual({ items: [item], saved: [] });
  }
});

it('copies the results of an asynchronous `initial` and of `migrate`', async () => {
  const shared = { items: [] };
  const handle = compileActorTurn()({
    initial: async () => shared,
    migrate: async () => shared,
    receive: { add: (state: { items: Json[] }, item: Json) => state.items.push(item) },
  });
  for (const stored of [{}, { state: {}, stateVersion: null, writtenBy: '0.9.0' }]) {
    const output = await handle?.(inputOf('add', 1, stored), {}, async () => []);
    expect([output, shared]).toMatchObject([{ state: { items: [1] } }, { items: [] }]);
  }
});

it('reports where an initial state is not JSON', async () => {
  const cycle: Record<string, unknown> = {};
  Object.assign(cycle, { left: cycle, right: cycle });
  for (const [value, found] of [
    [/x/, 'RegExp'],
    [cycle, 'cycle'],
  ] as const) {
    const actor = await testActor({ actor: { ...cart, state: () => ({ value }) } });
    const { result } = await actor.ask('clear');
    expect(result).toMatchObject({ error: { code: 'SKILL_OUTPUT_INVALID' } });
    expect(JSON.stringify(result)).toMatch(new RegExp(`/state/value.*${found}`));
  }
});

it('gives a reminder the payload as it was when the reminder was set', async () => {
  const actor = await testActor({ actor: cart });
  await actor.ask('remind', ['a', 'b']);
  expect(actor.reminders.map(({ payload }) => payload)).toEqual([{ text: 'a' }, { text: 'b' }]);
});

it.each([
  [{ afterMs: 1, payload: 'lost' }, 'a time with the fields [afterMs, payload]'],
  [{ afterMs: 1, name: 'other' }, 'a time with the fields [afterMs, name]'],
  [5_000, 'the time 5000'],
])('refuses the reminder time %j', async (time, found) => {
  const alarm = defineDurableActor({
    kind: 'alarm',
    state: () => ({}),
    methods: { set: (_state, given, ctx) => ctx.remind('ring', given) },
    reminders: { ring: () => undefined },
  });
  const { result } = await (await testActor({ actor: alarm })).ask('set', time);
  expect(result).toMatchObject({ error: { code: 'SKILL_OUTPUT_INVALID', details: { found } } });
});

it("sends a secret of the actor's tenant without a request, and only to its hosts", async () => {
  const http = { hosts: ['crm.example.com', 'other.example.com'] };
  const headers = { authorization: 'Bearer {{secret.crm}}' };
  const actor = defineDurableActor({
    kind: 'contact',
    capabilities: { http },
    methods: { get: async (_, host) => (await fetch(`https://${host}/`, { headers })).text() },
  });
  const secrets = { crm: { value: 'a test token', hosts: ['crm.example.com'] } };
  const echo = (request) => ({ body: request.headers.authorization });
  const start = (fakes) => testActor({ actor, grants: { http }, fakes: { http: echo, ...fakes } });
  const own = await start({ tenantSecrets: secrets });
  expect(await own.call.get('crm.example.com')).toBe('Bearer [secret]');
  await expect(own.call.get('other.example.com')).rejects.toThrow(/secret/);
  await expect((await start({ secrets })).call.get('crm.example.com')).rejects.toThrow(/denied/);
});

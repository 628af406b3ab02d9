/** Connections to an actor, and its rich values, in a user's scenario. */
import { expect, it } from 'vitest';
import { builtApplication } from '../support/scenarios.ts';
import { FULL } from '../support/tiers.ts';

const { sweep } = await builtApplication('rooms');
const NUMBERS = [1, 2, 3, 4, 5];
const PATIENT = { timeoutMs: 120_000 };

function setUp() {
  const typists = [];
  return {
    async load(app, { id }) {
      const lobby = app.actor('room', 'lobby').connect({ identity: id });
      await lobby.call.type(undefined, PATIENT);
      await Promise.all(NUMBERS.map((number) => lobby.call.say(number, PATIENT)));
      const heard = [];
      for await (const { type, payload } of lobby.events()) {
        if (type === 'typing') typists.push([id, payload]);
        else if (payload.by === id && heard.push(payload.number) === NUMBERS.length) break;
      }
      expect(heard).toEqual(NUMBERS);
      await lobby.close();
    },
    invariants: {
      'transient events have reached only their own client': () =>
        typists.length > 0 && typists.every(([id, typist]) => id === typist),
      'everybody has left, once': async (app) =>
        expect(await app.actor('room', 'lobby').call.count()).toEqual({
          inside: 0,
          listed: 0,
          lastSaidAt: expect.any(Date),
        }),
    },
  };
}

it('keeps calls in order, and ends each connection once, while a node crashes', async () => {
  const faults = [
    { fault: 'slow-calls', actorKind: 'room', atMs: 0, forMs: 3_000 },
    { fault: 'crash-node', atMs: 900, forMs: 1_000 },
  ];
  const report = await sweep(setUp, { faults, clients: 4 });
  expect(report.failures).toEqual([]);
});

it('does so under the default faults on three nodes', FULL, async () => {
  const report = await sweep(setUp, {
    faults: undefined,
    clients: 30,
    nodes: 3,
    for: '20s',
    last: 6,
  });
  expect(report.failures).toEqual([]);
});

it('passes a Date and a Set between a client, a workflow and two actors', async () => {
  const day = new Date(86_400_000);
  const load = async (app) =>
    expect(await (await app.start('keep', day)).result()).toEqual({
      days: new Set([day]),
      woken: day,
    });
  expect((await sweep(() => ({ load }))).failures).toEqual([]);
});

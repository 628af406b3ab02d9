/** `ctx.waitForEvent` and `ctx.runs.publish` on the real engine, in virtual time. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { testWorkflow } from '../../../entry/testing.ts';

const FILE = join(import.meta.dirname, '../../fixtures/workflows/events.ts');
const run = (scenario, { input, ...test }) =>
  testWorkflow(FILE, { ...test, input: { scenario, input } });
const idempotent = (fake) => ({ effects: 'idempotent', run: fake });
const nothing = idempotent(() => null);
/** Returns the value of the execution without a crash, once all others have returned the same. */
function agreed({ value, error, crashes }) {
  expect(error).toBeUndefined();
  expect(crashes.map((each) => each.error ?? each.value)).toEqual(crashes.map(() => value));
  return value;
}

describe('a wait for an event', () => {
  const reply = { ticket: { id: 7 }, at: new Date(5) };
  const send = idempotent(async (_, { publish }) => {
    await publish('reply', { ticket: { id: '7' } }, { id: 'other type' });
    await publish('reply', { ticket: { id: 8 } }, { id: 'other ticket' });
    await publish('reply', reply, { id: 'own' });
  });

  it.for(['waitsFirst', 'callsFirst'])(
    'gets a reply that arrives before the call has returned, also through a crash: %s',
    async (name) => {
      const ended = await run(name, { calls: { send, log: nothing }, crash: 'everywhere' });
      expect(agreed(ended)).toEqual(reply);
    },
  );

  it('that was started first keeps its event through a call of any length', async () => {
    const slow = async (input, ctx) => {
      await send.run(input, ctx);
      await ctx.sleep('9m');
    };
    expect((await run('waitsFirst', { calls: { send: slow } })).value).toEqual(reply);
  });

  it('wakes a run after days, and tells an event without a payload from a timeout', async () => {
    const input = ['reply', { timeout: '3d' }];
    const during = async ({ sleep, publish }) => {
      await sleep('2d');
      await publish('reply');
    };
    expect(await run('waits', { input, during })).toMatchObject({ value: null, error: undefined });
    const { value, elapsedMs } = await run('waits', { input });
    expect([value, Math.round(elapsedMs / 86_400_000)]).toEqual(['timed out', 3]);
  });

  it.for(['collects', 'continues'])(
    'in a loop gets each event of a burst once and in order: %s',
    async (name) => {
      const work = idempotent(async (tick, { publish }) => {
        if (tick === 1)
          for (const next of [2, 3, 2]) await publish('tick', next, { id: `${next}` });
      });
      const during = ({ publish }) => publish('tick', 1);
      const ended = await run(name, { input: {}, calls: { work }, during, crash: 'everywhere' });
      expect(agreed(ended)).toEqual([1, 2, 3]);
    },
  );

  it('that has lost a race neither takes an event from a later wait nor holds up the end', async () => {
    const work = (round, { publish }) =>
      round < 3 && publish(round === 1 ? 'failed' : 'done', round);
    const during = ({ publish }) => publish('done', 0);
    const ended = await run('races', { input: { rounds: 3 }, calls: { work }, during });
    expect(ended.value).toEqual(['done 0', 'failed 1', 'done 2']);
    expect(ended.elapsedMs).toBeLessThan(1_000);
  });

  it('that has lost a race still gets its event when the code returns to it', async () => {
    const remind = (_, { publish }) => publish('reply', 'late');
    expect((await run('reminds', { calls: { remind } })).value).toEqual(['late', undefined]);
  });

  it('passes over an event that the run has received with another match', async () => {
    const send = async (_, { publish }) => {
      for (const id of [1, 2, 3]) await publish('mail', { id, isUrgent: id === 2 });
    };
    expect((await run('narrows', { calls: { send } })).value).toEqual([2, 1, 3, undefined]);
  });

  it('ends when its signal aborts', async () => {
    const during = async ({ sleep, publish }) => {
      await sleep('1m');
      await publish('reply', 'second');
    };
    expect((await run('aborts', { during })).value).toEqual(['TimeoutError', 'second']);
  });

  it('ends when its run is cancelled, unless it is shielded', async () => {
    const during = async ({ cancel, sleep, publish }) => {
      await cancel();
      await sleep('1h');
      await publish('closed', 'bye');
    };
    expect(await run('cleansUp', { calls: { log: nothing }, during })).toMatchObject({
      error: { code: 'RUN_CANCELLED' },
      calls: [{ name: 'log', input: 'bye' }],
    });
  });

  it('can be one of many in a run', async () => {
    const sync = async (ids, { publish }) => {
      for (const id of ids.toReversed()) await publish('synced', { id });
    };
    const { value } = await run('gathers', { input: { count: 70 }, calls: { sync } });
    expect(value).toEqual(Array.from({ length: 70 }, (_, id) => id));
  });

  it.for([
    [['reply', { match: { ticket: { id: 7 } } }], "such as 'ticket.id'"],
    [['reply', { match: 'data.id' }], 'must be an object'],
    [['reply', { match: { 'ticket..id': 7 } }], 'such as ticket.id'],
    [['reply', { if: 'true' }], 'has no option if'],
    [['no spaces'], 'letters, digits'],
    [['skein/run.faild'], 'skein/run.failed'],
  ])('refuses %j', async ([input, message]) => {
    expect((await run('waits', { input })).error.message).toContain(message);
  });

  it('refuses an undefined value in match, which would match the events of all runs', async () => {
    expect((await run('forgetsId', { input: {} })).error.message).toContain('not undefined');
  });

  it('that never ends is named by the test kit', async () => {
    await expect(run('forgetsId', { input: { id: 7 } })).rejects.toThrow(
      'waiting for the event reply with id = 7',
    );
  });
});

describe('a workflow that publishes', () => {
  it('publishes each event once through a crash, and drops a repeated ID', async () => {
    const input = [['a', new Date(5)], ['a'], ['b', 1, { id: 'own' }], ['b', 2, { id: 'own' }]];
    const ended = await run('publishes', { input, calls: { log: nothing }, crash: 'everywhere' });
    const [first, second] = agreed(ended);
    for (const { published } of [ended, ...ended.crashes])
      expect(published).toEqual([
        { name: 'a', id: first.id, payload: new Date(5) },
        { name: 'a', id: second.id, payload: null },
        { name: 'b', id: 'own', payload: 1 },
      ]);
  });

  it('can catch the refusal of a reserved name, a malformed name and an unknown option', async () => {
    const input = [['skein/run.failed'], ['no spaces'], ['a', 1, { labels: {} }]];
    const { value, published } = await run('publishes', { input, calls: { log: nothing } });
    expect([value, published]).toEqual([input.map(() => 'ARGUMENT_INVALID'), []]);
  });
});

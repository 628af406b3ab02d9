/** State versions of virtual actors, and the identity of reminder firings. */
import { describe, expect, it } from 'vitest';
import { SimulatedLife } from '../../../chaos/environment/index.ts';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { account, answer, errorOf, world } from '../../support/virtual-world.ts';

describe('a state version', () => {
  /** Stores a balance of 5 under the first version. */
  async function stored() {
    const { actors, run, time } = await world();
    answer(await run(actors.get(account, 'k').ask('deposit', 5)));
    const readWith = async (change: object, key = 'k') => {
      await run(actors.unregister('account'));
      const definition = { ...account, ...change };
      valueIn(await run(actors.register(definition)));
      await time.advance(100);
      return run(actors.get(definition, key).ask('read'));
    };
    return { readWith };
  }

  it('runs each migration once, in order, and none for a new key', async () => {
    const { readWith } = await stored();
    let runs = 0;
    const migrations = {
      2: ({ balance }: { balance: number }) => ({ cents: balance * 100, runs: ++runs }),
      3: (state: object) => ({ account: state }),
    };
    const third = { version: 3, migrations };
    for (let again = 0; again < 2; again++)
      expect(answer(await readWith(third))).toEqual({ account: { cents: 500, runs: 1 } });
    expect(answer(await readWith(third, 'new'))).toEqual({ balance: 0, log: [] });
    expect(await readWith({})).toMatchObject({
      error: { code: 'VIRTUAL_MIGRATION_FAILED', details: { from: 3, to: 1 } },
    });
  });

  it.each([
    [
      'throws',
      {
        version: 2,
        migrations: {
          2: (state: { balance: number }) => {
            state.balance = 0;
            throw new Error('no');
          },
        },
      },
    ],
    ['is asynchronous', { version: 2, migrations: { 2: async (state: object) => state } }],
    ['returns nothing', { version: 2, migrations: { 2: () => undefined } }],
    ['is missing', { version: 3, migrations: { 3: (state: object) => state } }],
  ])('keeps the stored state if a migration %s', async (_, change) => {
    const { readWith } = await stored();
    expect(errorOf(await readWith(change))).toBe('not-delivered VIRTUAL_MIGRATION_FAILED');
    expect(answer(await readWith({})).balance).toBe(5);
  });

  it.each([
    { version: 0 },
    { version: 1.5 },
    { migrations: { 2: Object } },
    { migrations: { 1: Object } },
    { version: 4, migrations: { 2: Object, 4: Object } },
  ])('is rejected at registration for %j', async (change) => {
    const { actors, run } = await world();
    const registered = await run(actors.register({ ...account, kind: 'other', ...change }));
    expect(registered).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
  });
});

describe('the firings of a reminder', () => {
  async function biller() {
    const made = await world();
    const fired: { id: string | undefined; sequence: number }[] = [];
    const definition = defineVirtualActor({
      kind: 'biller',
      initial: () => ({}),
      receive: { start: (_state, _: undefined, ctx) => ctx.remind('bill', { afterMs: 0 }) },
      reminders: {
        bill: (_state, { id, sequence }, ctx) => {
          if (fired.push({ id, sequence }) === 1) throw new Error('the first try fails');
          if (sequence < 3) ctx.remind('bill', { afterMs: 0 });
        },
      },
    });
    return { ...made, definition, fired };
  }

  it('have their own IDs when it is set again, and the same in a retry', async () => {
    const { actors, definition, fired, run, time } = await biller();
    valueIn(await run(actors.register(definition)));
    for (let starts = 0; starts < 2; starts++) {
      answer(await run(actors.get(definition, 'k').ask('start')));
      await time.advance(2_000);
    }
    expect(fired.map(({ sequence }) => sequence)).toEqual([1, 1, 2, 3, 1, 2, 3]);
    expect([fired[0]?.id, new Set(fired.map(({ id }) => id)).size]).toEqual([fired[1]?.id, 6]);
  });

  it('keep the ID that an earlier release gave them', async () => {
    const { actors, definition, fired, server, run, time } = await biller();
    const state = server.join('earlier', new SimulatedLife());
    const reminders = [{ name: 'bill', dueAtMs: 0, sequence: 7 }];
    const record = { holder: 'n-1', token: { revision: 0, nonce: 'n' }, version: 1, reminders };
    valueIn(await run(state.put('act.biller.k', record)));
    valueIn(await run(state.put('dir.biller.due.k', { key: 'k', atMs: 0 })));
    valueIn(await run(actors.register(definition)));
    await time.advance(3_000);
    expect(fired.map(({ id }) => id)).toEqual(['bill/7', 'bill/7']);
  });
});

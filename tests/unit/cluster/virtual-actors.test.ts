/** Virtual actors on simulated nodes: state, handover, reminders and addresses. */

import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { SimulatedLife } from '../../../chaos/environment/index.ts';
import {
  defineVirtualActor,
  formatVirtualAddress,
  moveActors,
  parseVirtualAddress,
} from '../../../cluster/index.ts';
import { awaitingCode, failure, SkeinException, sleep, success } from '../../../contracts/index.ts';
import { memoryState } from '../../../store/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { account, answer, errorOf, PATIENT, times, world } from '../../support/virtual-world.ts';

describe('a virtual actor', () => {
  it('is activated on demand and keeps its state across passivation', async () => {
    const { actors, ask, time } = await world();
    const handle = actors.get(account, 'k');
    expect(answer(await ask(handle.ask('deposit', 5)))).toBe(5);
    expect(actors.live().get('account')).toEqual(['k']);
    await time.advance(12_000);
    expect(actors.live().get('account')).toEqual([]);
    expect(answer(await ask(handle.ask('deposit', 2)))).toBe(7);
  });

  it('gets a higher token with each activation', async () => {
    const { actors, ask, time } = await world();
    const handle = actors.get(account, 'k');
    const first = answer(await ask(handle.ask('token')));
    answer(await ask(handle.ask('leave')));
    await time.advance(1_000);
    const second = answer(await ask(handle.ask('token')));
    expect(second).toBeGreaterThan(first);
  });

  it('rolls back its state when a handler throws', async () => {
    const { actors, ask } = await world();
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('deposit', 5)));
    expect(errorOf(await ask(handle.ask('leak')))).toBe('unknown ACTOR_FAILED');
    expect(answer(await ask(handle.ask('read')))).toEqual({ balance: 5, log: [] });
  });

  it('rejects a state that is too large or not JSON, and keeps the previous one', async () => {
    const { actors, ask } = await world();
    const handle = actors.get(account, 'k');
    expect(errorOf(await ask(handle.ask('keep', 'x'.repeat(70_000))))).toBe(
      'unknown VIRTUAL_STATE_INVALID',
    );
    expect(errorOf(await ask(handle.ask('keepDate')))).toBe('unknown VIRTUAL_STATE_INVALID');
    expect(answer(await ask(handle.ask('read')))).toEqual({ balance: 0, log: [] });
  });

  it('holds back writes during a store outage, serves reads until its lease expires, and recovers', async () => {
    const { actors, ask, server, time } = await world();
    const [handle, other] = [actors.get(account, 'k'), actors.get(account, 'other')];
    for (const each of [handle, other]) answer(await ask(each.ask('deposit', 5)));
    server.setDown(true);
    const deposited = handle.ask('deposit', 1, PATIENT);
    expect(answer(await ask(other.ask('read'))).balance).toBe(5);
    expect(errorOf(await ask(deposited))).toBe('unknown LEASE_LOST');
    expect(errorOf(await ask(other.ask('read')))).toBe('not-delivered VIRTUAL_UNREACHABLE');
    server.setDown(false);
    await time.advance(8_000);
    expect(answer(await ask(handle.ask('read'))).balance).toBe(5);
  });

  it('applies a write once, and answers it, although its acknowledgement was lost', async () => {
    const { actors, ask, server, time } = await world();
    const handle = actors.get(account, 'k');
    const token = answer(await ask(handle.ask('token')));
    server.faults.answerLoss = 1;
    const deposited = handle.ask('deposit', 5);
    await time.advance(100);
    server.faults.answerLoss = 0;
    expect(answer(await ask(deposited))).toBe(5);
    expect(answer(await ask(handle.ask('read'))).balance).toBe(5);
    expect(answer(await ask(handle.ask('token')))).toBe(token);
  });

  it('is deactivated, and its write rejected, when another writer has appended to its log', async () => {
    const { actors, ask, server } = await world({ partitions: 1 });
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('deposit', 5)));
    const { partitions } = server.logs;
    const last = partitions.last('actors.account.0');
    const record = JSON.parse(Buffer.from(last?.bytes ?? []).toString());
    const claim = {
      ...record,
      id: 'other.1',
      previous: record.position,
      position: record.position + 1,
      rows: [],
    };
    valueIn(
      partitions.append(
        'actors.account.0',
        Buffer.from(JSON.stringify(claim)),
        last?.sequence ?? 0,
      ),
    );
    expect(errorOf(await ask(handle.ask('deposit', 1)))).toBe('unknown PARTITION_MOVED');
    expect(answer(await ask(handle.ask('deposit', 1)))).toBe(6);
  });

  it('is imported from the record of an earlier release, and never from an unreadable one', async () => {
    const { actors, ask, server, run, lines } = await world();
    const state = server.join('other', new SimulatedLife());
    const token = { revision: 1e9, nonce: 'x' };
    const record = {
      holder: 'x',
      version: 1,
      reminders: [],
      token,
      state: { balance: 7, log: [] },
    };
    valueIn(await run(state.put('act.old.r=c3=a4=2f1', record)));
    valueIn(await run(state.put('act.old.odd', { some: 'thing' })));
    const old = { ...account, kind: 'old' };
    valueIn(await run(actors.register(old)));
    expect(answer(await ask(actors.get(old, 'rä/1').ask('deposit', 1)))).toBe(8);
    expect(answer(await ask(actors.get(old, 'rä/1').ask('token')))).toBeGreaterThan(token.revision);
    expect(valueIn(await run(state.keys('act.')))).toEqual(['act.old.odd']);
    expect(lines.find(({ level }) => level === 'error')?.fields.record).toBe('act.old.odd');
  });

  it('returns to its initial state after erase and leaves nothing stored', async () => {
    const { actors, ask, run, time } = await world();
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('deposit', 5)));
    answer(await ask(handle.ask('every', 1_000)));
    answer(await ask(handle.ask('close')));
    await time.advance(3_000);
    expect(actors.live().get('account')).toEqual([]);
    expect(valueIn(await run(actors.queries.list('account')))).toEqual([]);
    expect(answer(await ask(handle.ask('read')))).toEqual({ balance: 0, log: [] });
  });

  it('cannot be registered until the store can be opened', async () => {
    let isThere = false;
    const { actors, ask, run } = await world({
      opened: (state) =>
        isThere ? success(state) : failure('NATS_FAILED', { reason: 'JetStream is off' }),
    });
    expect(codeIn(await run(actors.register(account)))).toBe('NATS_FAILED');
    expect(() => actors.get(account, 'k')).toThrow();
    isThere = true;
    valueIn(await run(actors.register(account)));
    expect(answer(await ask(actors.get(account, 'k').ask('deposit', 1)))).toBe(1);
  });

  it('is not activated by a new registration while a turn of the previous one runs', async () => {
    const { actors, ask, run, time } = await world({ isStandalone: true });
    const slow = defineVirtualActor({
      kind: 'slow',
      initial: () => ({ count: 0 }),
      receive: {
        add: async (state) => {
          await sleep(time.timers, 500);
          return ++state.count;
        },
      },
    });
    valueIn(await run(actors.register(slow)));
    const first = actors.get(slow, 'k').ask('add');
    void actors.unregister('slow');
    valueIn(await run(actors.register(slow)));
    const second = actors.get(slow, 'k').ask('add');
    expect([answer(await ask(first)), answer(await ask(second))]).toEqual([1, 2]);
  });

  it('fails the turn that tells something other than a handle', async () => {
    const { actors, ask, run } = await world();
    const teller = defineVirtualActor({
      kind: 'teller',
      initial: () => ({}),
      receive: {
        go: (_state, _: undefined, ctx) => ctx.tell({ kind: 'account', key: 'k' } as never, 'read'),
      },
    });
    valueIn(await run(actors.register(teller)));
    expect(errorOf(await ask(actors.get(teller, 'k').ask('go')))).toBe('unknown ARGUMENT_INVALID');
  });

  it('is deactivated when a turn times out', async () => {
    const { actors, ask, time } = await world();
    const handle = actors.get(account, 'k');
    const waiting = handle.ask('wait', undefined, { timeoutMs: 60_000 });
    await time.advance(31_000);
    expect(errorOf(await ask(waiting))).toBe('unknown ACTOR_FAILED');
    expect(answer(await ask(handle.ask('deposit', 1)))).toBe(1);
  });

  it('rejects non-JSON payloads, and unhandled and reserved message types', async () => {
    const { actors, ask } = await world();
    const handle = actors.get(account, 'k');
    const loose = valueIn(actors.at('skein://account/k'));
    expect(errorOf(await ask(handle.ask('keep', () => 1)))).toBe('not-delivered MESSAGE_INVALID');
    expect(errorOf(await ask(loose.ask('nothing', 1)))).toBe('not-delivered MESSAGE_UNHANDLED');
    expect(errorOf(await ask(loose.ask('$due', 1)))).toBe('not-delivered MESSAGE_INVALID');
  });

  it('drains its mailbox and releases its lease on handover', async () => {
    const { actors, ask, node, run, time } = await world();
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('deposit', 1)));
    const waiting = [1, 2, 3].map((amount) => handle.ask('deposit', amount));
    await run(actors.handOverAll());
    const results = await Promise.all(waiting.map((each) => ask(each)));
    expect(results.map(errorOf)).toEqual(['answered', 'answered', 'answered']);
    expect(errorOf(await ask(handle.ask('read')))).toBe('not-delivered VIRTUAL_UNREACHABLE');
    const other = await node('n-2', () => [{ node: 'n-2', labels: {}, weight: 1 }]);
    valueIn(await run(other.actors.register(account)));
    await time.advance(50);
    expect(answer(await ask(other.actors.get(account, 'k').ask('deposit', 0)))).toBe(7);
  });

  it('moves to a newly preferred node after draining its mailbox', async () => {
    const { actors, ask, node, run, time, only } = await world();
    const other = await node('n-2', () => only);
    valueIn(await run(other.actors.register(account)));
    answer(await ask(actors.get(account, 'k').ask('deposit', 1)));
    only[0] = { node: 'n-1', labels: {}, weight: 0 };
    only.push({ node: 'n-2', labels: {}, weight: 1 });
    actors.reconsider();
    expect(actors.live().get('account')).toEqual(['k']);
    const waiting = Array.from({ length: 20 }, () => actors.get(account, 'k').ask('deposit', 1));
    await time.advance(1_500);
    expect(actors.live().get('account')).toEqual([]);
    const results = await Promise.all(waiting.map((each) => ask(each)));
    expect(results.map(errorOf)).toEqual(waiting.map(() => 'answered'));
    expect(answer(await ask(other.actors.get(account, 'k').ask('deposit', 0)))).toBe(21);
    expect(other.actors.live().get('account')).toEqual(['k']);
  });

  it("fails over once the dead node's lease expires, even if callers use short timeouts", async () => {
    const { actors, life, ask, node, run, time, server } = await world();
    const other = await node('n-2', () => [{ node: 'n-2', labels: {}, weight: 1 }], {
      terms: { isStateForgetful: true },
    });
    valueIn(await run(other.actors.register(account)));
    await time.advance(6_000);
    // Taking over takes longer than one ask's timeout.
    server.faults.delayMs = 50;
    answer(await ask(actors.get(account, 'k').ask('deposit', 1)));
    life.die();
    const startMs = time.clock.monotonicMs();
    const handle = other.actors.get(account, 'k');
    const isBack = async () =>
      (await ask(handle.ask('read', undefined, { timeoutMs: 320 }))).kind === 'answered';
    while (!(await isBack()) && time.clock.monotonicMs() - startMs < 20_000)
      await time.advance(200);
    expect(time.clock.monotonicMs() - startMs).toBeLessThan(8_000);
  });

  it('ends an ask that a dead owner has not answered as soon as its lease expires', async () => {
    const { actors, life, ask, node, run, time, only } = await world();
    const caller = await node('n-2', () => only);
    valueIn(await run(caller.actors.register(account, { host: false })));
    const waiting = caller.actors.get(account, 'k').ask('wait', undefined, { timeoutMs: 50_000 });
    await time.advance(500);
    expect(actors.live().get('account')).toEqual(['k']);
    life.hang();
    expect(await ask(waiting)).toMatchObject({
      kind: 'unknown',
      error: { code: 'PEER_LOST', details: { reason: 'its lease has ended' } },
    });
  });

  it('migrates to another store with its reminders, unless it already exists there', async () => {
    const [own, cluster] = [memoryState(), memoryState()];
    const token = { revision: 70, nonce: 'n' };
    const record = { holder: 'n-1', token, version: 1, reminders: [], state: { balance: 5 } };
    await own.put('act.account.k', record);
    await own.put('act.account.known', record);
    await own.put('dir.account.due.k', { key: 'k', atMs: 9 });
    await own.put('dir.account.host.n-1', { atMs: 1 });
    await own.put('own.account.k', { holder: 'n-1' });
    await cluster.put('act.account.known', { ...record, state: { balance: 6 } });
    expect(valueIn(await moveActors(own, cluster))).toEqual({ moved: 1, known: 1 });
    expect(valueIn(await cluster.keys(''))).toEqual([
      'act.account.k',
      'act.account.known',
      'dir.account.due.k',
    ]);
    // The token is reset, because the next owner's token comes from the new store.
    const moved = valueIn(await cluster.get('act.account.k'))?.value;
    expect(moved).toEqual({ ...record, token: { revision: 0, nonce: 'moved' } });
    expect(valueIn(await cluster.get('act.account.known'))?.value).toMatchObject({
      state: { balance: 6 },
    });
  });

  it('fails fast when no node hosts its type', async () => {
    const { actors, ask, run, time } = await world();
    const nobodys = { ...account, kind: 'nobodys' };
    valueIn(await run(actors.register(nobodys, { host: false })));
    const startMs = time.clock.monotonicMs();
    const reading = actors.get(nobodys, 'k').ask('read', undefined, { timeoutMs: 60_000 });
    const answer = await ask(reading);
    expect(errorOf(answer)).toBe('not-delivered VIRTUAL_UNREACHABLE');
    expect(time.clock.monotonicMs() - startMs).toBeLessThan(3_000);
  });

  it('is activated only on nodes with the required labels', async () => {
    const { actors, ask, run, only } = await world();
    const placed = { ...account, kind: 'placed', requiredLabels: { zone: 'a' } };
    valueIn(await run(actors.register(placed)));
    const handle = actors.get(placed, 'k');
    const refused = await ask(handle.ask('read'));
    expect(errorOf(refused)).toBe('not-delivered VIRTUAL_UNREACHABLE');
    expect(() => answer(refused)).toThrow('lacks the label zone=a');
    only[0] = { node: 'n-1', labels: { zone: 'a' }, weight: 1 };
    expect(answer(await ask(handle.ask('read'))).balance).toBe(0);
  });

  it.each(
    ['eu', ['a'], { zone: 5 }, { zone: undefined }, new Map([['zone', 'a']])].map((each) => [each]),
  )('rejects the required labels %o', async (requiredLabels) => {
    const { actors, run } = await world();
    const placed = { ...account, kind: 'placed', requiredLabels };
    expect(codeIn(await run(actors.register(placed as never)))).toBe('ARGUMENT_INVALID');
  });

  it('rejects a duplicate, invalid or unknown type, and an oversized key', async () => {
    const { actors, run } = await world();
    expect(codeIn(await run(actors.register(account)))).toBe('NAME_TAKEN');
    const named = (kind: string) => ({ ...account, kind });
    expect(codeIn(await run(actors.register(named('a.b'))))).toBe('ARGUMENT_INVALID');
    expect(() => actors.get(named('ghost'), 'k')).toThrow('ghost');
    expect(() => actors.get(account, 'x'.repeat(1_025))).toThrow();
    expect(codeIn(actors.at('skein://ghost/k'))).toBe('VIRTUAL_KIND_UNKNOWN');
    expect(codeIn(actors.at('skein://n-1/main/root/kv'))).toBe('ADDRESS_INVALID');
    expect(actors.singleton(account).address).toBe('skein://account/singleton');
  });
});

describe('a reminder', () => {
  it('fires once, or periodically with a sequence number until it is cancelled', async () => {
    const { actors, ask, time } = await world();
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('remind', { name: 'once', afterMs: 300 })));
    answer(await ask(handle.ask('every', 1_000)));
    await time.advance(3_300);
    const { log } = answer(await ask(handle.ask('read')));
    expect(log).toEqual(['{"for":"once"}', 'tick 1', 'tick 2', 'tick 3']);
    answer(await ask(handle.ask('stop')));
    await time.advance(3_000);
    expect(answer(await ask(handle.ask('read'))).log).toHaveLength(4);
  });

  it('reactivates a passivated actor, on another node if its own has died', async () => {
    const { actors, ask, time, life, node, run } = await world();
    answer(await ask(actors.get(account, 'k').ask('remind', { name: 'once', afterMs: 30_000 })));
    await time.advance(15_000);
    expect(actors.live().get('account')).toEqual([]);
    life.die();
    const other = await node('n-2', () => [{ node: 'n-2', labels: {}, weight: 1 }]);
    valueIn(await run(other.actors.register(account)));
    await time.advance(16_500);
    const { log } = answer(await ask(other.actors.get(account, 'k').ask('read')));
    expect(log).toEqual(['{"for":"once"}']);
    expect(valueIn(await run(other.actors.queries.inspect('account', 'k'))).reminders).toEqual([]);
  });

  it('is retried with backoff after a failure, and its state changes are rolled back', async () => {
    const { actors, ask, time, lines } = await world();
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('remind', { name: 'fails', afterMs: 10 })));
    answer(await ask(handle.ask('remind', { name: 'once', afterMs: 20 })));
    await time.advance(8_000);
    expect(answer(await ask(handle.ask('read'))).log).toEqual(['{"for":"once"}']);
    const retries = lines.filter(({ message }) => message === 'turn failed');
    expect(retries.map(({ fields }) => fields.delayMs)).toEqual([1_000, 2_000, 4_000, 8_000]);
  });

  it.each([
    [
      'a suspension without a warning',
      failure('TENANT_SUSPENDED', { tenant: 'acme', isDeleting: false }),
      false,
    ],
    [
      'missing code with a warning',
      awaitingCode(failure('VIRTUAL_STATE_INVALID', { actor: 'held', reason: '' }).error),
      true,
    ],
  ])(
    'waits out %s, like a durable message, and continues soon after it',
    async (_, cause, warns) => {
      const { actors, ask, time, lines, run } = await world();
      let refusal = cause;
      const handled = [];
      const handle = (what) => {
        if (refusal) throw new SkeinException(refusal.error);
        handled.push(what);
      };
      const held = defineVirtualActor({
        kind: 'held',
        initial: () => ({}),
        receive: {
          start: (_, __, ctx) => {
            ctx.remind('later', { afterMs: 10 });
            ctx.send({ kind: 'held', key: 'other' }, 'message');
          },
          message: () => handle('message'),
        },
        reminders: { later: () => handle('reminder') },
      });
      valueIn(await run(actors.register(held)));
      answer(await ask(actors.get(held, 'k').ask('start')));
      await time.advance(530_000);
      refusal = undefined;
      await time.advance(65_000);
      expect(handled.sort()).toEqual(['message', 'reminder']);
      expect(lines.some(({ level }) => level === 'warn')).toBe(warns);
    },
  );

  it('is rejected for an invalid name or time', async () => {
    const { actors, ask } = await world();
    const handle = actors.get(account, 'k');
    const set = (name: string, afterMs: number) => ask(handle.ask('remind', { name, afterMs }));
    expect(errorOf(await set('a b', 1))).toBe('unknown ARGUMENT_INVALID');
    expect(errorOf(await set('a', -1))).toBe('unknown ARGUMENT_INVALID');
    expect(errorOf(await set('a', '1000' as never))).toBe('unknown ARGUMENT_INVALID');
  });

  it('does not wait for the thousands that are due for another actor', async () => {
    const { actors, ask, run, time } = await world({ isStandalone: true });
    const fired = new Map<string, number>();
    const alarm = defineVirtualActor({
      kind: 'alarm',
      initial: () => ({}),
      receive: {
        set: (_state, count: number, ctx) =>
          void times(count, (at) => ctx.remind(`r${at}`, { afterMs: 100 })),
      },
      otherReminder: async (_state, _fired, { key }) => {
        await sleep(time.timers, 1);
        fired.set(key, (fired.get(key) ?? 0) + 1);
      },
    });
    valueIn(await run(actors.register(alarm)));
    answer(await ask(actors.get(alarm, 'busy').ask('set', 1_200)));
    answer(await ask(actors.get(alarm, 'quiet').ask('set', 1)));
    const inspect = async (key: string) => valueIn(await actors.queries.inspect('alarm', key));
    expect(await inspect('busy')).toMatchObject({
      reminders: { length: 1_000 },
      isTruncated: true,
    });
    expect(await inspect('quiet')).not.toHaveProperty('isTruncated');
    await time.advance(300);
    expect([fired.get('quiet'), (fired.get('busy') ?? 0) < 1_000]).toEqual([1, true]);
    await time.advance(60_000);
    expect(fired.get('busy')).toBe(1_200);
  });

  it('fires soon after a wall clock that was behind has been corrected', async () => {
    const { actors, ask, time, system } = await world();
    const handle = actors.get(account, 'k');
    answer(await ask(handle.ask('remind', { name: 'once', afterMs: 1_000 })));
    const behind = vi
      .spyOn(system.clock, 'wallMs')
      .mockReturnValue(system.clock.wallMs() - 3_600_000);
    await time.advance(3_000);
    expect(answer(await ask(handle.ask('read'))).log).toEqual([]);
    behind.mockRestore();
    await time.advance(1_500);
    expect(answer(await ask(handle.ask('read'))).log).toHaveLength(1);
  });

  it('has no cap, for one actor or for those that are due together', async () => {
    const { actors, run, time } = await world();
    const dueAtMs = time.clock.monotonicMs() + 20_000;
    const set = (key: string, name: string) =>
      actors.get(account, key).ask('remind', { name, afterMs: 20_000 }, PATIENT);
    const asks = [
      ...times(100, (at) => set('one', `r${at}`)),
      ...times(500, (at) => set(`k${at}`, 'once')),
    ];
    (await run(Promise.all(asks))).map(answer);
    const turns = () => actors.statistics()[0]?.turns;
    await time.advance(dueAtMs - 1 - time.clock.monotonicMs());
    expect([turns(), actors.live().get('account')?.length]).toEqual([600, 0]);
    await time.advance(4_000);
    expect(turns()).toBe(1_200);
  });
});

describe('the address of a virtual actor', () => {
  it('round-trips the kind and any key', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme', minLength: 1, maxLength: 12 }), (key) => {
        const address = formatVirtualAddress({ kind: 'k', key });
        expect(parseVirtualAddress(address)).toEqual(success({ kind: 'k', key }));
      }),
    );
  });
});

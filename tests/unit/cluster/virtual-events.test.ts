/** The events of virtual actors, and the queries that read actors through any node. */
import { describe, expect, it } from 'vitest';
import { defineVirtualActor, type VirtualActors } from '../../../cluster/index.ts';
import { LIMITS, valueIn } from '../../../contracts/index.ts';
import { codeIn } from '../../conformance/journal-suite.ts';
import { account, answer, PATIENT, times, world } from '../../support/virtual-world.ts';

const speaker = defineVirtualActor({
  kind: 'speaker',
  initial: () => ({}),
  passivateAfterIdleMs: 1_000,
  receive: {
    say: (_state, words: unknown[], ctx) => words.map((word) => ctx.publish?.('said', word)).at(-1),
    stutter: (_state, _: undefined, ctx) => {
      ctx.publish?.('said', 'never');
      throw new Error('it fails');
    },
    erase: (_state, _: undefined, ctx) => ctx.erase(),
  },
});

async function speakers(options = {}) {
  const made = await world(options);
  valueIn(await made.run(made.actors.register(speaker)));
  const say = async (words: unknown[], { actors }: { actors: VirtualActors } = made) =>
    answer(await made.run(actors.get(speaker, 'k').ask('say', words, PATIENT)));
  const page = (after?: number) => made.run(made.actors.queries.events('speaker', 'k', after));
  return { ...made, say, page };
}

function listen({ queries }: VirtualActors, after = 0) {
  const heard: unknown[] = [];
  const stop = new AbortController();
  const hear = async () => {
    for await (const { sequence, payload } of queries.subscribe('speaker', 'k', {
      after,
      signal: stop.signal,
    }))
      heard.push([sequence, payload]);
  };
  return { heard, stop, ended: hear() };
}

describe('events', () => {
  it('reach a subscriber on another node once and in order, through passivation, erasure and failover', async () => {
    const made = await speakers();
    const { say, join, kill, node, only, time, run, actors } = made;
    const outsider = await node('n-9', () => only);
    const { heard, stop, ended } = listen(outsider.actors);
    expect(await say(['a', 'b'])).toBe(2);
    await run(actors.get(speaker, 'k').ask('stutter'));
    await run(actors.get(speaker, 'k').ask('erase'));
    await time.advance(25_000);
    expect([await say(['c']), actors.live().get('speaker')]).toEqual([3, ['k']]);
    const second = await join('n-2', [speaker]);
    kill(made);
    expect(await say(['d'], second)).toBe(4);
    await time.advance(600);
    expect(heard).toEqual(['a', 'b', 'c', 'd'].map((word, at) => [at + 1, word]));
    stop.abort();
    await ended;
  });

  it('are not seen before their turn is durable', async () => {
    const { actors, server, time, say } = await speakers();
    await say(['a']);
    const { heard } = listen(actors, 1);
    const resume = server.stall('n-1');
    void actors.get(speaker, 'k').ask('say', ['b']);
    await time.advance(1_000);
    expect(heard).toEqual([]);
    resume();
    await time.advance(100);
    expect(heard).toEqual([[2, 'b']]);
  });

  it('beyond the window are reported as expired, never skipped', async () => {
    const { say, page, actors } = await speakers({ isStandalone: true });
    await say(times(LIMITS.actorEvents, (at) => at));
    expect(valueIn(await page(0)).events[0]).toMatchObject({
      sequence: 1,
      type: 'said',
      payload: 0,
    });
    await say(['x']);
    expect([codeIn(await page(0)), codeIn(await page(20_000))]).toEqual([
      'EVENTS_EXPIRED',
      'EVENTS_EXPIRED',
    ]);
    expect(valueIn(await page(1)).events[0]?.sequence).toBe(2);
    expect(valueIn(await page())).toEqual({ events: [], last: 10_001 });
    await expect(listen(actors).ended).rejects.toThrow('has no stored event');
  });

  it('expire after a day without activating their actor, and their sequence continues', async () => {
    const { say, page, time, actors } = await speakers({ isStandalone: true });
    await say(['a']);
    await time.advance(LIMITS.actorEventsMs + 700_000);
    expect(codeIn(await page(0))).toBe('EVENTS_EXPIRED');
    expect(actors.statistics().find(({ kind }) => kind === 'speaker')?.activations).toBe(1);
    expect(await say(['b'])).toBe(2);
  });
});

it('lists, pages and inspects the actors of all nodes without activating them', async () => {
  const { actors, join, run, time } = await world({ partitions: 8 });
  const second = await join('n-2', [account]);
  const keys = times(30, (at) => `${at % 2 ? 'a' : 'b'}/${at}`);
  await run(Promise.all(keys.map((key) => actors.get(account, key).ask('every', 900_000))));
  await time.advance(15_000);
  const { queries } = second.actors;
  const first = valueIn(await run(queries.list('account', { prefix: 'a/', limit: 10 })));
  const rest = valueIn(
    await run(queries.list('account', { prefix: 'a/', after: first.at(-1)?.key })),
  );
  const listed = [...first, ...rest];
  expect(listed.map(({ key }) => key)).toEqual(keys.filter((key) => key.startsWith('a')).sort());
  expect(new Set(listed.map(({ node, isActive }) => `${node} ${isActive}`))).toEqual(
    new Set(['n-1 false', 'n-2 false']),
  );
  expect(valueIn(await run(queries.inspect('account', 'a/1')))).toMatchObject({
    state: { balance: 0 },
    reminders: [{ name: 'tick', everyMs: 900_000 }],
    isActive: false,
  });
  expect(valueIn(await run(queries.kinds()))).toEqual([{ kind: 'account', hosts: ['n-1', 'n-2'] }]);
  expect(codeIn(await run(queries.list('account', { limit: 0 })))).toBe('ARGUMENT_INVALID');
  expect(codeIn(await run(queries.list('constructor')))).toBe('VIRTUAL_UNREACHABLE');
});

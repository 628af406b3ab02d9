/** Deadlocks between actors on simulated nodes. An actor's kind is the name of its node. */
import { expect, it } from 'vitest';
import { ActorWaits } from '../../../actors/index.ts';
import { defineVirtualActor, type VirtualActors } from '../../../cluster/index.ts';
import { type Json, type Result, sleep, success } from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { world } from '../../support/virtual-world.ts';

/** What a turn does: it sleeps, and then asks the actor `to`, such as `one/a`, to do `next`. */
interface Step {
  readonly sleepMs?: number;
  readonly to?: string;
  readonly next?: Step;
  readonly isAwaited?: boolean;
  readonly from?: string;
}

const along = ([to, ...rest]: readonly string[]): Step => (to ? { to, next: along(rest) } : {});

async function twoNodes() {
  const { actors, system, node, only, run, time } = await world();
  const nodes = { one: { actors, system }, two: await node('n-2', () => only) };
  only.push({ node: 'n-2', labels: {}, weight: 1 });
  const members = () => Object.values(nodes).map((each) => each.system);
  const turns: string[] = [];
  const send = async (via: VirtualActors, to: string, step: Step): Promise<Result<Json>> => {
    const answer = await valueIn(via.at(`skein://${to}`)).ask('go', step, { timeoutMs: 10_000 });
    return answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
  };
  const register = async (name: string, own: { actors: VirtualActors; system: ActorSystem }) => {
    const mailboxOf = (address: string) => own.actors.mailboxOf(address);
    const waits = new ActorWaits({ system: own.system, members, mailboxOf });
    const go = async (_state: object, step: Step, { address: from }: { address: string }) => {
      const { sleepMs = 0, to, next, isAwaited = true } = step;
      turns.push(from.slice('skein://'.length));
      await sleep(time.timers, sleepMs);
      if (!to) return success('arrived');
      const asked = waits.during(from, `skein://${to}`, send(own.actors, to, { ...next, from }));
      return isAwaited ? asked : success('sent');
    };
    for (const kind of Object.keys(nodes)) {
      const definition = defineVirtualActor({ kind, initial: () => ({}), receive: { go } });
      valueIn(await run(own.actors.register(definition, { host: kind === name })));
    }
  };
  for (const [name, own] of Object.entries(nodes)) await register(name, own);
  await time.advance(10_000);
  return { run, time, turns, ask: (to: string, step: Step) => send(actors, to, step) };
}

it.each([
  [['one/a']],
  [['two/a']],
  [['one/a', 'one/b']],
  [['one/a', 'two/b']],
  [['two/a', 'one/b', 'two/c', 'one/d', 'one/e']],
])('the cycle %j ends with DEADLOCK, and its last ask is never processed', async (cycle) => {
  const { ask, run, time, turns } = await twoNodes();
  const [first = '', ...others] = cycle;
  const startMs = time.clock.monotonicMs();
  expect(codeIn(await run(ask(first, along([...others, first]))))).toBe('DEADLOCK');
  expect(time.clock.monotonicMs() - startMs).toBeLessThan(2_500);
  await time.advance(20_000);
  expect(turns).toEqual(cycle);
});

it('two calls that wait for each other do not time out, and a third is not affected', async () => {
  const { ask, run } = await twoNodes();
  const calls = [
    ask('one/a', { sleepMs: 200, to: 'two/b' }),
    ask('two/b', { sleepMs: 400, to: 'one/a' }),
    ask('one/c', { sleepMs: 200, to: 'one/a' }),
  ];
  const ends = (await run(Promise.all(calls))).map((end) => (end.ok ? end.value : end.error.code));
  expect([ends.slice(0, 2).sort(), ends[2]]).toEqual([['DEADLOCK', 'arrived'], 'arrived']);
});

it('a slow chain of asks is no deadlock', async () => {
  const { ask, run } = await twoNodes();
  const chain = { to: 'two/b', next: { to: 'one/c', next: { sleepMs: 5_000 } } };
  expect(await run(ask('one/a', chain))).toEqual(success('arrived'));
});

it('an ask that has outlived its turn closes no cycle', async () => {
  const { ask, run, time, turns } = await twoNodes();
  const calls = [
    ask('one/a', { to: 'two/b', next: { sleepMs: 200, to: 'one/a' }, isAwaited: false }),
    ask('one/a', { sleepMs: 5_000 }),
  ];
  await run(Promise.all(calls));
  await time.advance(1_000);
  expect(turns.toSorted()).toEqual(['one/a', 'one/a', 'one/a', 'two/b']);
});

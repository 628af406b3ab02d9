import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { ActorSystem, defineActor } from '../../../kernel/index.ts';

const adder = defineActor({
  kind: 'adder',
  initial: () => ({ sum: 0 }),
  receive: {
    add: (state, amount: number) => (state.sum += amount),
    hang: () => new Promise<void>(() => undefined),
  },
});

it('a system without options runs actors under a node ID of its own', async () => {
  const [one, other] = [new ActorSystem(), new ActorSystem()];
  expect(one.node).toMatch(/^n-[a-z2-7]{16}$/);
  expect(one.node).not.toBe(other.node);
  expect(await one.ask(one.spawn(adder, undefined), 'add', 2)).toEqual({
    kind: 'answered',
    value: 2,
  });
  for (const system of [one, other])
    expect(await system.shutdown()).toEqual({ reason: { kind: 'shutdown' } });
});

it('the defaults use the given ports, and a shutdown waits one second for a stuck actor', async () => {
  const time = simulatedTime();
  const { clock, timers } = time;
  const start = () => new ActorSystem({ ports: { clock, timers, random: seededRandom('same') } });
  const system = start();
  expect(start().node).toBe(system.node);
  system.tell(system.spawn(adder, undefined), 'hang');
  await time.settle();
  void system.shutdown();
  await time.advance(999);
  expect(system.actorCount).toBeGreaterThan(0);
  await time.advance(1);
  expect(system.actorCount).toBe(0);
});

/** Actor names on three nodes, over a simulated network and shared state. */
import { describe, expect, expectTypeOf, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedIdentity,
  simulatedState,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { NameRegistry } from '../../../cluster/index.ts';
import { type NodeId, success } from '../../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  ActorSystem,
  defineActor,
  joinBus,
  type RefOf,
} from '../../../kernel/index.ts';
import { type ChildSpec, PRIVATE_PATHS, supervisor, treeOf } from '../../../supervisor/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { lossyBus } from '../../support/lossy-bus.ts';
import { recordingLog } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

const counter = defineActor({
  kind: 'counter',
  initial: () => ({ count: 0 }),
  receive: {
    add: (state, amount: number) => (state.count += amount),
    fail: () => {
      throw new Error('as told');
    },
    stop: (_state, _none: undefined, ctx: ActorContext) => ctx.stop(),
  },
});
type Counter = RefOf<typeof counter>;

function cluster() {
  const time = simulatedTime();
  const random = seededRandom('names');
  const wire = lossyBus(time, random.fork('bus'));
  const state = simulatedState(time, random.fork('state'));
  /** Every node has the same view of the membership. */
  const statuses = new Map<string, 'dead' | 'unknown'>();
  const run = <T>(promise: Promise<T>): Promise<T> => runOn(time, promise);
  const start = (node: string, epoch = 0) => {
    const ports = { clock: time.clock, timers: time.timers, random: random.fork(node + epoch) };
    const system = new ActorSystem({ node: node as NodeId, epoch, ports, log: recordingLog().log });
    const bus = wire.join();
    const identity = simulatedIdentity(system.node);
    joinBus(system, { cluster: 'test', bus, identity, privatePaths: PRIVATE_PATHS });
    const shared = state.join(node, new SimulatedLife());
    const names = new NameRegistry({
      system,
      openState: async () => success(shared),
      statusOf: (other) => statuses.get(other) ?? 'member',
    });
    const spawn = (): Counter => system.spawn(counter, undefined);
    const lookup = () => run(names.lookup<typeof counter>('visits'));
    return {
      system,
      bus,
      shared,
      names,
      spawn,
      lookup,
      register: (ref: ActorRef = spawn()) => run(names.register('visits', ref)),
      add: async (amount: number) => run(system.ask(valueIn(await lookup()), 'add', amount)),
    };
  };
  const [a, b, c] = [start('n-a'), start('n-b'), start('n-c')];
  return { time, state, statuses, run, start, a, b, c };
}

describe('a name', () => {
  it('gives every node a typed ref to its actor', async () => {
    const { a, b } = cluster();
    expect(await b.lookup()).toMatchObject({
      error: { code: 'NAME_NOT_FOUND', details: { name: 'visits' } },
    });
    valueIn(await a.register());
    expect(await b.add(2)).toEqual({ kind: 'answered', value: 2 });
    expect(await a.add(3)).toEqual({ kind: 'answered', value: 5 });
    expectTypeOf(valueIn(await b.lookup())).toEqualTypeOf<Counter>();
  });

  it('goes to exactly one of the actors that register at once', async () => {
    const { a, b, c, run } = cluster();
    const claims = [a, a, b, c].map((node) => ({ node, ref: node.spawn() }));
    const results = await run(
      Promise.all(claims.map(({ node, ref }) => node.names.register('visits', ref))),
    );
    const [winner, ...others] = claims.filter((_, at) => results[at]?.ok);
    expect(others).toEqual([]);
    const error = { code: 'NAME_TAKEN', details: { name: 'visits', actor: winner?.ref.address } };
    expect(results.filter(({ ok }) => !ok)).toMatchObject([{ error }, { error }, { error }]);
    for (const node of [a, b, c])
      expect(valueIn(await node.lookup()).address).toBe(winner?.ref.address);
    expect(await winner?.node.register(winner.ref)).toEqual(success(undefined));
  });

  it('is released, with its entry, when its actor stops, even after the names actor restarted', async () => {
    const { a, b, run, time } = cluster();
    const ref = a.spawn();
    valueIn(await a.register(ref));
    expect(treeOf(a.system).kill('names')).toBe(true);
    await run(a.system.ask(ref, 'stop', undefined));
    await time.advance(50);
    expect(valueIn(await run(b.shared.keys('')))).toEqual([]);
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
    expect(codeIn(await a.register(ref))).toBe('ACTOR_NOT_FOUND');
    valueIn(await b.register());
  });

  it('is unregistered only by its node, and released when that node closes', async () => {
    const { a, b, run } = cluster();
    valueIn(await a.register());
    expect(await run(b.names.unregister('visits'))).toEqual(success(false));
    expect(await run(a.names.unregister('visits'))).toEqual(success(true));
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
    valueIn(await a.register());
    await run(a.names.close());
    expect(valueIn(await run(b.shared.keys('')))).toEqual([]);
    expect(codeIn(await a.lookup())).toBe('SYSTEM_STOPPING');
  });

  it('must be well formed, and its actor must be on the registering node', async () => {
    const { a, b, run } = cluster();
    for (const name of ['', 'a/b', 'a=b', 'x'.repeat(65), 7 as never]) {
      expect(codeIn(await run(a.names.register(name, a.spawn())))).toBe('ARGUMENT_INVALID');
      expect(codeIn(await run(a.names.lookup(name)))).toBe('ARGUMENT_INVALID');
    }
    for (const ref of [b.spawn(), null as never, 'root/x' as never])
      expect(codeIn(await a.register(ref))).toBe('ARGUMENT_INVALID');
    valueIn(await run(a.names.register('dots..everywhere.', a.spawn())));
    valueIn(await run(b.names.lookup('dots..everywhere.')));
  });
});

describe('the name of a supervised actor', () => {
  async function supervised(restart: ChildSpec['restart'] = 'permanent') {
    const world = cluster();
    const { system } = world.a;
    const child = { name: 'child', actor: { definition: counter }, restart };
    const inner = { name: 'inner', actor: { definition: supervisor, args: { children: [child] } } };
    const intensity = { maxRestarts: 1, windowMs: 60_000 };
    const strategy = { scope: 'one-for-one', intensity } as const;
    const middle = { definition: supervisor, args: { strategy, children: [inner] } };
    const top = system.spawn(supervisor, { children: [{ name: 'middle', actor: middle }] });
    const at = (path: string) => valueIn(system.refAt(`${top.address}/${path}`));
    const ref = at('middle/inner/child');
    valueIn(await world.a.register(ref));
    expect(await world.b.add(5)).toMatchObject({ value: 5 });
    return { ...world, at, ref };
  }

  it.each(['fail', 'stop'])('follows the restart after "%s"', async (type) => {
    const { a, b, ref, run, time } = await supervised();
    for (const pauseMs of [0, 1_000]) {
      await run(a.system.ask(ref, type, undefined));
      await time.advance(pauseMs);
      expect(codeIn(await b.register())).toBe('NAME_TAKEN');
      expect(await b.add(1)).toMatchObject({ value: 1 });
    }
  });

  it('follows the restart of a supervisor further up', async () => {
    const { a, b, at, time } = await supervised();
    const before = valueIn(await b.lookup());
    a.system.signal(at('middle'), { kind: 'restart', reason: { kind: 'normal' } });
    await time.advance(1_000);
    expect(valueIn(await b.lookup()).incarnation).not.toBe(before.incarnation);
    expect(await b.add(1)).toMatchObject({ value: 1 });
  });

  it('is released when the supervisor does not restart the actor', async () => {
    const { a, b, ref, run, time } = await supervised('transient');
    await run(a.system.ask(ref, 'stop', undefined));
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
    await time.advance(1_000);
    expect(valueIn(await run(b.shared.keys('')))).toEqual([]);
  });

  it('does not pass to another actor at the same address', async () => {
    const { a, b, at, run } = await supervised();
    const parent = at('middle/inner');
    await run(a.system.ask(parent, 'stopChild', 'child'));
    const spec = { name: 'child', actor: { definition: counter } };
    expect((await run(a.system.ask(parent, 'startChild', spec))).kind).toBe('answered');
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
  });
});

describe('when the node that holds a name', () => {
  it('is silent, the name stays taken until the node is declared dead', async () => {
    const { a, b, statuses } = cluster();
    valueIn(await a.register());
    a.bus.cut();
    expect(codeIn(await b.lookup())).toBe('NODE_AWAY');
    expect(codeIn(await b.register())).toBe('NODE_AWAY');
    statuses.set('n-a', 'dead');
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
    valueIn(await b.register());
  });

  it('is no known member, it keeps the name only if it answers', async () => {
    const { a, b, statuses } = cluster();
    valueIn(await a.register());
    statuses.set('n-a', 'unknown');
    expect(codeIn(await b.register())).toBe('NAME_TAKEN');
    a.bus.cut();
    valueIn(await b.register());
  });

  it('has restarted, the name is free', async () => {
    const { a, b, start } = cluster();
    valueIn(await a.register());
    valueIn(await b.lookup());
    a.bus.cut();
    start('n-a', 1);
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
    valueIn(await b.register());
  });

  it('returns from a partition, it has the name unless another actor took it', async () => {
    const { a, b, c, statuses, state, run, time } = cluster();
    const old = a.spawn();
    valueIn(await a.register(old));
    statuses.set('n-a', 'dead');
    expect(codeIn(await b.lookup())).toBe('NAME_NOT_FOUND');
    statuses.clear();
    expect(valueIn(await b.lookup()).node).toBe('n-a');

    const heal = state.cut('n-a');
    statuses.set('n-a', 'dead');
    valueIn(await b.register());
    expect(codeIn(await a.lookup())).toBe('STATE_UNAVAILABLE');
    expect(codeIn(await a.register())).toBe('STATE_UNAVAILABLE');
    heal();
    statuses.clear();
    expect(await run(a.system.ask(old, 'add', 1))).toMatchObject({ value: 1 });
    // The end of the displaced actor must not release the name of its successor.
    a.system.tell(old, 'stop');
    await time.advance(1_000);
    for (const node of [a, b, c]) expect(valueIn(await node.lookup()).node).toBe('n-b');
  });
});

it('other nodes get no ref to an unregistered actor, and no access to a private one', async () => {
  const { a, b, run } = cluster();
  a.system.spawn(counter, undefined, { name: 'visits' });
  const peer = valueIn(b.system.refAt('skein://n-a/main/root/names'));
  for (const request of [{ name: 'visits', id: '' }, { name: 'visits' }, 'root/visits', null])
    expect(await run(b.system.ask(peer, 'resolve', request))).toEqual({
      kind: 'answered',
      value: null,
    });
  valueIn(await a.register(treeOf(a.system).start('services', 'kv', counter, undefined)));
  expect(await b.add(1)).toMatchObject({ error: { code: 'ACTOR_PRIVATE' } });
});

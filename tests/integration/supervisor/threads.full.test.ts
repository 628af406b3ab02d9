import { afterEach, describe, expect, it } from 'vitest';
import type { ThreadName } from '../../../contracts/index.ts';
import type { ActorRef, RefOf } from '../../../kernel/index.ts';
import { type ChildSpec, type Strategy, supervisor } from '../../../supervisor/index.ts';
import { type echo, FIXTURE_ACTORS, type mourner } from '../../fixtures/actors.ts';
import { startThreadHarness, type ThreadHarness } from '../../support/real-threads.ts';
import { until } from '../../support/until.ts';

let world: ThreadHarness;
afterEach(() => world?.close());

const onThread = (name: string, exportName: string, thread: string): ChildSpec => ({
  name,
  actor: { module: { url: FIXTURE_ACTORS, exportName }, thread: thread as ThreadName },
});

async function spawnAll(children: readonly ChildSpec[]): Promise<readonly ActorRef[]> {
  const { system } = world;
  const parent = system.spawn(supervisor, {
    strategy: { scope: 'one-for-one', intensity: { maxRestarts: 10, windowMs: 60_000 } },
  });
  const refs: ActorRef[] = [];
  for (const child of children) {
    const started = await system.ask(parent, 'startChild', child);
    if (started.kind !== 'answered') throw new Error(started.error.message);
    refs.push(started.value);
  }
  return refs;
}

async function spawnEcho(thread = 't1'): Promise<RefOf<typeof echo>> {
  const [ref] = await spawnAll([onThread('echo', 'echo', thread)]);
  return ref as RefOf<typeof echo>;
}

describe('an actor on another thread', () => {
  it('replies from its own thread and accepts refs as payloads', async () => {
    world = await startThreadHarness(['t1', 't2']);
    const { system } = world;
    const ref = await spawnEcho('t2');
    expect(await system.ask(ref, 'say', 'hello')).toEqual({ kind: 'answered', value: 'hello' });
    expect(await system.ask(ref, 'where', undefined)).toEqual({ kind: 'answered', value: 't2' });
    const back = await system.ask(ref, 'echoRef', ref);
    expect(back).toMatchObject({ kind: 'answered' });
    if (back.kind === 'answered') expect(back.value.address).toBe(ref.address);
  });

  it('rejects a message that cannot be serialised with MESSAGE_INVALID', async () => {
    world = await startThreadHarness(['t1']);
    const ref = await spawnEcho();
    for (const value of [() => 1, Symbol('s'), Promise.resolve(1)]) {
      const result = await world.system.ask(ref, 'say', value as never);
      expect(result).toMatchObject({ kind: 'not-delivered', error: { code: 'MESSAGE_INVALID' } });
    }
    expect(await world.system.ask(ref, 'say', 'still here')).toMatchObject({ kind: 'answered' });
  });

  it('keeps the order of each sender’s messages', async () => {
    world = await startThreadHarness(['t1']);
    const [ref] = await spawnAll([onThread('keeper', 'orderKeeper', 't1')]);
    const { system } = world;
    const total = 20_000;
    for (let sent = 0; sent < total; sent += 500) {
      for (let n = sent + 1; n <= sent + 500; n++)
        system.tell(ref as ActorRef, 'next', { from: 'a', n });
      await system.ask(ref as ActorRef, 'report', undefined);
    }
    const report = await system.ask(ref as ActorRef, 'report', undefined);
    expect(report).toEqual({ kind: 'answered', value: { broken: 0, seen: total } });
  });

  it('reports a module that does not export an actor as a failed start', async () => {
    world = await startThreadHarness(['t1']);
    const [ref] = await spawnAll([
      { ...onThread('bad', 'FIXTURE_ACTORS', 't1'), restart: 'temporary' },
    ]);
    const result = await world.system.ask(ref as ActorRef, 'x', undefined);
    expect(result.kind).toBe('not-delivered');
  });
});

it.each([
  ['does not exist', { url: 'file:///no/such/module.ts' }],
  ['lacks the export', { url: FIXTURE_ACTORS, exportName: 'nobody' }],
])(
  'an actor whose module %s is restarted without affecting other actors on its thread',
  async (_how, module) => {
    world = await startThreadHarness(['t1']);
    const ref = await spawnEcho();
    expect(await world.system.ask(ref, 'count', undefined)).toMatchObject({ value: 1 });
    const patient: Strategy = {
      scope: 'one-for-one',
      intensity: { maxRestarts: 1_000, windowMs: 1_000 },
      backoff: { minMs: 1, maxMs: 1, jitterRatio: 0 },
    };
    const children = [{ name: 'bad', actor: { module, thread: 't1' as ThreadName } }];
    const watched = world.system.spawn(supervisor, { strategy: patient, children });
    await until('the actor has been restarted several times', async () => {
      const report = await world.system.ask(watched, 'report', undefined);
      return report.kind === 'answered' && report.value.totalRestarts > 2;
    });
    expect(await world.system.ask(ref, 'count', undefined)).toMatchObject({ value: 2 });
  },
);

describe('a lost thread', () => {
  const losses = [
    ['exits', 'exit', 'exited with code 7'],
    ['throws an uncaught error', 'throwLater', 'RangeError: nobody catches this'],
    ['runs out of heap', 'fillHeap', 'ran out of heap'],
  ] as const;

  it.each(losses)(
    'that %s has a typed exit reason, ends pending asks as unknown, and has its actors restarted',
    async (_how, message, reason) => {
      world = await startThreadHarness(['t1'], { heapMiB: 64 });
      const { system } = world;
      const ref = await spawnEcho();
      expect(await system.ask(ref, 'count', undefined)).toMatchObject({ value: 1 });
      const waiting = system.ask(ref, 'wait', undefined, { timeoutMs: 60_000 });
      // The first actor is blocked in its turn, so a second one crashes the thread.
      const [killer] = await spawnAll([onThread('killer', 'echo', 't1')]);
      system.tell(killer as RefOf<typeof echo>, message);
      expect(await waiting).toMatchObject({ kind: 'unknown', error: { code: 'THREAD_LOST' } });
      const again = await until('the actor counts from the start', async () => {
        const result = await system.ask(ref, 'count', undefined);
        return result.kind === 'answered' && result;
      });
      expect(again).toEqual({ kind: 'answered', value: 1 });
      const report = await world.report();
      expect(report.totalRestarts).toBe(1);
      expect(report.failures[0]?.reason).toContain(reason);
    },
  );

  it('that hangs is detected by its missing heartbeats', async () => {
    world = await startThreadHarness(['t1'], { hangMs: 1_000 });
    const { system } = world;
    const ref = await spawnEcho();
    const hung = await system.ask(ref, 'hang', undefined, { timeoutMs: 60_000 });
    expect(hung).toMatchObject({ kind: 'unknown', error: { code: 'THREAD_LOST' } });
    const failure = await until(
      'the supervisor has acted',
      async () => (await world.report()).failures[0],
    );
    expect(failure.reason).toContain('hung for');
  });

  it('is reported to the watchers of its actors', async () => {
    world = await startThreadHarness(['t1', 't2']);
    const { system } = world;
    const [target, watcher] = await spawnAll([
      onThread('target', 'echo', 't1'),
      onThread('watcher', 'mourner', 't2'),
    ]);
    const mourn = watcher as RefOf<typeof mourner>;
    await system.ask(mourn, 'watch', target as ActorRef);
    system.tell(target as RefOf<typeof echo>, 'exit');
    const ends = await until('the watcher is notified', async () => {
      const result = await system.ask(mourn, 'ends', undefined);
      return result.kind === 'answered' && result.value.length > 0 && result.value;
    });
    expect(ends).toEqual([{ address: (target as ActorRef).address, reason: 'thread' }]);
  });

  it('that keeps failing exceeds the restart intensity and stops the node with a report', async () => {
    world = await startThreadHarness(['t1'], {
      strategy: { scope: 'one-for-one', intensity: { maxRestarts: 2, windowMs: 60_000 } },
    });
    const { system, group } = world;
    for (let incarnation = 1; incarnation <= 3; incarnation++) {
      const exit = { kind: 'threw', message: `loss ${incarnation}` } as const;
      await until(
        'the thread is running',
        () =>
          group.epochOf('t1' as ThreadName) === incarnation && system.remote.threads.length === 1,
      );
      group.terminate('t1' as ThreadName, exit);
      await until(
        'the loss is seen',
        () => group.names.length === 0 || group.epochOf('t1' as ThreadName) > incarnation,
      );
    }
    const end = await system.terminated;
    expect(end.reason).toMatchObject({
      kind: 'failed',
      error: { code: 'RESTART_INTENSITY_EXCEEDED', details: { maxRestarts: 2 } },
    });
    if (end.reason.kind === 'failed') expect(end.reason.error.message).toContain('loss 3');
  });
});

it('a ref returned by the parent reaches the actor even if its thread has not started it yet', async () => {
  world = await startThreadHarness(['t1', 't2']);
  const { system } = world;
  const [spinner, watcher] = await spawnAll([
    onThread('spinner', 'echo', 't1'),
    onThread('watcher', 'mourner', 't2'),
  ]);
  const mourn = watcher as RefOf<typeof mourner>;
  const parent = system.spawn(supervisor, {});
  for (let at = 0; at < 40; at++) {
    system.tell(spinner as RefOf<typeof echo>, 'spin', 5);
    const started = await system.ask(parent, 'startChild', onThread(`target-${at}`, 'echo', 't1'));
    if (started.kind !== 'answered') throw new Error('not started');
    await system.ask(mourn, 'watch', started.value);
  }
  expect(await system.ask(mourn, 'ends', undefined)).toEqual({ kind: 'answered', value: [] });
});

describe('death watch', () => {
  it('reports a normal exit across threads, and an actor that never existed', async () => {
    world = await startThreadHarness(['t1', 't2']);
    const { system } = world;
    const [watcher] = await spawnAll([onThread('watcher', 'mourner', 't2')]);
    const mourn = watcher as RefOf<typeof mourner>;
    const parent = system.spawn(supervisor, {});
    const child = { ...onThread('target', 'echo', 't1'), restart: 'temporary' } as const;
    const started = await system.ask(parent, 'startChild', child);
    if (started.kind !== 'answered') throw new Error('not started');
    await system.ask(mourn, 'watch', started.value);
    await system.ask(started.value as RefOf<typeof echo>, 'stop', undefined);
    const nobody = system.refAt('skein://n-threads/t1/root/nobody');
    if (!nobody.ok) throw new Error('address');
    await system.ask(mourn, 'watch', nobody.value);
    const ends = await until('both exits are reported', async () => {
      const result = await system.ask(mourn, 'ends', undefined);
      return result.kind === 'answered' && result.value.length === 2 && result.value;
    });
    expect(ends.map((end) => end.reason)).toEqual(['normal', 'failed']);
  });
});

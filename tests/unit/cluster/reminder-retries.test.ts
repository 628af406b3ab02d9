/** A reminder's retry state belongs to that reminder, for exactly as long as it exists. */
import { describe, expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { answer, PATIENT, world } from '../../support/virtual-world.ts';

/** How late a firing may be, because commits and the test's own steps take virtual time. */
const SLACK_MS = 100;
const roughly = (ms: number): number => Math.floor(ms / SLACK_MS) * SLACK_MS;

/** Returns an actor whose reminder `send` has failed five times, and so waits 16 s for its retry. */
async function failingJob(time: { afterMs: number } | { everyMs: number } = { afterMs: 100 }) {
  const cluster = await world();
  const { actors, ask, run } = cluster;
  const service = { isUp: false };
  const firings: number[] = [];
  const job = defineVirtualActor({
    kind: 'job',
    initial: () => ({}),
    receive: {
      set: (_state, name: string, ctx) => ctx.remind(name, time),
      cancel: (_state, name: string, ctx) => ctx.cancelReminder(name),
      renew: (_state, name: string, ctx) => {
        ctx.cancelReminder(name);
        ctx.remind(name, time);
      },
      cancelAndFail: (_state, name: string, ctx) => {
        ctx.cancelReminder(name);
        throw new Error('the turn fails');
      },
      erase: (_state, _name: string, ctx) => ctx.erase(),
      passivate: (_state, _name: string, ctx) => ctx.passivate(),
    },
    reminders: {
      send: () => {
        firings.push(cluster.time.clock.monotonicMs());
        if (!service.isUp) throw new Error('the service is unavailable');
      },
      other: () => undefined,
    },
  });
  valueIn(await run(actors.register(job)));
  const send = (type: keyof typeof job.receive, name = 'send') =>
    ask(actors.get(job, 'k').ask(type, name, PATIENT));
  answer(await send('set'));
  await cluster.time.advance(15_500);
  expect(firings).toHaveLength(5);
  /** Returns the intervals between the firings from this one on. */
  const intervalsFrom = (first: number): number[] =>
    firings.slice(first + 1).map((atMs, at) => roughly(atMs - (firings[first + at] as number) + 1));
  return { ...cluster, job, service, firings, send, intervalsFrom };
}

describe('a new reminder with the name of one that was failing', () => {
  it.each([[['cancel', 'set']], [['set']], [['renew']], [['erase', 'set']]] as const)(
    'is on time and starts its own backoff after %j',
    async (types) => {
      const { send, time, firings, intervalsFrom } = await failingJob();
      for (const type of types) answer(await send(type));
      await time.advance(100 + SLACK_MS);
      expect(firings).toHaveLength(6);
      await time.advance(20_000);
      expect(intervalsFrom(5)).toEqual([1_000, 2_000, 4_000, 8_000]);
    },
  );
});

describe('a failing reminder', () => {
  it.each(['cancel', 'erase'] as const)('is not retried after %s', async (type) => {
    const { send, time, firings } = await failingJob();
    answer(await send(type));
    await time.advance(70_000);
    expect(firings).toHaveLength(5);
  });

  it.each([
    ['passivate', 'send'],
    ['cancelAndFail', 'send'],
    ['set', 'other'],
  ] as const)('keeps its backoff through %s of %s', async (type, name) => {
    const { send, time, intervalsFrom } = await failingJob();
    await send(type, name);
    await time.advance(50_000);
    expect(intervalsFrom(4)).toEqual([16_000, 32_000]);
  });

  it.each([
    ['a restart', 'n-1'],
    ['a failover', 'n-2'],
  ])('keeps its backoff through %s', async (_event, next) => {
    const { kill, join, life, system, job, time, intervalsFrom } = await failingJob();
    kill({ life, system });
    await join(next, [job]);
    await time.advance(50_000);
    expect(intervalsFrom(4)).toEqual([16_000, 32_000]);
  });

  it('that is periodic starts its backoff anew after a firing has succeeded', async () => {
    const { service, time, firings, intervalsFrom } = await failingJob({ everyMs: 200 });
    service.isUp = true;
    while (firings.length === 5) await time.advance(50);
    service.isUp = false;
    await time.advance(4_000);
    expect(intervalsFrom(6)).toEqual([1_000, 2_000]);
  });
});

import { describe, expect, it } from 'vitest';
import { failure } from '../../../contracts/index.ts';
import { SimulatedTriggers } from '../../support/simulated-triggers.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const OVER_QUOTA = failure('QUOTA_EXCEEDED', {
  tenant: 'acme',
  quota: 'concurrent runs',
  limit: 1,
});
const MISSING = failure('SKILL_NOT_FOUND', { skill: 'sync' });
const publish = (world: SimulatedTriggers, id: string, tenant = 'acme') =>
  world.ask('publish', { tenant, event: { name: 'paid', id, payload: id } });
const set = (world: SimulatedTriggers, definition: object, id = 'a', tenant = 'acme') =>
  world.ask('setSchedule', {
    tenant,
    id,
    definition: { workflow: 'sync', overlap: 'allow', ...definition },
  });
const control = (world: SimulatedTriggers, action: string) =>
  world.ask('controlSchedule', { id: 'a', action });
const timesOf = ({ runs }: SimulatedTriggers) => [...runs.values()].map(({ at }) => at);

describe('an event', () => {
  it('keeps its first subscribers, and does not restart a run that has been deleted', async () => {
    const world = new SimulatedTriggers();
    const [first] = await Promise.all([publish(world, '1'), publish(world, '1')]);
    expect(first.runs).toMatchObject([
      { workflow: 'mail', state: 'started' },
      { workflow: 'sync', state: 'started' },
    ]);
    world.subscribers = ['other'];
    world.runs.clear();
    expect(await publish(world, '1')).toEqual(first);
    expect(world.attempts).toBe(2);
    await publish(world, '1', 'globex');
    expect([...world.runs.values()]).toMatchObject([{ tenant: 'globex' }]);
  });

  it('waits in order while its tenant is over a quota, without a retry for each', async () => {
    const world = new SimulatedTriggers();
    world.subscribers = ['sync'];
    world.refuse = () => OVER_QUOTA;
    const ids = Array.from({ length: 30 }, (_, at) => `${at}`);
    for (const id of ids)
      expect((await publish(world, id)).runs).toMatchObject([{ state: 'waiting' }]);
    await world.time.advance(10_000);
    expect(world.attempts).toBeLessThan(15);
    world.refuse = () => undefined;
    await world.time.advance(3_000);
    expect([...world.runs.values()].map(({ input }) => input)).toEqual(ids);
    expect((await publish(world, 'later')).runs).toMatchObject([{ state: 'started' }]);
  });

  async function queuedForAnHour() {
    const world = new SimulatedTriggers();
    [world.subscribers, world.refuse] = [['sync'], () => OVER_QUOTA];
    for (const id of ['first', 'second']) await publish(world, id);
    await world.time.advance(HOUR);
    return { world, started: () => [...world.runs.values()].map(({ input }) => input) };
  }

  it('keeps its place in the queue if the node is slow to refuse it', async () => {
    const { world, started } = await queuedForAnHour();
    world.queuedMs = 1_500;
    await world.time.advance(8_000);
    [world.queuedMs, world.refuse] = [0, () => undefined];
    await world.time.advance(8_000);
    expect(started()).toEqual(['first', 'second']);
  });

  it('lets the queue pass if its start keeps failing, and is then retried soon', async () => {
    const { world, started } = await queuedForAnHour();
    const away = failure('NODE_AWAY', { reason: 'its partition has no owner' });
    world.refuse = ({ input }) => (input === 'first' ? away : undefined);
    await world.time.advance(20_000);
    expect(started()).toEqual(['second']);
    world.refuse = () => undefined;
    await world.time.advance(10_000);
    expect(started()).toEqual(['second', 'first']);
  });

  it('shows why one subscriber cannot start, and starts it once it can', async () => {
    const world = new SimulatedTriggers();
    world.refuse = ({ target }) => (JSON.stringify(target).includes('sync') ? MISSING : undefined);
    await publish(world, '1');
    expect((await world.ask('listWaitingEvents', { page: {} })).events).toMatchObject([
      {
        id: '1',
        runs: [{ state: 'started' }, { state: 'waiting', error: { code: 'SKILL_NOT_FOUND' } }],
      },
    ]);
    world.refuse = () => undefined;
    await world.time.advance(2_000);
    expect(world.runs.size).toBe(2);
    expect((await world.ask('listWaitingEvents', { page: {} })).events).toEqual([]);
  });

  it('gives its labels to its runs, and starts none that was erased while it waited', async () => {
    const world = new SimulatedTriggers();
    world.refuse = () => OVER_QUOTA;
    const send = (id: string, labels: object) =>
      world.ask('publish', { event: { name: 'paid', id, labels } });
    await send('1', { customer: 'ada' });
    const { runs } = await send('2', { customer: 'bob' });
    expect([
      await world.erase({ label: 'customer=ada' }),
      await world.erase({ run: runs[0].id }),
    ]).toEqual([2, 1]);
    world.refuse = () => undefined;
    await send('1', { customer: 'ada' });
    await world.time.advance(10_000);
    expect([...world.runs.values()]).toMatchObject([
      { runId: runs[1].id, labels: { customer: 'bob' } },
    ]);
    expect((await send('3', { 'skein/event': 'other' })).code).toBe('ARGUMENT_INVALID');
  });

  it('is refused at the storage quota, like a new schedule, unless it is a repeat', async () => {
    const world = new SimulatedTriggers();
    const first = await publish(world, '1');
    await set(world, { every: '1h' });
    world.storageRefusal = OVER_QUOTA;
    expect(await publish(world, '1')).toEqual(first);
    expect((await set(world, { every: '2h' })).name).toBe('a');
    for (const refused of [await publish(world, '2'), await set(world, { every: '1h' }, 'b')])
      expect(refused.code).toBe('QUOTA_EXCEEDED');
  });

  it('finds the runs whose starts were never confirmed', async () => {
    const world = new SimulatedTriggers();
    world.startMs = HOUR;
    await publish(world, '1');
    await world.time.advance(10_000);
    expect((await publish(world, '1')).runs).toMatchObject([
      { state: 'started' },
      { state: 'started' },
    ]);
    expect([world.attempts, world.runs.size]).toEqual([4, 2]);
  });
});

it('an overloaded node confirms the starts of events and schedules, and does not repeat them', async () => {
  const world = new SimulatedTriggers();
  [world.subscribers, world.queuedMs] = [['sync'], 10_000];
  await set(world, { every: '1h' });
  await publish(world, '1');
  await world.time.advance(HOUR + 5 * MINUTE);
  expect((await publish(world, '1')).runs).toMatchObject([{ state: 'started' }]);
  expect((await control(world, 'get')).last).toMatchObject({ state: 'running' });
  expect([world.attempts, world.runs.size]).toEqual([3, 2]);
});

describe('a schedule of a tenant', () => {
  it.each([
    ['2026-03-29T00:00Z', /^03-29T01:[03]0$/, '2026-03-30T00:30Z'],
    ['2026-10-25T00:00Z', /^10-25T00:30$/, '2026-10-26T01:30Z'],
  ])('runs once in the daylight saving change after %s', async (start, at, next) => {
    const world = new SimulatedTriggers(start);
    await set(world, { cron: '30 2 * * *', timeZone: 'Europe/Vienna' });
    await world.time.advance(2 * HOUR);
    expect(timesOf(world)).toEqual([expect.stringMatching(at)]);
    expect((await control(world, 'get')).nextAtMs).toBe(Date.parse(next));
  });

  it('keeps its rhythm when it is set again or paused, and ends when it is deleted', async () => {
    const world = new SimulatedTriggers();
    const steps = [
      () => set(world, { every: '4m' }),
      () => set(world, { every: '4m', input: 2 }),
      () => control(world, 'pause'),
      () => control(world, 'resume'),
      () => world.ask('deleteSchedule', { id: 'a' }),
    ];
    for (const step of steps) await step().then(() => world.time.advance(3.3 * MINUTE));
    expect([...world.runs.values()]).toMatchObject([
      { at: '01-01T00:04', input: 2 },
      { at: '01-01T00:12' },
    ]);
  });

  it.each([
    ['skip', 1],
    ['wait', 2],
    ['allow', 3],
  ])('with overlap %s has started %i runs', async (overlap, count) => {
    const world = new SimulatedTriggers();
    await set(world, { cron: '*/10 * * * * *', overlap });
    await world.time.advance(33_000);
    for (const run of world.runs.values()) run.state = 'succeeded';
    await world.time.advance(4_000);
    expect(world.runs.size).toBe(count);
  });

  it.each([
    [undefined, 0],
    ['1h', 1],
  ])('with catchUp %s starts %i runs after an outage', async (catchUp, count) => {
    const world = new SimulatedTriggers();
    await set(world, { every: '10m', catchUp });
    world.isHalted = true;
    await world.time.advance(25 * MINUTE);
    world.isHalted = false;
    await world.time.advance(2 * MINUTE);
    expect([world.runs.size, (await control(world, 'get')).skipped]).toEqual([count, 2 - count]);
  });

  it('is not missed behind a long backlog, which does not delay another tenant', async () => {
    const world = new SimulatedTriggers();
    const cron = '1 0 * * *';
    for (let at = 0; at < 20; at++) await set(world, { cron }, `s${at}`);
    await set(world, { cron }, 'a', 'globex');
    world.refuse = ({ tenant }) => (tenant === 'acme' ? OVER_QUOTA : undefined);
    await world.time.advance(3 * MINUTE);
    expect(timesOf(world)).toEqual(['01-01T00:01']);
    world.refuse = () => undefined;
    await world.time.advance(5_000);
    expect(world.runs.size).toBe(21);
  });

  it('shows a failed start until the next one succeeds', async () => {
    const world = new SimulatedTriggers();
    await set(world, { every: '1m' });
    world.refuse = () => MISSING;
    await world.time.advance(MINUTE);
    expect(await control(world, 'get')).toMatchObject({
      error: MISSING.error.message,
      skipped: 1,
      last: null,
    });
    world.refuse = () => undefined;
    await world.time.advance(MINUTE);
    expect(await control(world, 'get')).toMatchObject({ error: null, last: { state: 'running' } });
  });

  it('is bounded, validated and paged', async () => {
    const world = new SimulatedTriggers();
    world.schedulesMax = 3;
    const every = '1h';
    for (const id of ['a', 'a+', 'b', 'b']) expect((await set(world, { every }, id)).name).toBe(id);
    expect((await set(world, { every }, 'c')).code).toBe('TRIGGER_LIMIT_EXCEEDED');
    const cron = '* * * * *';
    for (const wrong of [
      {},
      { every, cron },
      { every: '5ms' },
      { cron: '0 0 31 2 *' },
      { cron, timeZone: 'Mars' },
      { every, labels: { 'skein/id': 'x' } },
    ])
      expect((await set(world, wrong)).code).toBe('ARGUMENT_INVALID');
    for (const id of ['configured', 'a b'])
      expect((await set(world, { every }, id)).code).toBe('ARGUMENT_INVALID');
    expect(await world.ask('listSchedules', { page: { limit: 1 } })).toMatchObject({ next: 'a' });
    expect(await world.ask('listSchedules', { page: { after: 'a', limit: 2 } })).toMatchObject({
      schedules: [{ name: 'a+' }, { name: 'b' }],
      next: null,
    });
  });
});

describe('the jitter of schedules', () => {
  const startsOf = ({ runs }: SimulatedTriggers) =>
    Map.groupBy(runs.values(), ({ labels }) => labels.schedule);

  it('spreads equal schedules, and starts each occurrence once, at the time that was shown', async () => {
    const world = new SimulatedTriggers();
    const shown = new Map();
    for (let at = 0; at < 40; at++) {
      const view = await set(world, { cron: '0 * * * *', jitter: '30m' }, `s${at}`);
      shown.set(view.name, view.nextAtMs);
    }
    await world.time.advance(2 * HOUR + 30 * MINUTE);
    const minuteOf = (atMs) => new Date(atMs).toISOString().slice(5, 16);
    expect(startsOf(world).size).toBe(40);
    for (const [id, runs] of startsOf(world))
      expect(runs.map(({ at }) => at)).toEqual([0, HOUR].map((ms) => minuteOf(shown.get(id) + ms)));
    expect(new Set([...shown.values()].map(minuteOf)).size).toBeGreaterThan(15);
  });

  it('may be longer than the interval', async () => {
    const world = new SimulatedTriggers();
    const { nextAtMs } = await set(world, { every: '1m', jitter: '1h' });
    await world.time.advance(nextAtMs - world.time.clock.wallMs() + 9.5 * MINUTE);
    expect(world.runs.size).toBe(10);
    expect(await control(world, 'get')).toMatchObject({ skipped: 0 });
  });

  it('can be removed while an occurrence waits for it, which then starts', async () => {
    const world = new SimulatedTriggers();
    const { nextAtMs } = await set(world, { cron: '0 1 * * *', jitter: '12h' });
    await world.time.advance(nextAtMs - world.time.clock.wallMs() - MINUTE);
    await set(world, { cron: '0 1 * * *' });
    await world.time.advance(2 * MINUTE);
    expect(world.runs.size).toBe(1);
  });

  it.each(['a pause', 'a change of the cron expression'])(
    'delays an occurrence that survives %s meanwhile',
    async (change) => {
      const world = new SimulatedTriggers();
      const { nextAtMs } = await set(world, { cron: '0 1 * * *', jitter: '12h' });
      await world.time.advance(nextAtMs - world.time.clock.wallMs() - MINUTE);
      if (change === 'a pause') {
        await control(world, 'pause');
        await control(world, 'resume');
      } else await set(world, { cron: '0 1,23 * * *', jitter: '12h' });
      expect(await control(world, 'get')).toMatchObject({ nextAtMs });
      await world.time.advance(2 * MINUTE);
      await control(world, 'pause');
      await control(world, 'resume');
      await world.time.advance(HOUR);
      expect(world.runs.size).toBe(1);
    },
  );

  it('is refused, like a deadline, while nodes of the previous release may be running', async () => {
    const world = new SimulatedTriggers();
    world.format = 5;
    const event = { name: 'paid', id: '1', startBy: '2026-01-01T01:00:00Z' };
    const refused = { code: 'ARGUMENT_INVALID', message: expect.stringContaining('finalize') };
    expect(await set(world, { every: '1m', jitter: '1m' })).toMatchObject(refused);
    expect(await world.ask('publish', { event })).toMatchObject(refused);
  });
});

it('gives the deadline of an event to its runs, also to those that had to wait', async () => {
  const world = new SimulatedTriggers();
  const startBy = '2026-01-01T01:00:00Z';
  world.refuse = () => OVER_QUOTA;
  await world.ask('publish', { event: { name: 'paid', id: '1', startBy } });
  world.refuse = () => undefined;
  await world.time.advance(5_000);
  const startByMs = Date.parse(startBy);
  expect([...world.runs.values()]).toMatchObject([{ startByMs }, { startByMs }]);
  const invalid = await world.ask('publish', { event: { name: 'paid', id: '2', startBy: 'soon' } });
  expect(invalid).toMatchObject({ details: { argument: 'startBy' } });
});

/**
 * Schedules on virtual time: when they start runs, when they do not, and that each occurrence
 * starts one run.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { VirtualActors } from '../../../cluster/index.ts';
import {
  failure,
  type NodeId,
  type Result,
  type RunId,
  success,
} from '../../../contracts/index.ts';
import { DriftingClock } from '../../../host/index.ts';
import { ActorSystem } from '../../../kernel/index.ts';
import { readSchedules, ScheduledRuns } from '../../../runs/triggers/cron-schedules.ts';
import type { SkeinNode } from '../../../runtime/skein-node.ts';
import { memoryState } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { blockOnFsync } from '../../support/blocking-fsync.ts';
import { recordingLog } from '../../support/systems.ts';

beforeEach(blockOnFsync);

const folder = mkdtempSync(join(tmpdir(), 'skein-schedules-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let files = 0;
const read = (text: string) => {
  const file = join(folder, `${++files}.yaml`);
  writeFileSync(file, text);
  return readSchedules(file);
};

/** Sets up a fake node that executes nothing. Its runs finish when the test says so. */
function setUp(start = '2026-01-01T00:00Z') {
  const time = simulatedTime(Date.parse(start));
  const clock = new DriftingClock(time.clock);
  const dataDir = mkdtempSync(join(folder, 'node-'));
  const runs = new Map<string, { state: string; atMs: number; continuedAs?: string }>();
  const faults: { refusal?: Result<never>; outage?: Result<never> } = {};
  const node: Pick<SkeinNode, 'execute' | 'query'> = {
    execute: (request, onEvent) => {
      if (faults.refusal) return Promise.resolve(faults.refusal as never);
      const { runId = '' as RunId } = request;
      runs.set(runId, { state: 'running', atMs: clock.wallMs() });
      onEvent?.({ type: 'run.started' } as never);
      return new Promise(() => undefined);
    },
    query: (async ({ run, label }: { run: string; label?: string }) => {
      if (faults.outage) return faults.outage;
      const runId = runs.get(label?.split('=')[1])?.continuedAs;
      if (label) return success(runId ? [{ runId, ...runs.get(runId) }] : []);
      const found = runs.get(run);
      return found
        ? success({ run: found, workflow: found })
        : failure('RUN_NOT_FOUND', { runId: run });
    }) as never,
  };
  const begin = async (text: string) => {
    const schedules = valueIn(await read(text));
    const ports = portsOf(new SimulatedLife(), time, seededRandom('schedules'), clock);
    const { log } = recordingLog();
    const system = new ActorSystem({ node: 'n-1' as NodeId, ports, log });
    const actors = valueIn(
      VirtualActors.open({
        system,
        ports,
        log,
        openState: async () => success(memoryState()),
        dataDir,
        isStandalone: true,
        candidates: () => [{ node: 'n-1' as NodeId, labels: {}, weight: 1 }],
      }),
    );
    const scheduled = new ScheduledRuns(actors, {
      schedules,
      node,
      timers: time.timers,
      clock,
      random: ports.random,
      log: recordingLog().log,
    });
    const opened = scheduled.open();
    await time.advance(100);
    valueIn(await opened);
    await time.advance(1_000);
    const on = async <T>(promise: Promise<T>): Promise<T> => {
      await time.advance(100);
      return promise;
    };
    return { scheduled, on, end: () => on(actors.handOverAll()) };
  };
  const times = () =>
    [...runs.values()].map(({ atMs }) => new Date(atMs).toISOString().slice(0, 16));
  const finish = () => {
    for (const run of runs.values()) run.state = 'succeeded';
  };
  /** Advances the clock in small steps, as real time would. */
  const until = async (date: string) => {
    while (time.clock.wallMs() < Date.parse(date)) {
      await time.advance(Math.min(60_000, Date.parse(date) - time.clock.wallMs()));
    }
  };
  return { time, clock, faults, runs, begin, times, finish, until };
}

const SKILL = 'skill: hello';

describe('a schedule', () => {
  it.each(['a long run', 'a restart', 'an outage', 'continuations'])(
    'keeps an occurrence waiting through %s',
    async (cause) => {
      const { begin, times, finish, until, faults, runs } = setUp();
      const text = `a: { cron: 1 0 * * *, overlap: wait, ${SKILL} }`;
      let node = await begin(text);
      const { last } = valueIn(await node.on(node.scheduled.trigger('a')));
      if (cause === 'continuations') {
        runs.set(last.runId, { state: 'succeeded', atMs: 0, continuedAs: 'second' });
        runs.set('second', { state: 'succeeded', atMs: 0, continuedAs: 'third' });
        runs.set('third', { state: 'waiting', atMs: 0 });
      }
      const before = times();
      await until('2026-01-01T00:01:10Z');
      if (cause === 'a restart') await node.end();
      if (cause === 'an outage') faults.outage = failure('CLUSTER_UNAVAILABLE', { reason: 'test' });
      await until('2026-01-01T00:03Z');
      expect(times()).toEqual(before);
      finish();
      delete faults.outage;
      if (cause === 'a restart') node = await begin(text);
      await until('2026-01-01T00:04Z');
      expect(times()).toEqual([...before, '2026-01-01T00:03']);
      expect(valueIn(await node.on(node.scheduled.list()))).toMatchObject([{ skipped: 0 }]);
      await node.end();
    },
  );

  it('shows why nodes that differ refuse its run, and starts the run once they agree', async () => {
    const { faults, begin, times, until } = setUp();
    faults.refusal = failure('POLICY_MISMATCH', { node: 'a', owner: 'b', reason: 'they differ' });
    const { scheduled, on, end } = await begin(`a: { cron: 5 * * * *, ${SKILL} }`);
    await until('2026-01-01T00:05:10Z');
    expect(valueIn(await on(scheduled.list()))).toMatchObject([
      { last: null, error: expect.stringContaining('they differ') },
    ]);
    delete faults.refusal;
    await until('2026-01-01T00:06Z');
    expect(times()).toEqual(['2026-01-01T00:05']);
    expect(valueIn(await on(scheduled.list()))).toMatchObject([{ error: null, skipped: 0 }]);
    await end();
  });

  it("waits visibly at its tenant's quota, which also refuses an extra run", async () => {
    const { faults, begin, times, until } = setUp();
    faults.refusal = failure('QUOTA_EXCEEDED', { tenant: 'a', quota: 'concurrent runs', limit: 1 });
    const { scheduled, on, end } = await begin(`a: { cron: 5 * * * *, ${SKILL} }`);
    await until('2026-01-01T00:05:10Z');
    expect(valueIn(await on(scheduled.list()))).toMatchObject([
      { last: null, error: expect.stringContaining('quota of 1') },
    ]);
    expect(await on(scheduled.trigger('a'))).toMatchObject({ error: { code: 'QUOTA_EXCEEDED' } });
    delete faults.refusal;
    await until('2026-01-01T00:06Z');
    expect(times()).toEqual(['2026-01-01T00:05']);
    await end();
  });

  it('starts a run at each occurrence in its time zone, also across a daylight saving change', async () => {
    const { begin, times, finish, until } = setUp('2026-03-27T12:00Z');
    const { end } = await begin(`a: { cron: 0 8 * * *, timeZone: Europe/Vienna, ${SKILL} }`);
    for (const day of [28, 29, 30]) {
      await until(`2026-03-${day}T12:00Z`);
      finish();
    }
    expect(times()).toEqual(['2026-03-28T07:00', '2026-03-29T06:00', '2026-03-30T06:00']);
    await end();
  });

  it.each([
    ['skip', ['00:01', '00:05']],
    ['wait', ['00:01', '00:04']],
    ['allow', ['00:01', '00:02', '00:03', '00:04', '00:05']],
  ])(
    'applies its overlap policy when the previous run is unfinished: %s',
    async (overlap, expected) => {
      const { begin, times, finish, until } = setUp();
      const { end } = await begin(`a: { cron: "* * * * *", ${SKILL}, overlap: ${overlap} }`);
      await until('2026-01-01T00:04:20Z');
      finish();
      await until('2026-01-01T00:05:30Z');
      expect(times().map((at) => at.slice(11))).toEqual(expected);
      await end();
    },
  );

  it.each([
    ['', []],
    ['catchUp: 7h', ['2026-01-01T08:00']],
  ])(
    'catches up on a missed occurrence only within its catchUp window: "%s"',
    async (more, expected) => {
      const { begin, times, until } = setUp();
      const text = `a: { cron: 0 2 * * *, ${SKILL}${more && `, ${more}`} }`;
      await (await begin(text)).end();
      await until('2026-01-01T08:00Z');
      const { scheduled, on, end } = await begin(text);
      await until('2026-01-01T09:00Z');
      expect(times()).toEqual(expected);
      expect(valueIn(await on(scheduled.list()))).toMatchObject([
        { nextAtMs: Date.parse('2026-01-02T02:00Z'), skipped: expected.length === 0 ? 1 : 0 },
      ]);
      await end();
    },
  );

  it.each([
    ['skips', '2027-03-27T23:00Z', '2027-03-28T03:00Z', '2027-03-28T01:00'],
    ['repeats', '2027-10-30T23:00Z', '2027-10-31T03:00Z', '2027-10-31T00:30'],
  ])('runs once at a listed hour that daylight saving %s', async (_, start, stop, expected) => {
    const { begin, times, until } = setUp(start);
    const { end } = await begin(
      `a: { cron: "30 2,14 * * *", timeZone: Europe/Vienna, overlap: allow, ${SKILL} }`,
    );
    await until(stop);
    expect(times()).toEqual([expected]);
    await end();
  });

  it('follows the wall clock when it jumps, and repeats no occurrence', async () => {
    const { begin, times, time, clock } = setUp('2026-01-10T00:00Z');
    const { end } = await begin(`a: { cron: 0 2 * * *, overlap: allow, ${SKILL} }`);
    const setClock = async (date: string) => {
      clock.jump(Date.parse(date) - time.clock.wallMs());
      await time.advance(3_000);
    };
    await setClock('2026-01-10T01:59:58Z');
    expect(times()).toEqual(['2026-01-10T02:00']);
    await setClock('2026-01-05T01:59:58Z');
    expect(times()).toEqual(['2026-01-10T02:00', '2026-01-05T02:00']);
    await setClock('2026-01-10T01:59:58Z');
    expect(times()).toHaveLength(2);
    await end();
  });

  it('with jitter starts each occurrence once, at the later time that it shows', async () => {
    const { begin, times, until } = setUp('2026-01-01T00:30Z');
    const node = await begin(`a: { cron: 0 * * * *, jitter: 50m, overlap: allow, ${SKILL} }`);
    const [{ nextAtMs }] = valueIn(await node.on(node.scheduled.list()));
    expect(nextAtMs).toBeGreaterThan(Date.parse('2026-01-01T01:02Z'));
    await until('2026-01-01T03:55Z');
    const hourly = [0, 1, 2].map((hours) => new Date(nextAtMs + hours * 3_600_000));
    expect(times()).toEqual(hourly.map((time) => time.toISOString().slice(0, 16)));
    await node.end();
  });

  it.each(['is paused and resumed', 'loses its jitter'])(
    'starts an occurrence that waits for its jitter while it %s',
    async (change) => {
      const { begin, times, until } = setUp('2026-01-01T00:30Z');
      let node = await begin(`a: { cron: 0 * * * *, jitter: 50m, ${SKILL} }`);
      await until('2026-01-01T01:02Z');
      if (change === 'loses its jitter') {
        await node.end();
        node = await begin(`a: { cron: 0 * * * *, ${SKILL} }`);
      } else {
        valueIn(await node.on(node.scheduled.pause('a')));
        valueIn(await node.on(node.scheduled.resume('a')));
      }
      await until('2026-01-01T01:55Z');
      expect(times()).toHaveLength(1);
      await node.end();
    },
  );

  it('starts no run while paused, except on request', async () => {
    const { begin, times, until } = setUp();
    const { scheduled, on, end } = await begin(`a: { cron: 0 * * * *, ${SKILL} }`);
    expect(valueIn(await on(scheduled.pause('a')))).toMatchObject({ nextAtMs: null });
    await until('2026-01-01T02:30Z');
    expect(times()).toEqual([]);
    expect(valueIn(await on(scheduled.trigger('a')))).toMatchObject({
      last: { state: 'running' },
    });
    expect(times()).toEqual(['2026-01-01T02:30']);
    valueIn(await on(scheduled.resume('a')));
    expect(await on(scheduled.trigger('b'))).toMatchObject({
      error: { code: 'SCHEDULE_NOT_FOUND' },
    });
    await end();
  });
});

it.each([
  ['a: { cron: 0 0 31 2 *, skill: x }', '/a/cron'],
  ['a: { cron: "2027-01-01T00:05:00", skill: x }', '/a/cron'],
  ['a: { cron: "2020-01-01T00:05:00Z", skill: x }', '/a/cron'],
  ['a: { cron: 61 * * * *, skill: x }', '/a/cron'],
  ['a: { cron: 0 2 * * *, timeZone: Mars/Olympus, skill: x }', '/a/timeZone'],
  ['a: { cron: 0 2 * * * }', '/a'],
  ['a: { cron: 0 2 * * *, skill: x, plan: y }', '/a'],
  ['a: { cron: 0 2 * * *, skill: x, overlap: never }', '/a/overlap'],
])('reports the location of an error in the file: %s', async (text, pointer) => {
  expect(await read(text)).toMatchObject({
    error: { code: 'CONFIG_INVALID', details: { line: 1, pointer } },
  });
});

it.each([
  ['0 0 32 * *', 'the day is out of range'],
  ['0 0 * * 8', 'the weekday is out of range'],
  ['0 0 * * FRI-MON', 'a range cannot wrap around'],
  ['* * * *', 'it needs 5 fields, or 6 with seconds'],
  ['0 0 0 1 1 * 2028', 'it ends with a year, as in Quartz'],
  ['H * * * *', 'a field (H) contains illegal characters'],
  ['5/15 * * * *', "stepping with numeric prefix ('5/15') is not allowed"],
])('explains the invalid cron expression %s in its own words', async (cron, reason) => {
  expect(await read(`a: { cron: '${cron}', skill: x }`)).toMatchObject({
    error: { code: 'CONFIG_INVALID', message: expect.stringContaining(`${cron}: ${reason}`) },
  });
});

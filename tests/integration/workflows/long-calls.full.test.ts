/** Items, heartbeats and long retries of embedded and connected tools, on virtual time. */

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { decodeValue, failure, sleep, success, valueIn } from '../../../contracts/index.ts';
import { withoutAbandoned } from '../../../entry/client.ts';
import { testWorkflow } from '../../../entry/testing.ts';
import { readRun } from '../../../runs/history/load-run.ts';
import { reportRun } from '../../../runs/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { loadValue } from '../../../store/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { simulatedReplicas } from '../../support/simulated-replicas.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { workflow } from 'skein/workflow';
export default workflow('flow', (ctx, options) => {
  ctx.on('ping', () => ctx.call('pong'));
  return ctx.call('work', {}, options);
});`;
const HOUR_MS = 3_600_000;
const LONG = { heartbeatTimeout: '2s' };
const EACH_SECOND = { minMs: 1_000, maxMs: 1_000, jitterRatio: 0 };
const NEVER = new Promise(() => undefined);

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  packages.flow = valueIn(await loadSkillPackage(files.write('flow.ts', SOURCE)));
});
afterAll(files.remove);

/** Starts a run that calls `work`, which gets its context with a `sleep`. */
async function started(mode, options, work, { effects } = { effects: 'idempotent' }) {
  const calls = [];
  const pongs = [];
  const execute = (_, ctx) => {
    calls.push(ctx);
    const { life } = engine;
    const wait = (ms) =>
      sleep(time.timers, ms).then(() => mode === 'connected' || life.isAlive || NEVER);
    return work({ ...ctx, sleep: wait });
  };
  const tools = { work: { effects, run: execute }, pong: () => pongs.push(1) };
  const skills = { work: (_, attempt) => execute(_, { attempt }) };
  const cluster = mode === 'connected' ? simulatedReplicas({ packages }) : undefined;
  const engine =
    cluster?.engine ??
    simulatedEngine({ packages, ...(mode === 'skill' ? { skills } : { tools }) });
  const { time, journal, index, values, must } = engine;
  const connect = () => cluster.connect(tools);
  const replica = cluster && (await connect());
  const { runId, events } = engine.start('flow', { input: options });
  await time.advance(20);
  const history = () => must(readRun(journal, runId));
  return {
    engine,
    calls,
    pongs,
    connect,
    replica,
    runId,
    events,
    history,
    pass: time.advance,
    report: () => must(reportRun(runId, journal, index, {}, values)),
    notes: () => must(values.list('skill/_calls/default')),
    async items() {
      const emitted = (await history()).filter(({ type }) => type === 'stream.emitted');
      const loaded = await Promise.all(emitted.map(({ body }) => loadValue(body.items, journal)));
      return loaded.flatMap(valueIn).map(decodeValue);
    },
    async ending(afterMs = 200) {
      await time.advance(afterMs);
      const outcome = await engine.outcomeOf({ runId });
      return outcome?.ok ? decodeValue(outcome.value) : outcome?.error.code;
    },
  };
}

const upTo = (length) => Array.from({ length }, (_, at) => at + 1);
/** A tool that counts on from its progress, and returns early if it is aborted. */
const counter =
  (last, { everyMs = 500, emits = false } = {}) =>
  async (ctx) => {
    let count = ctx.progress ?? 0;
    while (count < last && !ctx.signal.aborted) {
      await ctx.sleep(everyMs);
      ctx.heartbeat(++count);
      if (emits) ctx.emit(count);
    }
    return count;
  };
const failsUntil =
  (last) =>
  ({ attempt }) => {
    if (attempt < last) throw new Error(`down ${attempt}`);
    return attempt;
  };

describe.each(['embedded', 'connected'])('%s tools', (mode) => {
  it('have their items recorded even if they throw without awaiting them', async () => {
    const run = await started(mode, {}, ({ emit }) => {
      for (const item of [1, new Date(2), 3n]) emit(item);
      throw new Error('late');
    });
    expect(await run.ending()).toBe('TOOL_THREW');
    expect(await run.items()).toEqual([1, new Date(2), 3n]);
  });

  it('are slowed down by the items that they await, and cannot report oversized values', async () => {
    const run = await started(mode, {}, async ({ emit, heartbeat }) => {
      expect(() => emit('x'.repeat(2 ** 20))).toThrow('the limit is 1048576');
      expect(() => heartbeat('x'.repeat(2 ** 14))).toThrow('the limit is 16384');
      for (const at of upTo(4)) await emit(String(at).repeat(300_000));
      return 'done';
    });
    expect(await run.ending()).toBe('done');
    expect((await run.items()).map((item) => item[0]).join('')).toBe('1234');
  });

  it('pass their last progress to the next attempt, and to a manual retry', async () => {
    const run = await started(mode, { retry: { attempts: 2 } }, (ctx) => {
      for (const at of upTo(100)) ctx.heartbeat(new Date(ctx.attempt * at));
      return failsUntil(3)(ctx);
    });
    expect(await run.ending(500)).toBe('TOOL_THREW');
    await run.engine.must(run.engine.control.retry(run.runId, { by: 'ada' }));
    expect(await run.ending()).toBe(3);
    expect(run.calls.map(({ progress }) => progress)).toEqual([
      undefined,
      new Date(100),
      new Date(200),
    ]);
  });

  it('keep the items from before their last progress when they are retried', async () => {
    const run = await started(mode, { retry: { attempts: 4 } }, (ctx) => {
      const next = (ctx.progress ?? 0) + 1;
      ctx.emit(next);
      if (ctx.attempt !== 3) ctx.heartbeat(next);
      if (ctx.attempt === 2) ctx.emit('unfinished');
      return failsUntil(4)(ctx);
    });
    expect(await run.ending(1_500)).toBe(4);
    const { events } = await run.engine.must(
      run.engine.runs.streams.read({ run: run.runId, waitMs: 0 }),
    );
    expect(withoutAbandoned(events).map(({ payload }) => payload)).toEqual([1, 2, 3]);
  });

  it('report progress without an event for each heartbeat, and leave no note behind', async () => {
    const run = await started(mode, LONG, counter(60));
    await run.pass(5_000);
    const { length } = await run.history();
    await run.pass(20_000);
    expect(await run.history()).toHaveLength(length);
    expect((await run.report()).steps[0].progress.value).toBeGreaterThanOrEqual(48);
    expect(run.events.at(-1)).toMatchObject({ type: 'step.progressed', attempt: 1 });
    expect(await run.ending(6_000)).toBe(60);
    expect(await run.notes()).toEqual([]);
  });

  it('are aborted and fenced when they miss a heartbeat', async () => {
    const run = await started(mode, { ...LONG, retry: { attempts: 2 } }, (ctx) => {
      ctx.heartbeat('first');
      return ctx.attempt === 1 ? NEVER : ctx.sleep(1_500).then(() => ctx.progress);
    });
    await run.pass(1_950);
    const [first] = run.calls;
    expect(first.signal.aborted).toBe(false);
    await run.pass(1_000);
    expect(first.signal.aborted).toBe(true);
    first.heartbeat('stale');
    first.emit('stale');
    await run.pass(1_000);
    expect((await run.report()).steps[0]).toMatchObject({
      attempts: 2,
      progress: { value: 'first' },
      lastError: { message: 'work sent no heartbeat within 2000 ms' },
    });
    expect(await run.ending(1_000)).toBe('first');
    expect(await run.items()).toEqual([]);
  });

  it('are not repeated after a missed heartbeat unless their effects allow it', async () => {
    const run = await started(mode, { ...LONG, retry: { for: '1d' } }, () => NEVER, {});
    expect(await run.ending(3_000)).toBe('EFFECT_UNKNOWN');
  });

  it('execute on through a pause and an upgrade, which do not wait for them', async () => {
    const run = await started(mode, LONG, counter(20, { emits: true }), {});
    const { control, must } = run.engine;
    await must(control.pause(run.runId, 'ada'));
    await run.pass(3_000);
    expect((await run.report()).run.state).toBe('paused');
    await must(control.upgrade(run.runId, { by: 'ada' }));
    await run.pass(1_000);
    await must(control.resume(run.runId));
    await run.pass(1_000);
    await must(control.pause(run.runId, 'ada'));
    await must(control.resume(run.runId));
    await must(control.signal(run.runId, 'ping', { by: 'ada' }));
    expect(await run.ending()).toBeUndefined();
    expect(run.pongs).toHaveLength(1);
    expect(await run.ending(6_000)).toBe(20);
    expect(await run.items()).toEqual(upTo(20));
    expect(run.calls).toHaveLength(1);
  });

  it('cannot hold up the cancellation of a paused run for more than a minute', async () => {
    const run = await started(mode, { timeout: '30d' }, () => NEVER);
    const { control, must } = run.engine;
    await must(control.pause(run.runId, 'ada'));
    await must(control.cancel(run.runId, 'ada'));
    await run.pass(100);
    expect(run.calls[0].signal.aborted).toBe(true);
    expect(await run.ending(66_000)).toBe('RUN_CANCELLED');
  });

  it('survive any number of deploys and crashes of their node', async () => {
    const run = await started(mode, LONG, counter(70));
    for (const round of upTo(8)) {
      await run.pass(3_000);
      if (round > 4) await run.engine.must(run.engine.runs.close(HOUR_MS).then(success));
      await run.engine.restart();
    }
    expect(await run.ending()).toBeUndefined();
    expect(await run.ending(15_000)).toBe(70);
    expect(run.calls).toHaveLength(mode === 'embedded' ? 9 : 1);
  });

  it('are retried until a deadline that survives a restart, with a history that does not grow', async () => {
    const run = await started(mode, { retry: { for: '40s', ...EACH_SECOND } }, failsUntil(45), {});
    await run.pass(12_500);
    const { length } = await run.history();
    await run.pass(15_000);
    expect(await run.history()).toHaveLength(length);
    expect((await run.report()).steps[0]).toMatchObject({
      attempts: 28,
      lastError: { message: expect.stringContaining('down 28') },
    });
    await run.engine.restart();
    expect(await run.ending(12_000)).toBeUndefined();
    expect(await run.ending(1_000)).toBe('TOOL_THREW');
    expect(run.calls.map(({ attempt }) => attempt)).toEqual(upTo(41));
    expect((await run.report()).attempts).toBe(41);
    expect(await run.notes()).toEqual([]);
    await run.engine.must(run.engine.control.retry(run.runId, { by: 'ada' }));
    expect(await run.ending(5_000)).toBe(45);
  });

  it('execute an omitted attempt at most once if their node crashes during it', async () => {
    const work = (ctx) => ctx.sleep(failsUntil(15)(ctx) * 100).then(() => 'done');
    const run = await started(mode, { retry: { attempts: 99, ...EACH_SECOND } }, work, {});
    await run.pass(14_500);
    await run.engine.restart();
    expect(await run.ending(5_000)).toBe(mode === 'embedded' ? 'EFFECT_UNKNOWN' : 'done');
    expect(run.calls).toHaveLength(15);
  });
});

describe('a replica', () => {
  it('delivers each item once across lost connections and failovers', async () => {
    const run = await started('connected', LONG, counter(150, { everyMs: 7, emits: true }), {});
    for (const round of upTo(6)) {
      await run.pass(150 + round);
      if (round % 3 === 0) await run.engine.restart();
      else run.replica.link.cut();
    }
    expect(await run.ending(3_000)).toBe(150);
    expect(await run.items()).toEqual(upTo(150));
  });

  it('sends items that follow each other closely in one message', async () => {
    const run = await started('connected', {}, async (ctx) => {
      await ctx.sleep(100);
      for (const item of upTo(50)) await ctx.emit(item);
      return NEVER;
    });
    const send = vi.spyOn(run.replica.link, 'send');
    await run.pass(200);
    expect(await run.items()).toEqual(upTo(50));
    expect(send).toHaveBeenCalledTimes(2);
  });

  it('hands a long call over when it closes, any number of times and without losing progress', async () => {
    const run = await started('connected', LONG, counter(20, { emits: true }));
    let { replica } = run;
    for (const _ of upTo(5)) {
      const next = await run.connect();
      await run.engine.must(replica.close().then(success));
      await run.pass(100);
      replica = next;
    }
    expect(await run.ending(5_000)).toBe(20);
    expect(run.calls).toHaveLength(6);
    expect(await run.items()).toEqual(upTo(20));
  });

  it('loses a long call to another while it is unreachable, and aborts it when it returns', async () => {
    const run = await started('connected', LONG, counter(999));
    await run.connect();
    await run.pass(2_200);
    run.replica.isUnreachable = true;
    run.replica.link.cut();
    await run.pass(25_000);
    expect(run.calls.map(({ progress }) => progress)).toEqual([undefined, 4]);
    run.replica.isUnreachable = false;
    await run.pass(7_000);
    expect(run.calls.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  });

  it.each([
    { type: 'items', from: 5, items: [1] },
    { type: 'items', items: 1 },
    { type: 'heartbeat', progress: 'x'.repeat(20_000) },
  ])('fails only its call with a malformed $type message', async (message) => {
    const run = await started('connected', {}, (ctx) => ctx.emit(1).then(() => NEVER));
    const { id } = run.events.find(({ delivery }) => delivery).delivery;
    run.replica.link.send(JSON.stringify({ ...message, id }));
    expect(await run.ending()).toBe('VALUE_UNSUPPORTED');
    expect(run.replica.connections).toBe(1);
  });
});

describe('a call', () => {
  it('can take 40 days', async () => {
    const calls = { work: (_, ctx) => counter(4, { everyMs: 240 * HOUR_MS })(ctx) };
    const tested = await testWorkflow(files.write('flow.ts', SOURCE), {
      input: { timeout: '50d' },
      calls,
    });
    expect(tested.error ?? tested.value).toBe(4);
  });

  it('of a skill is retried without suspending its run each time', async () => {
    const retry = { for: '90s', minMs: 3_000, maxMs: 3_000, jitterRatio: 0 };
    const down = () => failure('HTTP_STATUS', { url: '/rates', status: 503 });
    const run = await started('skill', { retry }, down);
    await run.pass(36_000);
    const { length } = await run.history();
    await run.pass(50_000);
    expect(await run.history()).toHaveLength(length);
    expect(await run.ending(5_000)).toBe('HTTP_STATUS');
    expect(run.calls).toHaveLength(31);
  });

  it('starts without progress in a fork', async () => {
    const run = await started(
      'embedded',
      { retry: { attempts: 20, maxMs: 100 } },
      (ctx) => {
        ctx.heartbeat(ctx.attempt);
        return failsUntil(15)(ctx);
      },
      { effects: 'none' },
    );
    expect(await run.ending(3_000)).toBe(15);
    const fork = await run.engine.must(
      run.engine.control.fork(run.runId, { by: 'ada', from: 'work-1' }),
    );
    await run.pass(3_000);
    expect(await run.engine.outcomeOf(fork)).toMatchObject({ value: 15, attempts: 15 });
    expect(run.calls[15]).toMatchObject({ attempt: 1, progress: undefined });
  });

  it('falls back on the history while notes cannot be written', async () => {
    const run = await started(
      'embedded',
      { retry: { for: '1h', ...EACH_SECOND } },
      failsUntil(20),
      {},
    );
    await run.pass(13_500);
    const { values } = run.engine;
    const { put } = values;
    values.put = async () => failure('JOURNAL_UNAVAILABLE', { reason: 'the disk is full' });
    await run.pass(3_000);
    values.put = put;
    await run.engine.restart();
    expect(await run.ending(5_000)).toBe(20);
    expect(run.calls.map(({ attempt }) => attempt)).toEqual(upTo(20));
  });

  it('is not retried by a previous owner of its run that is still alive', async () => {
    const run = await started(
      'embedded',
      { retry: { for: '1h', ...EACH_SECOND } },
      failsUntil(20),
      {},
    );
    await run.pass(13_500);
    const previous = run.engine.runs;
    run.engine.life = { die: () => undefined };
    await run.engine.restart();
    await run.pass(700);
    previous.drain();
    expect(await run.ending(9_000)).toBe(20);
    expect(run.calls.map(({ attempt }) => attempt)).toEqual(upTo(20));
  });

  it.each([
    ['embedded', { retry: {} }],
    ['embedded', { retry: { for: '400d' } }],
    ['embedded', { heartbeatTimeout: 5 }],
    ['skill', LONG],
    ['skill', { timeout: '11m' }],
  ])('is refused: %s with %j', async (mode, options) => {
    const run = await started(mode, options, () => NEVER);
    expect(await run.ending()).toBe('ARGUMENT_INVALID');
  });
});

it.each(['restart', 'upgrade'])(
  'a paused run records the output of its replica after its %s',
  async (change) => {
    const run = await started('connected', LONG, counter(20, { emits: true }), { effects: 'once' });
    const { engine, runId } = run;
    await engine.must(engine.control.pause(runId, 'ada'));
    await (change === 'restart'
      ? engine.restart()
      : engine.must(engine.control.upgrade(runId, { by: 'ada' })));
    await engine.must(engine.control.signal(runId, 'ping', { by: 'ada' }));
    await run.pass(20_000);
    expect(await run.items()).toEqual(upTo(20));
    expect([(await run.report()).run.state, run.pongs]).toEqual(['paused', []]);
    run.replica.kill();
    await engine.restart();
    await run.connect();
    await engine.must(engine.control.resume(runId));
    expect(await run.ending(2_000)).toBe(20);
    expect(run.calls).toHaveLength(1);
  },
);

it('a retry after a missed heartbeat waits for a replica that is not frozen', async () => {
  const work = ({ attempt }) => (attempt === 1 ? NEVER : attempt);
  const run = await started('connected', { ...LONG, retry: { attempts: 2 } }, work);
  run.replica.link.isBlackHole = true;
  await run.pass(4_000);
  await run.connect();
  expect(await run.ending(4_000)).toBe(2);
});

it.each([
  ['is repeated within seconds each time', LONG, false],
  ['ends a minute after its cancellation', { timeout: '30d' }, true],
])('a long call whose replicas are killed %s', async (_, options, cancels) => {
  const run = await started('connected', options, () => NEVER);
  run.replica.kill();
  const second = await run.connect();
  while (run.calls.length < 2) await run.pass(500);
  second.kill();
  if (cancels) await run.engine.must(run.engine.control.cancel(run.runId, 'ada'));
  else await run.connect();
  expect(await run.ending(cancels ? 62_000 : 11_500)).toBe(cancels ? 'RUN_CANCELLED' : undefined);
  expect(run.calls).toHaveLength(cancels ? 2 : 3);
});

import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { decodeValue, failure, valueIn } from '../../../contracts/index.ts';
import { Retention, RunIndex } from '../../../runs/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { recordingLog } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

let messaging: object;
beforeAll(async () => {
  messaging = valueIn(
    await loadSkillPackage(join(import.meta.dirname, '../../fixtures/workflows/messaging.ts')),
  );
});

const CART = { scenario: 'cart' };
const ADA = { workflow: 'messaging', key: 'ada' };

function setUp(options = {}) {
  const engine = simulatedEngine({ packages: { messaging }, ...options });
  const run = (input, more = {}) =>
    engine.must(engine.start('messaging', { input, ...more }).outcome);
  /** Resolves to the ID of the run that has got the item, or to the code of the refusal. */
  const send = (value, more = {}) =>
    new Promise((resolve) => {
      const request = {
        target: { kind: 'skill', skill: 'messaging' },
        input: CART,
        key: 'ada',
        signal: { name: 'add', value },
        ...more,
      };
      void engine.runs
        .execute(request, ({ runId }) => resolve(runId))
        .then(({ error }) => resolve(error?.code));
    });
  return {
    engine,
    run,
    send,
    add: (value, more = {}) => runOn(engine.time, send(value, more)),
    calls: (calls, more = {}) => run({ scenario: 'calls', calls }, more),
    async endOf(runId) {
      await engine.time.advance(200_000);
      const outcome = await engine.outcomeOf({ runId });
      return outcome?.ok ? outcome.value : outcome?.error.code;
    },
  };
}

describe('ctx.runs', () => {
  it('passes rich values between a parent and the child that it awaits', async () => {
    const echoed = await setUp().run({ scenario: 'family' });
    expect(decodeValue(echoed)).toEqual(new Map([['at', new Date(5)]]));
  });

  it('treats the run of another tenant as missing', async () => {
    const { add, calls, endOf } = setUp();
    const runId = await add('tea');
    const tries = [runId, ADA].flatMap((to) => [
      ['signal', to, 'add', 'x'],
      ['cancel', to],
    ]);
    expect(await calls(tries, { tenant: 'other' })).toEqual(Array(4).fill('RUN_NOT_FOUND'));
    expect(await add('y', { tenant: 'other' })).not.toBe(runId);
    await calls([['signal', ADA, 'add', 'done']]);
    expect(await endOf(runId)).toEqual(['tea']);
    expect(await calls(tries)).toEqual(['RUN_CONFLICT', null, 'RUN_CONFLICT', null]);
  });

  it('refuses bad arguments with an error that the code can catch', async () => {
    const many = Object.fromEntries(Array.from({ length: 33 }, (_, at) => [`l${at}`, 'x']));
    const wrong = [
      ['start', 'messaging', {}, { grants: {} }],
      ['start', 'messaging', {}, { signal: { name: 'add' } }],
      ['start', 'messaging', {}, { labels: { 'skein/parent': 'x' } }],
      ['signal', ADA, 'skein/callback-1'],
      ['signal', { child: 1 }, 'add'],
      ['cancel'],
      ...[{ 'skein/first': null }, { a: 1 }, { a: 'x'.repeat(256) }, many, 'a'].map((each) => [
        'setLabels',
        each,
      ]),
    ];
    const codes = await setUp().calls([...wrong, ['start', 'hello']]);
    expect(codes).toEqual([...wrong.map(() => 'ARGUMENT_INVALID'), 'SKILL_REFUSED']);
  });

  it('waits for the tenant’s rate limit, fails at its concurrency quota, and still reaches a run by its key', async () => {
    const { calls, engine } = setUp({ tenants: { default: { runsAtOnce: 2, runsPerSecond: 1 } } });
    const [first, ...later] = await calls(
      ['ada', 'bob', 'ada'].map((key) => ['start', 'messaging', CART, { key }]),
    );
    expect(later).toEqual(['QUOTA_EXCEEDED', { runId: first.runId, isNew: false }]);
    const [started, starter] = await engine.list();
    expect(started.startedAtMs - starter.startedAtMs).toBeGreaterThanOrEqual(1_000);
  });

  it('starts runs under their flow control', async () => {
    const { run, endOf } = setUp();
    const [one, other] = await run({ scenario: 'limited' });
    expect(Math.abs((await endOf(one.runId)) - (await endOf(other.runId)))).toBeGreaterThanOrEqual(
      60_000,
    );
  });

  it('gives nothing to submitted code', async () => {
    const manifest = { ...messaging.manifest, workflow: { sealed: true } };
    const { run } = setUp({ packages: { messaging: { ...messaging, manifest } } });
    const calls = [
      ['start', 'messaging'],
      ['signal', ADA, 'add'],
      ['cancel', ADA],
      ['setLabels', {}],
    ];
    expect(await run({ scenario: 'calls', calls, source: '', tools: [] })).toEqual(
      Array(4).fill('CAPABILITY_DENIED'),
    );
  });

  it('outlasts an outage in which replies are lost, and keeps the order', async () => {
    const { engine, endOf } = setUp();
    const { deliver } = engine.control;
    engine.control.deliver = async (delivery) => {
      const delivered = await deliver(delivery);
      return engine.time.clock.monotonicMs() < 70_000
        ? failure('CLUSTER_UNAVAILABLE', { reason: 'a test' })
        : delivered;
    };
    const shop = engine.start('messaging', { input: { scenario: 'shop', items: [1, 2, 'done'] } });
    const [{ runId }] = await endOf(shop.runId);
    expect(await endOf(runId)).toEqual([1, 2]);
  });

  it('does not cancel the next run of a key when a cancellation is repeated', async () => {
    const { engine, add, calls, endOf } = setUp();
    const first = await add('tea');
    const { deliver } = engine.control;
    const sent = [];
    engine.control.deliver = (delivery) => sent.push(delivery) && deliver(delivery);
    await calls([['cancel', ADA]]);
    expect(await endOf(first)).toBe('RUN_CANCELLED');
    const second = await add('done');
    await engine.must(deliver(sent[0]));
    expect(await endOf(second)).toEqual([]);
  });
});

describe('signal-with-start', () => {
  it('starts one run for concurrent senders', async () => {
    const { engine, send, add, endOf } = setUp();
    const ids = await runOn(engine.time, Promise.all([1, 2, 3].map((item) => send(item))));
    await add('done');
    expect(new Set(ids).size).toBe(1);
    expect(await endOf(ids[0])).toEqual([1, 2, 3]);
  });

  it('recognises a repeat after the key has passed to another run', async () => {
    const { add, endOf } = setUp();
    const once = (item) => add(item, { idempotencyKey: item });
    const first = await once('tea');
    await once('done');
    await endOf(first);
    expect(await once('done')).toBe(first);
    const second = await once('milk');
    expect([await once('tea'), await once('done')]).toEqual([first, first]);
    expect(await add('jam', { idempotencyKey: 'tea' })).toBe('IDEMPOTENCY_KEY_REUSED');
    await add('done');
    expect(await endOf(second)).toEqual(['milk']);
  });

  it('gives the signals that a run did not read to a new one, with their sender’s input', async () => {
    const { engine, add, endOf } = setUp();
    const first = await add('done');
    expect(await add('tea', { input: { ...CART, items: ['own'] } })).toBe(first);
    await add('done');
    expect(await endOf(first)).toEqual([]);
    const [second] = await engine.list({ label: 'skein/business-key=ada' });
    expect(await endOf(second.runId)).toEqual(['own', 'tea']);
  });

  it('starts only one run for a signal that the code never reads', async () => {
    const { engine, add, endOf } = setUp();
    const first = await add('done');
    await add('tea', { input: { scenario: 'calls', calls: [] } });
    await endOf(first);
    expect((await engine.list()).map(({ state }) => state)).toEqual(['succeeded', 'succeeded']);
  });

  it('finds a paused continuation, and starts afresh once retention has deleted the runs', async () => {
    const { engine, add, endOf } = setUp();
    const {
      journal,
      contents,
      index,
      control,
      time: { clock, timers },
    } = engine;
    const keep = { succeededMs: 300_000, failedMs: 300_000 };
    new Retention({ journal, contents, index, clock, timers, keep, log: recordingLog().log });
    const first = await add('roll');
    await add('roll');
    await engine.time.advance(3_600_000);
    await engine.must(control.pause(first, 'ops'));
    for (const item of ['tea', 'done']) await add(item);
    await engine.must(control.resume(first));
    expect(await endOf(first)).toEqual(['tea']);
    await engine.time.advance(3_600_000);
    expect(await engine.list()).toEqual([]);
    expect(await endOf(await add('done'))).toEqual([]);
  });

  it('names the run of the key to a caller that is interrupted', async () => {
    const { engine, add } = setUp();
    const runId = await add('tea');
    const { outcome } = engine.start('messaging', { key: 'ada', runId: undefined });
    await engine.time.advance(10_000);
    engine.runs.drain();
    expect(await runOn(engine.time, outcome)).toMatchObject({
      runId,
      error: { code: 'RUN_INTERRUPTED' },
    });
  });

  it('refuses to retry a failed run whose key a later one has', async () => {
    const { engine, add, endOf } = setUp();
    const failed = await add('poison');
    await endOf(failed);
    await engine.must(engine.control.retry(failed, { by: 'ops' }));
    await endOf(failed);
    const next = await add('tea');
    await expect(engine.must(engine.control.retry(failed, { by: 'ops' }))).rejects.toThrow(next);
  });

  it('refuses a request that it cannot carry out, and starts nothing', async () => {
    const { engine, add } = setUp();
    for (const wrong of [
      { key: undefined },
      { key: '' },
      { key: '\ud800' },
      { runId: 'run-0123456789abcdef' },
      { target: { kind: 'skill', skill: 'hello' } },
    ])
      expect(await add('tea', wrong)).toBe('ARGUMENT_INVALID');
    expect(await add('x'.repeat(2 ** 21))).toBe('SKILL_INPUT_TOO_LARGE');
    expect(await engine.list()).toEqual([]);
  });
});

it('keeps the labels that a run sets through a restart, a continuation and a rebuild of the index', async () => {
  const { engine, endOf } = setUp();
  const { runId } = engine.start('messaging', {
    input: { scenario: 'labels' },
    labels: { draft: 'yes' },
  });
  await endOf(runId);
  expect(await engine.list({ label: 'stage=first' })).toMatchObject([{ runId }]);
  await engine.restart();
  await engine.must(engine.control.signal(runId, 'go', { by: 'ops' }));
  await endOf(runId);
  const rebuilt = new RunIndex(engine.journal, engine.time.timers);
  const listed = await engine.must(rebuilt.search({ limit: 9, withLabels: true }));
  expect(listed.map(({ labels }) => labels.sort())).toEqual([
    ['kept=yes', `skein/first=${runId}`, 'skein/flow=true', 'stage=last'],
    ['kept=yes', 'skein/flow=true', 'stage=first'],
  ]);
});

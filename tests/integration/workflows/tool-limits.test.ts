/** The limits, pauses and breakers of embedded and connected tools, on virtual time. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { checkTools } from '../../../actors/workflow/tool-definitions.ts';
import { SkeinHttpError } from '../../../api/client/http-error.ts';
import { sleep, success, valueIn } from '../../../contracts/index.ts';
import { testWorkflow } from '../../../entry/testing.ts';
import { currentWaitsOf, DependencyControl, reportRun } from '../../../runs/index.ts';
import { readHello } from '../../../runs/tools/replica-messages.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { OWNER, simulatedReplicas } from '../../support/simulated-replicas.ts';
import { workflowFiles } from '../../support/workflows.ts';

const BODY = "return ctx.call('work', input.value, input.options);";
const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  const load = async (name, body, options?) => {
    packages[name] = valueIn(await loadSkillPackage(files.make(body, { name, options })));
  };
  await load('flow', BODY);
  await load(
    'paced',
    "await Promise.all([ctx.call('work', 'a'), ctx.call('work', 'b')]); return ctx.call('work', 'c');",
    "{ rateLimit: { limit: 2, per: '1s' } }",
  );
});
afterAll(files.remove);

const EVERYONE = { tenants: ['*'] };
const RETRY = { retry: { attempts: 3, minMs: 10, jitterRatio: 0 } };
const mostWithin = (calls, periodMs) =>
  Math.max(
    ...calls.map(
      ({ atMs: from }) => calls.filter(({ atMs }) => atMs >= from && atMs < from + periodMs).length,
    ),
  );

/** `act` is the body of the tool, which first takes `forMs`. */
async function setUp(kind, limits = {}, { forMs = 0, act = (value) => value, ...node } = {}) {
  const calls = [];
  const busy = { now: 0, most: 0 };
  const work = {
    ...limits,
    effects: 'idempotent',
    run: async (value, ctx) => {
      calls.push({ value, atMs: time.clock.monotonicMs(), tenant: ctx.tenant });
      busy.most = Math.max(busy.most, ++busy.now);
      if (forMs > 0) await sleep(time.timers, forMs);
      busy.now--;
      return act(value, ctx);
    },
  };
  const embedded = kind === 'embedded' ? { work } : {};
  const simulated = simulatedReplicas({ packages, tools: embedded, ...node });
  const { engine, time, tools } = simulated;
  const serve = (more = {}) =>
    simulated.connect({ work }, { grant: EVERYONE, concurrency: 100, ...more });
  const replica = kind === 'connected' ? await serve() : undefined;
  const start = async (values, { options, name = 'flow', ...more } = {}) => {
    const runs = values.map((value) => engine.start(name, { input: { value, options }, ...more }));
    await time.advance(50);
    return runs;
  };
  const reportOf = ({ runId }) => {
    const waits = currentWaitsOf(engine.limiter, tools());
    return engine.must(reportRun(runId, engine.journal, engine.index, {}, engine.values, waits));
  };
  const control = (others = {}) =>
    new DependencyControl({
      limiter: engine.limiter,
      known: async (owner) => success([{ owner, name: 'work', limits }]),
      awaitingReplicas: () => new Map(),
      others: () => [],
      ...others,
    });
  const outcomesOf = async (runs) => {
    const outcomes = [];
    for (const run of runs) outcomes.push(await engine.outcomeOf(run));
    return outcomes;
  };
  const reasonOf = async (run) => (await reportOf(run)).waits[0]?.reason;
  return {
    ...simulated,
    calls,
    busy,
    work,
    replica,
    serve,
    start,
    reportOf,
    reasonOf,
    control,
    outcomesOf,
  };
}

const numbers = (count, from = 0) => Array.from({ length: count }, (_, at) => from + at);

it.each([
  [{}, 2],
  [{ concurrency: { limit: 5 } }, 2],
  [{ concurrency: { limit: 1 } }, 1],
])(
  "the concurrency of an embedded node bounds a tool with %o, and waiting spends no call's timeout",
  async (limits, most) => {
    const node = { forMs: 10_000, toolConcurrency: 2 };
    const made = await setUp('embedded', limits, node);
    const { engine, time, busy, start, control, outcomesOf } = made;
    const runs = await start(numbers(8), { options: { timeout: '11s' } });
    expect(await engine.must(control().list('default'))).toMatchObject([{ name: 'work' }]);
    await time.advance(80_000 / most + 2_000);
    expect(await outcomesOf(runs)).toMatchObject(runs.map(() => ({ ok: true, attempts: 1 })));
    expect(busy.most).toBe(most);
  },
);

describe.each(['embedded', 'connected'])('the limits of a tool that is %s', (kind) => {
  it('bound its concurrent calls, and waiting spends neither the timeout nor attempts', async () => {
    const { time, busy, start, reportOf, outcomesOf } = await setUp(
      kind,
      { concurrency: { limit: 2 } },
      { forMs: 3_000 },
    );
    const runs = await start(numbers(8), { options: { timeout: '4s' } });
    await time.advance(5_500);
    expect(await reportOf(runs[7])).toMatchObject({
      run: { state: 'waiting', code: 'OVERLOADED' },
      waits: [{ kind: 'tool', name: 'work', reason: 'concurrency' }],
    });
    await time.advance(7_000);
    expect(await outcomesOf(runs)).toMatchObject(runs.map(() => ({ ok: true, attempts: 1 })));
    expect(busy.most).toBe(2);
  });

  it('bound the rate of its calls, retries included, across a restart of the node', async () => {
    const act = (value, { attempt }) => (attempt > 1 ? value : Promise.reject(new Error('again')));
    const { engine, time, calls, start, reasonOf, outcomesOf } = await setUp(
      kind,
      { rateLimit: { limit: 3, per: '10s' } },
      { act },
    );
    const runs = await start(numbers(6), { options: RETRY });
    expect(await reasonOf(runs[5])).toBe('rateLimit');
    await time.advance(6_000);
    await engine.restart();
    await time.advance(25_000);
    expect((await outcomesOf(runs)).map((outcome) => outcome?.ok)).toEqual(runs.map(() => true));
    expect([calls.length, mostWithin(calls, 10_000)]).toEqual([12, 3]);
  });

  it('apply to each key of the input, and a key that waits holds back no other', async () => {
    const { time, calls, start } = await setUp(kind, {
      concurrency: { limit: 1 },
      rateLimit: { limit: 1, per: '1m', key: 'to.id' },
    });
    await start([7, '7', 7, 8, undefined, undefined].map((id) => ({ to: { id } })));
    await time.advance(1_000);
    expect(calls.map(({ value }) => value.to.id)).toEqual([7, 8, undefined]);
  });

  it('let tenants take turns', async () => {
    const { time, calls, start } = await setUp(kind, { concurrency: { limit: 1 } }, { forMs: 200 });
    await start(numbers(6), { tenant: 'busy' });
    await start(numbers(2), { tenant: 'quiet' });
    await time.advance(3_000);
    expect(calls.map(({ tenant }) => tenant[0]).join('')).toBe('bbqbqbbb');
  });

  it('let a waiting call be cancelled, which uses nothing of them', async () => {
    const { engine, time, calls, start, outcomesOf } = await setUp(kind, {
      rateLimit: { limit: 1, per: '10s' },
    });
    const runs = await start(numbers(3));
    await time.advance(6_000);
    await engine.must(engine.control.cancel(runs[1].runId, 'test'));
    await time.advance(4_500);
    expect(calls.map(({ value }) => value)).toEqual([0, 2]);
    expect((await outcomesOf(runs))[1].error.code).toBe('RUN_CANCELLED');
  });

  it('count a call that has timed out while it may still be executing', async () => {
    const { time, busy, calls, start } = await setUp(
      kind,
      { concurrency: { limit: 1 } },
      { forMs: 3_000 },
    );
    await start(numbers(2), { options: { timeout: '1s' } });
    await time.advance(10_000);
    expect([calls.length, busy.most]).toEqual([2, 1]);
  });
});

describe.each(['embedded', 'connected'])('a tool without limits that is %s', (kind) => {
  it('records no wait', async () => {
    const { start } = await setUp(kind);
    const [{ events }] = await start([1]);
    const types = events.map(({ type }) => type);
    expect(types).toContain('run.completed');
    expect(types).not.toContain('step.paused');
  });

  it('delays all callers by the Retry-After that it throws, across a restart', async () => {
    const limited = Object.assign(new Error('slow down'), { retryAfterMs: 30_000 });
    const act = (value) => (value === 'first' ? Promise.reject(limited) : value);
    const { engine, time, calls, start, reasonOf } = await setUp(kind, {}, { act });
    await start(['first']);
    const [run] = await start(['second'], { tenant: 'other' });
    expect(await reasonOf(run)).toBe('retryAfter');
    await engine.restart();
    await time.advance(31_000);
    expect(calls[1].atMs - calls[0].atMs).toBeGreaterThanOrEqual(30_000);
  });

  it("delays no other caller when Skein's own client has met a tenant's quota", async () => {
    const problem = { code: 'QUOTA_EXCEEDED', status: 429, detail: 'over quota', retryable: true };
    const refused = new SkeinHttpError({ ...problem, retryAfterMs: 30_000 });
    const act = (value) => (value === 'first' ? Promise.reject(refused) : value);
    const { calls, start } = await setUp(kind, {}, { act });
    await start(['first']);
    await start(['second'], { tenant: 'other' });
    expect(calls).toHaveLength(2);
  });

  it('stays paused across a restart, until an operator resumes it', async () => {
    const { engine, time, calls, start, reasonOf, control, outcomesOf } = await setUp(kind);
    await engine.must(control().setPaused('default', 'work', 'ada'));
    const runs = await start([1, 2]);
    await engine.restart();
    await time.advance(60_000);
    expect([calls.length, await reasonOf(runs[0])]).toEqual([0, 'paused']);
    expect(await engine.must(control().list('default'))).toMatchObject([
      { name: 'work', state: 'paused', pausedBy: 'ada', waiting: 2 },
    ]);
    await engine.must(control().setPaused('default', 'work', undefined));
    await time.advance(100);
    expect(await outcomesOf(runs)).toMatchObject([{ ok: true }, { ok: true }]);
  });

  it('is reported with the tenants whose calls are held, the one with the most first', async () => {
    const act = () => Promise.reject(new Error('down'));
    const { engine, time, start } = await setUp(kind, {}, { act });
    await start(numbers(21), { options: RETRY, tenant: 'south' });
    await start(numbers(25), { options: RETRY, tenant: 'north' });
    await time.advance(3_000);
    expect(engine.limiter.failing).toEqual([
      { owner: 'default', name: 'work', callers: ['north', 'south'] },
    ]);
  });

  it('gets a trickle of probes while it keeps failing, also after a restart', async () => {
    let isDown = true;
    const act = (value, { tenant }) =>
      isDown && tenant === 'default' ? Promise.reject(new Error('down')) : value;
    const { engine, time, calls, start, reasonOf, outcomesOf } = await setUp(kind, {}, { act });
    const runs = await start(numbers(25), { options: RETRY });
    await time.advance(100);
    const before = calls.length;
    await time.advance(6_000);
    await engine.restart();
    await time.advance(6_000);
    expect(calls.length - before).toBeLessThanOrEqual(12);
    expect(await reasonOf(runs[12])).toBe('failing');
    expect(engine.limiter.failing).toEqual([
      { owner: 'default', name: 'work', callers: ['default'] },
    ]);
    expect(await outcomesOf(await start([1], { tenant: 'other' }))).toMatchObject([{ ok: true }]);
    isDown = false;
    await time.advance(2_500);
    expect(await outcomesOf(runs)).toMatchObject(runs.map(() => ({ ok: true })));
    expect(engine.limiter.failing).toEqual([]);
  });

  it.each([
    { retry: RETRY.retry, withinMs: 63_000 },
    { retry: { for: '3s' }, withinMs: 5_000 },
  ])('lets calls with $retry fail in time, however many are held', async ({ retry, withinMs }) => {
    const act = () => Promise.reject(new Error('down'));
    const { time, calls, start, outcomesOf } = await setUp(kind, {}, { act });
    const first = await start(numbers(40), { options: { retry } });
    await time.advance(500);
    const runs = [...first, ...(await start(numbers(10, 40), { options: { retry } }))];
    await time.advance(withinMs);
    const made = calls.length;
    await time.advance(5_000);
    expect(calls).toHaveLength(made);
    expect(await outcomesOf(runs)).toMatchObject(runs.map(() => ({ ok: false })));
  });

  it('keeps holding calls whose retries would last longer', async () => {
    const act = () => Promise.reject(new Error('down'));
    const { time, calls, start } = await setUp(kind, {}, { act });
    await start(numbers(25), { options: { retry: { for: '1h', maxMs: 100 } } });
    await time.advance(90_000);
    expect(calls.length).toBeLessThanOrEqual(25 + 90);
  });

  it('holds back no healthy call because one input keeps failing', async () => {
    const act = (value) => (value === 'bad' ? Promise.reject(new Error('no')) : value);
    const { time, start, outcomesOf } = await setUp(kind, {}, { act });
    await start(Array(25).fill('bad'), { options: RETRY });
    await time.advance(100);
    const [{ events }] = await start(['good']);
    expect(events.map(({ type }) => type)).not.toContain('step.paused');
    expect(await outcomesOf([events[0]])).toMatchObject([{ ok: true }]);
  });

  it('probes with another key while a probe waits for the limit of its own', async () => {
    let answer = () => Promise.reject(new Error('down'));
    const { time, start, outcomesOf } = await setUp(
      kind,
      { concurrency: { limit: 1, key: 'to' } },
      { act: ({ to }) => (to === 'bad' ? answer() : to) },
    );
    await start(
      numbers(25).map((id) => ({ to: 'bad', id })),
      { options: RETRY },
    );
    await time.advance(900);
    answer = () => new Promise(() => undefined);
    await time.advance(3_000);
    const runs = await start([{ to: 'good' }]);
    await time.advance(2_500);
    expect(await outcomesOf(runs)).toMatchObject([{ ok: true }]);
  });

  it('is not held back by failures that no caller retries, such as refused inputs', async () => {
    const act = () => Promise.reject(new Error('invalid row'));
    const { time, calls, start } = await setUp(kind, {}, { act });
    await start(numbers(30));
    await start(numbers(30));
    await time.advance(200);
    expect(calls).toHaveLength(60);
  });

  it('does not delay the retries of a few failing calls', async () => {
    const act = () => Promise.reject(new Error('no'));
    const { time, start, outcomesOf } = await setUp(kind, {}, { act });
    const options = { retry: { attempts: 6, minMs: 10, maxMs: 10 } };
    const runs = await start(numbers(8), { options });
    await time.advance(200);
    expect(await outcomesOf(runs)).toMatchObject(runs.map(() => ({ ok: false, attempts: 6 })));
  });
});

describe('a connected tool with limits', () => {
  it('gets no burst after an outage of its replicas, or after one was frozen', async () => {
    const { time, calls, replica, serve, start, reasonOf } = await setUp('connected', {
      rateLimit: { limit: 2, per: '1s' },
    });
    replica.kill();
    await time.advance(50);
    const runs = await start(numbers(12));
    await time.advance(10_000);
    expect(await reasonOf(runs[0])).toBe('noReplica');
    const { link } = await serve();
    await time.advance(1_500);
    link.isBlackHole = true;
    await time.advance(4_000);
    link.cut();
    await time.advance(10_000);
    expect([calls.length, mostWithin(calls, 1_000)]).toEqual([12, 2]);
  });

  it('counts the calls that its replicas still execute after a restart of the node', async () => {
    const { engine, time, busy, calls, start } = await setUp(
      'connected',
      { concurrency: { limit: 2 } },
      { forMs: 40_000 },
    );
    await start(numbers(4));
    await engine.restart();
    await time.advance(41_000);
    expect([calls.length, busy.most]).toEqual([4, 2]);
  });

  it('leaves the slots of its replica to other tools while its calls wait', async () => {
    const { tools, replica, serve, start } = await setUp('connected', {
      rateLimit: { limit: 1, per: '1h' },
    });
    replica.kill();
    await serve({ concurrency: 1, via: [OWNER] });
    await start(numbers(3));
    expect(tools().slots.take({ tool: 'work', tenant: 'default' })).toBeDefined();
  });

  it("shares no limit with another tenant's tool of the same name", async () => {
    const { calls, replica, serve, start } = await setUp('connected', {
      rateLimit: { limit: 1, per: '1h' },
    });
    replica.kill();
    for (const tenant of ['a', 'b']) {
      await serve({ grant: { tenant, tenants: [tenant] } });
      await start([1, 2], { tenant });
    }
    expect(calls.map(({ tenant }) => tenant)).toEqual(['a', 'b']);
  });

  it('is listed for the tenant that serves it, and not for those that it serves', async () => {
    const { engine, time, tools, serve } = await setUp('embedded');
    (await serve({ grant: { tenant: 'default', tenants: ['default', 'a'] } })).kill();
    await time.advance(50);
    expect(await engine.must(tools().toolsOf('default'))).toMatchObject([{ name: 'work' }]);
    expect(await engine.must(tools().toolsOf('a'))).toEqual([]);
  });

  it('applies the limits of a new deploy to the calls that wait', async () => {
    const { time, calls, connect, work, start } = await setUp('connected', {
      rateLimit: { limit: 1, per: '1d' },
    });
    await start(numbers(3));
    await time.advance(6_000);
    await connect({ work: { ...work, rateLimit: { limit: 5, per: '1d' } } }, { grant: EVERYONE });
    await time.advance(100);
    expect(calls).toHaveLength(3);
  });

  it.each([
    ['removes its limit', undefined],
    ['gives its limit a key', { limit: 1, per: '1d', key: 'id' }],
  ])('releases the calls of suspended runs when a deploy %s', async (_, rateLimit) => {
    const { time, calls, connect, work, replica, start } = await setUp('connected', {
      rateLimit: { limit: 1, per: '1d' },
    });
    await start(numbers(3).map((id) => ({ id })));
    await time.advance(6_000);
    await connect({ work: { ...work, rateLimit } }, { grant: EVERYONE });
    void replica.close();
    await time.advance(1_000);
    expect(calls).toHaveLength(3);
  });

  it('keeps the limits of the newer replica when an older one reconnects', async () => {
    const { time, calls, connect, work, replica, start } = await setUp('connected', {
      rateLimit: { limit: 100, per: '1d' },
    });
    await connect({ work: { ...work, rateLimit: { limit: 1, per: '1d' } } }, { grant: EVERYONE });
    replica.link.cut();
    await time.advance(1_000);
    await start(numbers(3));
    expect(calls).toHaveLength(1);
  });
});

describe('a waiting call', () => {
  it('reports what it waits for now, although its run is suspended', async () => {
    const { time, replica, serve, start, reasonOf } = await setUp(
      'connected',
      {},
      { forMs: 60_000 },
    );
    replica.kill();
    const single = await serve({ concurrency: 1 });
    const [, run] = await start([1, 2]);
    await time.advance(6_000);
    expect(await reasonOf(run)).toBe('busyReplicas');
    single.main.block();
    await time.advance(10_000);
    expect(await reasonOf(run)).toBe('busyReplicas');
    single.kill();
    await time.advance(100);
    expect(await reasonOf(run)).toBe('noReplica');
  });
});

describe("a workflow's rate limit", () => {
  it.each(['missing', 'paused'])(
    'holds for the first calls of the runs that were admitted while their tool was %s',
    async (fault) => {
      const { engine, time, calls, replica, serve, start, control } = await setUp('connected');
      const pause = (by) => engine.must(control().setPaused('default', 'work', by));
      await (fault === 'missing' ? replica.kill() : pause('ada'));
      await start(numbers(12), { name: 'paced' });
      await time.advance(10_000);
      await (fault === 'missing' ? serve() : pause(undefined));
      await time.advance(6_000);
      expect(calls).toHaveLength(36);
      for (const step of ['a', 'b'])
        expect(
          mostWithin(
            calls.filter(({ value }) => value === step),
            1_000,
          ),
        ).toBe(2);
    },
  );
});

describe('an invalid limit', () => {
  const run = () => undefined;
  it.each([
    [{ concurrency: 5 }, 'concurrency'],
    [{ concurrency: { limit: 0 } }, 'concurrency/limit'],
    [{ concurrency: { limit: 1, per: '1s' } }, 'concurrency/per'],
    [{ rateLimit: { limit: 1 } }, 'rateLimit/per'],
    [{ rateLimit: { limit: 1, per: 'a second' } }, 'rateLimit/per'],
    [{ rateLimit: { limit: 1, per: '1s', key: () => 1 } }, 'rateLimit/key'],
  ])('%j is refused at %s', (limits, field) => {
    expect(checkTools({ work: { run, ...limits } }).pointer).toBe(`/work/${field}`);
  });

  it('is refused in a hello', () => {
    const tools = { work: { rateLimit: { limit: 1, per: 0 } } };
    const identity = { instance: 'replica-1', connection: 1, name: 'shop', concurrency: 1 };
    const hello = { type: 'hello', protocol: 1, ...identity, tools, calls: [] };
    expect(readHello(JSON.stringify(hello)).error.details.pointer).toBe(
      '/tools/work/rateLimit/per',
    );
  });
});

describe('a pause', () => {
  it('is refused for an unknown name, and while a node of an earlier release would ignore it', async () => {
    const { time, control } = await setUp('embedded');
    const error = { code: 'ARGUMENT_INVALID', details: { pointer: '/method' } };
    const old = { others: () => ['n-old'], callOther: async () => ({ ok: false, error }) };
    const refusals = [
      control().setPaused('default', 'wrok', 'ada'),
      control(old).setPaused('default', 'work', 'ada'),
    ];
    await time.advance(10);
    expect((await Promise.all(refusals)).map((each) => each.error.message)).toEqual([
      expect.stringContaining('wrok'),
      expect.stringContaining('earlier release'),
    ]);
  });
});

describe('the test kit', () => {
  it('applies the limits of a tool', async () => {
    const file = files.make(
      "const fromMs = Date.now(); await Promise.all([1, 2, 3].map((n) => ctx.call('work', n))); return Date.now() - fromMs;",
    );
    const work = { run: () => null, rateLimit: { limit: 1, per: '1m' } };
    const { value } = await testWorkflow(file, { calls: { work } });
    expect(Math.round(value / 60_000)).toBe(2);
  });
});

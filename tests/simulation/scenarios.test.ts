/** A user's scenario on simulated nodes: the real engine, virtual time and the scenario's own code. */
import assert from 'node:assert/strict';
import { randomUUID, randomUUIDv7, scrypt } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { connect as dial } from 'node:net';
import { setInterval as every, scheduler, setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { ScenarioFailed, scenario, testScenario } from '../../entry/testing.ts';
import { folderWith, removeFolders, WORKFLOW } from '../integration/deployments/shop.ts';
import { refusingHost } from '../support/own-addresses.ts';
import { builtApplication, folderOf, idempotent, recordingTools } from '../support/scenarios.ts';

const DAY_MS = 86_400_000;
const kept = { scrypt: promisify(scrypt), gzip: promisify(gzip), sleep: promisify(setTimeout) };
const refusing = new URL(`http://${await refusingHost()}`);
const { play, sweep } = await builtApplication('workflows');
const placeOrder = async (app, { id }) => (await app.start('order', id, { id })).result();

/** Runs one client, and returns what it returned. */
async function resultOf(load, code = {}, options = {}) {
  let result: unknown;
  const { violations } = await play(
    () => ({
      tools: recordingTools([]),
      ...code,
      load: async (app, client) => {
        result = await load(app, client);
      },
    }),
    options,
  );
  expect(violations).toEqual([]);
  return result;
}

describe('the application', () => {
  it('runs workflows that call tools and actors, also on three nodes', async () => {
    for (const nodes of [1, 3]) {
      const calls = [];
      const tools = recordingTools(calls);
      expect(await resultOf(placeOrder, { tools }, { nodes })).toBe(1);
      expect(calls).toEqual(['charge 1', 'ship 1']);
    }
  });

  it.each([true, false])(
    'freezes the context of its runs, and never that of the test, as reuseContext says: %s',
    async (reuseContext) => {
      const workflows = folderWith({
        'look.ts': `${WORKFLOW}export default workflow('look', async () => Object.isFrozen(Math));`,
      });
      const seen = [];
      const load = async (app) => void seen.push(await (await app.start('look', null)).result());
      const invariants = { hasLooked: () => assert.ok(seen.length > 0) };
      const declared = scenario({
        workflows,
        reuseContext,
        clients: 1,
        setUp: () => ({ load, invariants }),
      });
      await testScenario(declared, { faults: [], seeds: 1 }).finally(removeFolders);
      expect(new Set(seen)).toEqual(new Set([reuseContext]));
      expect([Function.prototype, Object.prototype].map(Object.isFrozen)).toEqual([false, false]);
    },
  );

  it('starts a workflow from a reminder after thirty days, at the right time', async () => {
    const mailed = [];
    const tools = { mail: () => void mailed.push(Date.now()) };
    const setAtMs = await resultOf(
      async (app) => {
        await app.actor('account', 'ada').call.renewIn(30 * DAY_MS);
        const nowMs = Date.now();
        await sleep(31 * DAY_MS);
        return nowMs;
      },
      { tools },
    );
    expect(mailed.map((atMs) => Math.round((atMs - setAtMs) / 10_000))).toEqual([30 * 8_640]);
  });

  it('fires a daily schedule on each day', async () => {
    const days = [];
    const tools = { mail: () => void days.push(new Date().toISOString().slice(0, 16)) };
    const before = (app) =>
      app.schedules.set('daily', { workflow: 'thank', cron: '0 9 * * *', input: 'all' });
    await resultOf(() => sleep(3 * DAY_MS), { tools, before });
    expect(days).toEqual(['2026-01-01T09:00', '2026-01-02T09:00', '2026-01-03T09:00']);
  });

  it("delivers events under a workflow's flow control", async () => {
    const open = { now: 0, most: 0, all: 0 };
    const mail = async () => {
      open.most = Math.max(open.most, ++open.now);
      await sleep(1_000);
      open.now--;
      open.all++;
    };
    const load = (app) => Promise.all(['a', 'b', 'c'].map((id) => app.publish('paid', id)));
    await resultOf(load, { tools: { mail } });
    expect(open).toEqual({ now: 0, most: 1, all: 3 });
  });

  it("obeys a tool's rate limit", async () => {
    const seconds = [];
    const run = () => void seconds.push(performance.now() / 1_000);
    const tools = { ...recordingTools([]), ship: { run, rateLimit: { limit: 1, per: '10s' } } };
    await resultOf((app) => Promise.all(['a', 'b'].map((id) => placeOrder(app, { id }))), {
      tools,
    });
    expect(seconds[1] - seconds[0]).toBeGreaterThan(9.9);
  });

  it('answers signals, updates, queries and the status of a run', async () => {
    const seen = await resultOf(async (app) => {
      const run = await app.start('inbox', undefined, { id: 'box', labels: { a: 'b' } });
      await run.signal('note', new Date(0));
      const count = await run.update('note', 'second');
      const [notes, { labels }] = [await run.query('notes'), await run.status()];
      await run.signal('close');
      return { count, notes, labels, result: await run.result() };
    });
    const notes = [new Date(0), 'second'];
    expect(seen).toEqual({ count: 2, notes, labels: { a: 'b' }, result: notes });
  });

  it('gets the errors of skein/app', async () => {
    const errors = await resultOf(async (app) => {
      const failed = await app.start('fail', 1, { id: 'x' });
      const attempts = [
        failed.result(),
        app.start('fail', 2, { id: 'x' }),
        app.start('nothing'),
        app.run('y').signal('go'),
        app.actor('account', 'ada').call.nothing(),
        (async () => app.run('x').stream().next())(),
      ];
      const ends = await Promise.allSettled(attempts);
      return ends.map(({ reason }) => reason.code ?? `${reason.name}: ${reason.message}`);
    });
    expect(errors).toEqual([
      'RangeError: sold out',
      'IDEMPOTENCY_KEY_REUSED',
      'SKILL_NOT_FOUND',
      'RUN_NOT_FOUND',
      'MESSAGE_UNHANDLED',
      'ARGUMENT_INVALID',
    ]);
  });

  it("sends a workflow's fetch to the scenario's", async () => {
    const fetch = (request) =>
      Response.json({ host: new URL(request.url).host, path: new URL(request.url).pathname });
    const load = async (app) => (await app.start('price', 'tea')).result();
    expect(await resultOf(load, { fetch })).toEqual({ host: 'prices.invalid', path: '/tea' });
  });

  it('keeps the actors and runs of a single node through a crash', async () => {
    const faults = [{ fault: 'crash-node', atMs: 1_500, forMs: 300 }];
    const load = async (app) => {
      await placeOrder(app, { id: 'a' });
      await sleep(3_000);
      return [await app.run('a').result(), await app.actor('account', 'a').call.add(1)];
    };
    expect(await resultOf(load, {}, { faults })).toEqual([1, 2]);
  });
});

describe("the scenario's own code", () => {
  const draws = async (app) => {
    await app.actor('account', 'a').call.read();
    await sleep(Math.random() * 1_000);
    await crypto.subtle.digest('SHA-256', await readFile(import.meta.filename));
    const times = [
      Date.now(),
      new Date(),
      process.hrtime.bigint(),
      randomUUIDv7(),
      Temporal.Now.plainDateTimeISO().toString(),
    ];
    return [Math.random(), randomUUID(), crypto.randomUUID(), ...times];
  };

  it('gets time and randomness from the seed, also after reading a file', async () => {
    const [first, again] = [await resultOf(draws), await resultOf(draws)];
    const other = await resultOf(draws, {}, { seed: 2 });
    expect(again).toEqual(first);
    for (const [at, value] of first.entries()) expect(other[at]).not.toEqual(value);
  });

  it('takes no virtual time for work on the thread pool, and exactly that of a wait', async () => {
    const fetch = () => sleep(5_000, new Response());
    const waits = [
      () => kept.scrypt('a', 'b', 8),
      () => kept.gzip(Buffer.alloc(5_000_000)),
      () => scheduler.wait(2_000),
      () => every(3_000).next(),
      () => assert.rejects(globalThis.fetch(refusing, { signal: AbortSignal.timeout(1_000) })),
    ];
    const load = async (app) => {
      await app.actor('account', 'a').call.read();
      const took = [];
      for (const wait of waits) {
        const fromMs = performance.now();
        await wait();
        took.push(Math.round(performance.now() - fromMs));
      }
      return took;
    };
    expect(await resultOf(load, { fetch })).toEqual([0, 0, 2_000, 3_000, 1_000]);
  });

  it('leaves the globals of the test as they were', async () => {
    const globals = () => [Date, Date.now, setTimeout, Math.random, fetch, process.emit];
    const before = globals();
    await resultOf(draws);
    expect(globals()).toEqual(before);
  });

  it.each([
    ['started a real timer', () => void kept.sleep(1)],
    ['opened a network connection', () => dial(Number(refusing.port), refusing.hostname)],
    [`requested ${refusing}`, () => fetch(refusing)],
  ])('is reported if it has %s, even if it hides the error', async (what, act) => {
    const load = async (app) => {
      await (async () => act())().catch(() => undefined);
      await app.actor('account', 'a').call.read();
    };
    const { violations } = await play(() => ({ load }));
    expect(violations).toEqual([
      { invariant: 'the seed determines the execution', what: expect.stringContaining(what) },
    ]);
  });

  it('is reported if it keeps state between executions', async () => {
    let executions = 0;
    const setUp = () => ({ load: (app) => app.actor('account', 'a').call.add(executions++) });
    const { failures } = await sweep(setUp, { isTwice: true });
    expect(failures).toMatchObject([{ invariant: 'the seed determines the execution' }]);
  });
});

describe('a scenario does not pass', () => {
  const invariantsOf = async (code, options?) =>
    (await play(() => code, options)).violations.map(
      ({ invariant, what }) => `${invariant}: ${what}`,
    );

  it('if an invariant throws or returns false, and lists a probe as skipped', async () => {
    const invariants = {
      a: () => false,
      b: () => assert.fail('no money'),
      c: () => undefined,
      d: { command: ['false'] },
    };
    const { violations, skipped } = await play(() => ({
      load: (app) => app.actor('account', 'a').call.read(),
      invariants,
    }));
    expect(violations).toEqual([
      { invariant: 'a', what: 'it returned false' },
      { invariant: 'b', what: 'no money' },
    ]);
    expect(skipped).toEqual(['d']);
  });

  it("if a tool's assertion fails, although the retry succeeds", async () => {
    const charge = idempotent((_, { attempt }) => assert.ok(attempt > 1, 'too early'));
    const tools = { ...recordingTools([]), charge };
    expect(await invariantsOf({ tools, load: placeOrder })).toEqual([
      "the tools' assertions hold: charge('1'): too early",
    ]);
  });

  it('if a client waits for ever', async () => {
    const load = async (app) => (await app.start('inbox')).result();
    expect(await invariantsOf({ load })).toEqual(['the work finishes: client 1 did not finish']);
  });

  it('if its load throws, or does nothing', async () => {
    const load = () => Promise.reject(new TypeError('typo'));
    expect(await invariantsOf({ load })).toEqual([
      'the load does not throw: client 1: TypeError: typo',
      'the scenario causes work: no client reached a run or an actor, and no tool was called',
    ]);
  });

  it('if its clients reach no run and no actor', async () => {
    const before = (app) => app.actor('account', 'a').call.read();
    expect(await invariantsOf({ before, load: (app) => app.publish('typo') })).toEqual([
      expect.stringContaining('the scenario causes work'),
    ]);
  });

  it('if an invariant returns 0, or an error is not handled', async () => {
    const load = async (app) => {
      await app.actor('account', 'a').call.read();
      void Promise.reject(new RangeError('forgotten'));
      setTimeout(() => assert.fail('late'), 500);
    };
    expect(await invariantsOf({ load, invariants: { some: () => 0 } })).toEqual([
      "the scenario's code handles its errors: RangeError: forgotten",
      "the scenario's code handles its errors: late",
      'some: it returned 0',
    ]);
  });

  it('if one of its faults hits nothing', async () => {
    const faults = ['charge', 'mail'].map((tool) => ({ fault: 'slow-calls', tool, forMs: 2_000 }));
    const setUp = () => ({ tools: recordingTools([]), load: placeOrder });
    expect(await sweep(setUp, { faults })).toMatchObject({
      isPassed: false,
      noEffect: ['slow-calls (tool mail) hit nothing in any seed'],
    });
  });
});

describe('the invariants are checked after', () => {
  const mailsOf = async (load, options = {}) => {
    const calls: string[] = [];
    const counts: number[] = [];
    const invariants = { counted: () => void counts.push(calls.length) };
    const setUp = () => ({ tools: recordingTools(calls), load, invariants });
    const { violations, virtualMs } = await play(setUp, options);
    expect(violations).toEqual([]);
    return { mails: counts[0], virtualMs };
  };

  it('the runs that flow control holds back', async () => {
    const load = async (app, { id }) => {
      await app.start('remind', id);
      if (id === '1') await app.start('digest', id);
    };
    expect((await mailsOf(load, { clients: 3 })).mails).toBe(4);
  });

  it('a reminder that is due soon, but not one that is due in a day', async () => {
    const load = (app, { id }) =>
      app.actor('account', id).call.renewIn(id === '1' ? 15_000 : DAY_MS);
    expect((await mailsOf(load, { clients: 2 })).mails).toBe(1);
  });

  it('the schedules have been paused', async () => {
    const load = async (app) => {
      await app.schedules.set('often', { workflow: 'thank', every: '1s', input: 'a' });
      await sleep(3_000);
    };
    const { mails, virtualMs } = await mailsOf(load);
    expect(mails).toBeGreaterThan(1);
    expect(virtualMs).toBeLessThan(20_000);
  });
});

it("shows an actor's turns in the timeline", async () => {
  const { timeline } = await play(() => ({ load: (app) => app.actor('account', 'a').call.add(2) }));
  expect(timeline.join('\n')).toMatch(/account\/a +add\(2\) returns 2/);
});

it('keeps a client when it shrinks an invariant that no work would violate too', async () => {
  const setUp = () => ({ load: (app) => app.start('fail'), invariants: { never: () => false } });
  const { failures } = await sweep(setUp, { clients: 3 });
  expect(failures).toMatchObject([{ invariant: 'never', only: ['c1'] }]);
});

it('reports the runs that have failed', async () => {
  const { failedRuns } = await sweep(() => ({ load: (app) => app.start('fail') }), { last: 2 });
  expect(Object.entries(failedRuns)).toEqual([[expect.stringMatching(/^fail with [A-Z_]+$/), 2]]);
});

it('reports the calls, signals and catch blocks that no seed has reached', async () => {
  const load = async (app, client) => {
    await placeOrder(app, client);
    await (await app.start('inbox')).signal('close');
    await app.actor('account', 'a').call.renewIn(DAY_MS);
  };
  const { unreached } = await sweep(() => ({ tools: recordingTools([]), load }));
  expect(unreached.map(({ at, what }) => `${/\w+\.ts:\d+/.exec(at)} ${what}`)).toEqual([
    'account.ts:11 start thank',
    'orders.ts:11 catch',
    'orders.ts:12 call refund',
    'orders.ts:22 signal note',
    'orders.ts:28 call mail',
    'orders.ts:43 call mail',
    'orders.ts:47 call mail',
  ]);
});

describe('testScenario', () => {
  const withoutKey = scenario({
    workflows: folderOf('workflows'),
    clients: 4,
    for: '4s',
    faults: ['lost-answers', 'slow-calls', 'surge'],
    setUp() {
      const charged = [];
      return {
        tools: { ...recordingTools([]), charge: idempotent((id) => charged.push(id)) },
        load: placeOrder,
        invariants: { 'charged once': () => new Set(charged).size === charged.length },
      };
    },
  });

  it('shrinks a violation, shows its timeline, and names the options that replay it', async () => {
    const failed = await testScenario(withoutKey, { seeds: { from: 1, to: 50 } }).catch((e) => e);
    expect(failed).toBeInstanceOf(ScenarioFailed);
    const [{ seed, only, faults, timeline }] = failed.report.failures;
    expect(faults).toEqual([expect.stringMatching(/^lost-answers/)]);
    expect(only).toHaveLength(2);
    expect(failed.message).toMatch(
      /violates "charged once".*charge\('\d'\) returns.*lost-answers hits charge.*charge\('\d'\), attempt 2/s,
    );
    expect(failed.message).toContain(JSON.stringify({ seeds: seed, only }));
    const again = await testScenario(withoutKey, { seeds: seed, only }).catch((e) => e);
    expect(again.report.failures[0].timeline).toEqual(timeline);
  });

  it.each([
    [{ client: 3 }, 'clients'],
    [{ clients: 0 }, 'an integer from 1'],
    [{ for: '3 fortnights' }, 'a duration'],
    [{ seeds: { from: 2, to: 1 } }, 'seeds'],
    [{ only: ['f1'] }, 'together with one seed'],
  ])('refuses the options %j', async (options, text) => {
    await expect(testScenario(withoutKey, options)).rejects.toMatchObject({
      error: { code: 'ARGUMENT_INVALID', message: expect.stringContaining(text) },
    });
  });

  it.each([
    [{ faults: ['fire'] }, {}, 'slow-calls'],
    [{ faults: [{ fault: 'slow-calls', tool: 'chrage' }] }, {}, 'one of charge, ship'],
    [{ faults: [{ fault: 'crash-node', tenant: 'default' }] }, {}, 'affects all work'],
    [{ nodes: 2, faults: [{ fault: 'crash-node', target: { names: ['n-3'] } }] }, {}, 'at least 3'],
    [{ only: ['c9'] }, {}, '1 clients of this seed'],
    [{}, { invariants: { up: { http: 'localhost' } } }, 'invariants/up'],
    [{}, { tool: {} }, 'tools'],
  ])('refuses the scenario %j %j', async (options, code, text) => {
    const setUp = () => ({ tools: recordingTools([]), load: placeOrder, ...code });
    await expect((async () => play(setUp, options))()).rejects.toThrow(text);
  });
});

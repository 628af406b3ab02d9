/** `testWorkflow`, as the author of a workflow uses it. */
import assert from 'node:assert/strict';
import { setTimeout as realSleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { testWorkflow } from '../../../entry/testing.ts';
import { LOGGED } from '../../support/awkward-values.ts';
import { workflowFiles } from '../../support/workflows.ts';

const DAY_MS = 86_400_000;
const files = workflowFiles();
afterAll(() => files.remove());

const order = files.make(
  `let state = 'charging';
  ctx.query('state', () => state);
  const payment = await ctx.call('charge', input, { retry: { attempts: 5 } });
  state = 'waiting';
  console.log('charged');
  try {
    const approved = await Promise.race([ctx.signal('approval'), ctx.sleep('3d').then(() => false)]);
    if (!approved) return await ctx.call('refund', payment);
  } finally {
    if (ctx.isCancelled) await ctx.shield(() => ctx.call('refund', payment));
  }
  return Promise.all(input.lines.map((line) => ctx.call('ship', line)));`,
  { name: 'order' },
);
const input = { lines: ['tea', 'cups'] };
const calls = { charge: () => 'p1', refund: () => 'refunded', ship: (line) => `shipped ${line}` };
const shipped = ['shipped tea', 'shipped cups'];
const signals = { approval: true };
const namesIn = (run) => run.calls.map(({ name }) => name);

describe('with reuseContext', () => {
  const patching = files.make(
    `if (input.patches) Array.prototype.last = () => 1;
    await ctx.call('ship', 'tea');
    return Object.isFrozen(Math);`,
  );
  const ship = { run: () => 'shipped', effects: 'idempotent' };

  it('the built-in objects are frozen, also after a crash, but not those of the test', async () => {
    const test = { input: {}, calls: { ship }, crash: 0 };
    expect((await testWorkflow(patching, { ...test, reuseContext: true })).value).toBe(true);
    expect((await testWorkflow(patching, test)).value).toBe(false);
    expect(Object.isFrozen(Object.prototype)).toBe(false);
  });

  it('a run that changes one fails with the name of the option', async () => {
    const { error } = await testWorkflow(patching, {
      input: { patches: true },
      reuseContext: true,
    });
    expect(error?.message).toMatch(/last.*reuseContext freezes/);
  });

  it('a value that is not a boolean is refused', async () => {
    await expect(testWorkflow(patching, { reuseContext: 'yes' })).rejects.toThrow('true or false');
  });
});

describe('a workflow under test', () => {
  it('gets its input, fakes and signals, and reports its calls and logs', async () => {
    expect(await testWorkflow(order, { input, calls, signals })).toEqual({
      value: shipped,
      error: undefined,
      stream: [],
      calls: [
        { name: 'charge', input },
        { name: 'ship', input: 'tea' },
        { name: 'ship', input: 'cups' },
      ],
      logs: ['charged'],
      elapsedMs: 0,
      crashes: [],
    });
  });

  it('can log any value, and keeps the causes of what it throws', async () => {
    const lines = LOGGED.map(
      ([source]) => `{ const v = ${source}; ctx.log.info(v, v); console.log(v); }`,
    );
    const thrown = "new Error('a', { cause: { id: 1n, retry() {} } })";
    const { error, logs } = await testWorkflow(files.make(`${lines.join('')} throw ${thrown};`));
    expect(logs).toHaveLength(2 * LOGGED.length);
    expect(error?.message).toMatch(
      /threw Error: a .*; caused by {"id":"1","retry":"\[Function retry]"}$/,
    );
    const proxy = 'new Proxy({}, { getPrototypeOf() { throw 1; } })';
    expect((await testWorkflow(files.make(`throw ${proxy};`))).error?.message).toContain('[Proxy]');
  });

  it('skips the time for which it waits', async () => {
    const run = await testWorkflow(pathToFileURL(order), { input, calls });
    expect(run).toMatchObject({ value: 'refunded', logs: ['charged'] });
    expect(run.elapsedMs / DAY_MS).toBeCloseTo(3);
  });

  it('is queried, signalled and cancelled at chosen times', async () => {
    const approved = await testWorkflow(order, {
      input,
      calls,
      during: async (run) => {
        await run.sleep('2d');
        expect(await run.query('state')).toBe('waiting');
        await run.signal('approval', true);
        expect(namesIn(run)).toEqual(['charge', 'ship', 'ship']);
        await expect(run.signal('approval')).rejects.toThrow(/succeeded/);
        await run.sleep('5d');
      },
    });
    expect(approved).toMatchObject({ value: shipped, elapsedMs: 2 * DAY_MS });
    const cancelled = await testWorkflow(order, { input, calls, during: (run) => run.cancel() });
    expect([cancelled.error.code, ...namesIn(cancelled)]).toEqual([
      'RUN_CANCELLED',
      'charge',
      'refund',
    ]);
  });

  it('retries a fake that throws, and lets only its `sleep` take virtual time', async () => {
    const charge = async (_, { attempt, sleep }) => {
      await realSleep(1);
      if (attempt < 3) throw new Error('busy');
      await sleep('5m');
    };
    const run = await testWorkflow(order, { input, calls: { ...calls, charge }, signals });
    expect(namesIn(run)).toEqual(['charge', 'charge', 'charge', 'ship', 'ship']);
    expect(run.elapsedMs / 60_000).toBeCloseTo(5, 1);
  });

  it('has children, continuations, rich values and rejections that it awaits late', async () => {
    const file = files.make(
      `if (input.round === 1) return ctx.continueAsNew({ ...input, round: 2 });
      const late = (async () => { throw new Error('late'); })();
      const woke = await ctx.child(nap, '90d');
      return [input.ids, woke, await late.catch((e) => e.message), Math.random()];`,
      { before: `const nap = workflow('nap', (ctx, d) => ctx.sleep(d).then(() => new Date()));` },
    );
    const test = { input: { round: 1, ids: new Set([1n]) }, startWallMs: 0 };
    const { value } = await testWorkflow(file, test);
    expect(value.slice(0, 3)).toEqual([new Set([1n]), expect.any(Date), 'late']);
    expect(value[1].getTime() / DAY_MS).toBeCloseTo(90);
    expect((await testWorkflow(file, test)).value).toEqual(value);
    expect((await testWorkflow(file, { ...test, seed: 2 })).value[3]).not.toBe(value[3]);
  });

  it('uses the fakes of capabilities under its grants, and the skills beside it', async () => {
    const manifest = { name: 'sum', version: '1.0.0', description: 'x', input: true, output: true };
    files.write('sum/skill.json', JSON.stringify(manifest));
    files.write('sum/index.js', 'export default (all) => all.reduce((a, b) => a + b);');
    const grants = { http: { hosts: ['shop.test'] }, kv: true, actor: { kinds: ['stock'] } };
    const file = files.make(
      `await ctx.kv.set('price', await (await fetch('https://shop.test/tea')).json());
      return ctx.call('./sum', [await ctx.kv.get('price'), await ctx.actor('stock', 'tea').take(2)]);`,
      { options: JSON.stringify({ capabilities: grants }) },
    );
    const fakes = { http: () => ({ json: 4 }), actor: ({ body }) => 10 * body };
    const run = await testWorkflow(file, { grants, fakes, crash: 'everywhere' });
    expect(namesIn(run)).toEqual(['http.request', 'kv.set', 'kv.get', 'stock.take', 'sum']);
    expect([run, ...run.crashes].map(({ value }) => value)).toEqual(Array(6).fill(24));
    const faked = await testWorkflow(file, { grants, fakes, calls: { './sum': () => 0 } });
    expect(faked.value).toBe(0);
    expect((await testWorkflow(file, { fakes })).error.code).toBe('CAPABILITY_DENIED');
    for (const name of ['kv', 'actor']) {
      const { [name]: _, ...others } = grants;
      const { error } = await testWorkflow(file, { grants: others, fakes });
      expect(error.message).toContain(
        `${name} is denied: the test does not grant it: testWorkflow(file, { grants })`,
      );
    }
  });

  it('lets a fetch wait for a slow fake until its signal aborts', async () => {
    const grants = { http: { hosts: ['shop.test'] } };
    const file = files.make(
      `const controller = new AbortController();
      setTimeout(() => controller.abort(), 120_000);
      return fetch('https://shop.test/', controller).then(({ status }) => status, ({ name }) => name);`,
      { options: JSON.stringify({ capabilities: grants }) },
    );
    const answerIn = async (afterMs) =>
      (await testWorkflow(file, { grants, fakes: { http: () => ({ afterMs }) } })).value;
    expect([await answerIn(110_000), await answerIn(130_000)]).toEqual([200, 'AbortError']);
  });
});

describe('a crash', () => {
  it('repeats an idempotent call with its key, and reports any other as unknown', async () => {
    const keys = [];
    const charge = { effects: 'idempotent', run: (_, ctx) => keys.push(ctx.idempotencyKey) };
    const test = { input, calls: { ...calls, charge }, signals };
    const once = await testWorkflow(order, { ...test, crash: 0 });
    expect(once).toMatchObject({ value: shipped, logs: ['charged'] });
    expect(keys).toEqual([keys[0], keys[0]]);
    const { value, crashes } = await testWorkflow(order, { ...test, crash: 'everywhere' });
    expect(value).toEqual(shipped);
    const endings = crashes.map((each) => each.error?.code ?? each.value);
    expect(endings).toEqual([shipped, 'EFFECT_UNKNOWN', 'EFFECT_UNKNOWN']);
    for (const each of crashes) {
      const lines = each.calls.filter(({ name }) => name === 'ship').map((call) => call.input);
      expect(lines).toEqual([...new Set(lines)]);
    }
  });
});

describe('a mistake in the test', () => {
  it.each([
    ['a missing fake', { calls: { charg: () => 1 } }, /a fake for "charge".*charg/],
    ['an invalid fake', { calls: { charge: 1 } }, /charge/],
    ['an assertion in a fake', { calls: { charge: () => assert.fail('wrong sum') } }, /wrong sum/],
    ['an exception in `during`', { calls, during: (run) => run.query('stat') }, /stat/],
    ['a run that still waits', { calls, within: '1d' }, /within 1d.*signal approval/],
    ['an unknown option', { signal: {} }, /signals/],
    ['an invalid crash', { crash: true }, /everywhere/],
    ['a crash that never happens', { calls, crash: 2 }, /index 2.*2 calls/],
  ])('is thrown: %s', async (_, test, message) => {
    await expect(testWorkflow(order, { input, ...test })).rejects.toThrow(message);
  });

  it('is thrown: a missing file', async () => {
    await expect(testWorkflow(`${files.folder}/none.ts`)).rejects.toThrow(/none\.ts/);
  });
});

describe("a tenant's workflow", () => {
  const http = { hosts: ['crm.example.com'], methods: ['POST'] };
  const crm = { value: 'a test token', hosts: http.hosts };
  const sync = files.make(
    `const headers = { authorization: 'Bearer {{secret.crm}}' };
    await fetch('https://crm.example.com/orders', { method: 'POST', headers });
    return ctx.event;`,
    { options: JSON.stringify({ on: ['order.paid'], capabilities: { http } }) },
  );

  it("gets its event, and sends its tenant's secret without requesting it", async () => {
    const event = { name: 'order.paid', id: 'order 1', headers: { 'x-shop': 'tea' } };
    const sent = [];
    const record = ({ headers }) => void sent.push(headers.authorization);
    const fakes = { http: record, tenantSecrets: { crm } };
    const run = await testWorkflow(sync, { event, grants: { http }, fakes });
    expect([run.error, run.value, sent]).toEqual([undefined, event, ['Bearer a test token']]);
  });

  it("is denied the operator's secret, which it has not requested", async () => {
    const fakes = { http: () => ({}), secrets: { crm } };
    const run = await testWorkflow(sync, { grants: { http, secret: { names: ['crm'] } }, fakes });
    expect(run.error.message).toMatch(/secret.* denied/);
  });

  it('needs the ID of its event', async () => {
    await expect(testWorkflow(sync, { event: { name: 'order.paid' } })).rejects.toThrow(/event/);
  });
});

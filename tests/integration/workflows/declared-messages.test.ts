/** The schemas that a workflow declares are applied when it runs. */
import { afterAll, describe, expect, it } from 'vitest';
import { testWorkflow } from '../../../entry/testing.ts';
import { typed, workflow } from '../../../entry/workflow.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { typed, workflow } from 'skein/workflow';
const schema = (validate) => ({ '~standard': { version: 1, validate } });
const refusal = (message) => ({ issues: [{ message }] });
const toNumber = (value) => /^\\d+$/.test(value) && typeof value === 'string' ? { value: Number(value) } : refusal('expected digits');
const digits = schema(toNumber);
const slowDigits = schema(async (value) => toNumber(value));
const even = schema((value) => (value % 2 === 0 ? { value } : refusal('expected an even number')));
const optional = schema((value) => (value === undefined ? { value: 'default' } : refusal('expected nothing')));
const bodies = {
  wait: async (ctx) => [await ctx.signal('amount'), await ctx.signal('amount', { timeout: '1d' })],
  late: async (ctx) => (await ctx.sleep('1h'), ctx.signal('amount')),
  race: async (ctx) => {
    for (let hours = 0; ; hours++) {
      const amount = await Promise.race([ctx.signal('amount'), ctx.sleep('1h')]);
      if (amount !== undefined) return { amount, hours };
    }
  },
  optional: (ctx) => ctx.signal('optional'),
  slow: (ctx) => ctx.signal('slow'),
  switch: async (ctx) => {
    await ctx.sleep('1h');
    const amounts = [await ctx.signal('amount')];
    ctx.on('amount', (amount) => amounts.push(amount));
    await ctx.signal('close');
    return amounts;
  },
  receive: async (ctx) => {
    const next = () => ctx.waitForEvent('paid', { timeout: '1h' }).catch(String);
    return [await next(), await next(), (await next()) ?? 'timeout'];
  },
  publish: async (ctx) => {
    await ctx.runs.publish('paid', '5');
    return ctx.runs.publish('paid', 6).catch(String);
  },
  handle: async (ctx) => {
    const amounts = [];
    ctx.on('slow', (amount) => amounts.push(amount), { input: even });
    ctx.on('add', async (amount) => amount + 1);
    ctx.query('next', (amount) => amount + 1);
    await ctx.signal('close');
    return amounts;
  },
};
export default workflow('flow', (ctx, input) => {
  if (!ctx.event && typeof input === 'string') return bodies[input](ctx);
  return input === 7 ? ctx.continueAsNew({ after: input }) : Promise.resolve(input);
}, {
  signals: { amount: digits, slow: slowDigits, optional, close: typed() },
  updates: { add: { input: digits, result: even } },
  queries: { next: { input: digits, result: even } },
  events: { paid: digits },
  on: ['paid'],
});`;

const files = workflowFiles();
const file = files.write('flow.ts', SOURCE);
afterAll(files.remove);

const sending =
  (name, ...values) =>
  async (run) => {
    for (const value of values) await run.signal(name, value);
  };
const thenClosing = (send) => async (run) => {
  await send(run);
  await run.signal('close');
};

describe.each([false, true])('with reuseContext: %s', (reuseContext) => {
  it('ctx.signal gets the output of the schema, and waits on after a refused signal', async () => {
    const during = sending('amount', 'many', '12', 13);
    const { value, logs } = await testWorkflow(file, { input: 'wait', during, reuseContext });
    expect([value[0], value[1] ?? null]).toEqual([12, null]);
    expect(logs).toContainEqual(expect.stringContaining('amount was refused: expected digits'));
  });
});

describe('a declared signal', () => {
  it('is validated if it has arrived before the wait', async () => {
    const run = await testWorkflow(file, { input: 'late', during: sending('amount', 'many', '3') });
    expect(run.value).toBe(3);
  });

  it('is kept for the next wait when an earlier one has lost a race', async () => {
    const during = async (run) => {
      await run.sleep('150m');
      await sending('amount', 'many', '3')(run);
    };
    expect((await testWorkflow(file, { input: 'race', during })).value).toEqual({
      amount: 3,
      hours: 2,
    });
  });

  it('may have no value if its schema accepts undefined', async () => {
    const during = sending('optional', undefined);
    expect((await testWorkflow(file, { input: 'optional', during })).value).toBe('default');
  });

  it('is transformed once if a handler takes over from ctx.signal', async () => {
    const run = await testWorkflow(file, {
      input: 'switch',
      during: thenClosing(sending('amount', '1', '2')),
    });
    expect(run.value).toEqual([1, 2]);
  });

  it('fails the run if ctx.signal would have to wait for its schema', async () => {
    const run = await testWorkflow(file, { input: 'slow', signals: { slow: '1' } });
    expect(run.error?.message).toContain(
      'the signal slow, which ctx.signal receives, must not be async',
    );
  });

  it("passes its schema, which may be async, and then the handler's own", async () => {
    const during = thenClosing(sending('slow', 'many', '1', '2', 4));
    expect((await testWorkflow(file, { input: 'handle', during })).value).toEqual([2]);
  });
});

it.each([
  ['update', 'add', /expected digits/],
  ['query', 'next', /the input of the query next does not match its schema: expected digits/],
])('a declared %s validates its input and its result', async (kind, name, refusal) => {
  const during = async (run) => {
    expect(await run[kind](name, '1')).toBe(2);
    await expect(run[kind](name, 1)).rejects.toThrow(refusal);
    await expect(run[kind](name, '2')).rejects.toThrow(
      `the result of the ${kind} ${name} does not match its schema: expected an even number`,
    );
    await run.signal('close');
  };
  expect((await testWorkflow(file, { input: 'handle', during })).value).toEqual([]);
});

describe('a declared event', () => {
  const refusal =
    'TypeError: the payload of the event paid does not match its schema: expected digits';

  it('gives a wait the output of its schema, or rejects it', async () => {
    const during = async (run) => {
      await run.publish('paid', 'many');
      await run.publish('paid', '5');
    };
    const run = await testWorkflow(file, { input: 'receive', during });
    expect(run.value).toEqual([refusal, 5, 'timeout']);
  });

  it('is published as it was given, unless its schema refuses it', async () => {
    const { value, published } = await testWorkflow(file, { input: 'publish' });
    expect(value).toBe(refusal);
    expect(published.map(({ payload }) => payload)).toEqual(['5']);
  });
});

describe('the payload of a declared event that starts a run', () => {
  const startedWith = (input) => testWorkflow(file, { input, event: { name: 'paid', id: '1' } });

  it('is validated as its input', async () => {
    expect((await startedWith('12')).value).toBe(12);
    expect((await startedWith('many')).error?.code).toBe('INPUT_INVALID');
  });

  it('is not expected of a continuation', async () => {
    expect((await startedWith('7')).value).toEqual({ after: 7 });
  });
});

it.each([
  [{ signals: ['paid'] }, 'signals must be an object with one entry for each name'],
  [{ events: { paid: String } }, 'events.paid must be a Standard Schema or typed()'],
  [{ updates: { add: typed() } }, 'updates.add must be { input, result }'],
  [{ queries: { total: { output: typed() } } }, 'queries.total has the unknown field output'],
  [{ queries: { total: { result: 1 } } }, 'queries.total.result must be a Standard Schema'],
  [{ signals: { add: typed() }, updates: { add: {} } }, 'add is both a signal and an update'],
])('workflow refuses the declarations %j', (options, problem) => {
  expect(() => workflow('flow', async () => 1, options)).toThrow(`workflow flow: ${problem}`);
});

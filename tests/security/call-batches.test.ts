/**
 * Short calls of one skill go to a host in batches. Each gets the result that it would get alone, or is
 * declined without any effect.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { success } from '../../contracts/index.ts';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();

/** Each call evaluates its input, and returns the context's number of calls and the value. */
const BODY = `let calls = 0;
async function handler(code, ctx) { return [++calls, (await eval(code)) ?? null]; }`;
const SCRIPT = `${BODY}\nexport {\n  handler as default\n};\n`;
const MODULE = `${BODY}\nexport { handler as default };`;
const DECLINED = 'declined';

function skillOf(source, { reuseContext = false, manifest = {}, resources = {} } = {}) {
  const queue = world.sandbox().queue('mallory');
  onTestFinished(() => queue.close());
  const [lines, reads] = [[], []];
  const effects = {
    log: ({ message, correlationId }) => lines.push(`${correlationId} ${message}`),
    kv: { get: async (_space, key) => success({ value: reads.push(key), version: 1 }) },
  };
  const base = runRequest(source, {
    manifest: { reuseContext, ...manifest },
    resources,
    grants: { log: true, kv: true },
    effects,
  });
  const requestOf = (input, at) => ({
    ...base,
    input,
    seed: `seed ${at}`,
    startWallMs: 1_000 * at,
    correlationId: `call-${at}`,
    mayReuseContext: true,
  });
  const reports = (inputs) => Promise.all(inputs.map(requestOf).map((each) => queue.offer(each)));
  const batch = async (...inputs) =>
    (await reports(inputs)).map((report) => report?.result.value ?? report?.result ?? DECLINED);
  return { queue, requestOf, reports, batch, lines, reads };
}

describe.each([
  ['a script', SCRIPT],
  ['a module', MODULE],
])('a batch of %s', (_name, source) => {
  test('gives each call its own context, clock, random numbers and log lines', async () => {
    const { queue, requestOf, reports, lines } = skillOf(source);
    const code = `ctx.log.info('here');
      const seen = [typeof left, [].left ?? null, Date.now(), Math.random()];
      globalThis.left = Array.prototype.left = 1;
      seen`;
    const together = await reports([code, code, code]);
    expect(lines).toEqual(['call-0 here', 'call-1 here', 'call-2 here']);
    // The calls of a batch share its CPU time equally.
    expect(new Set(together.map(({ usage }) => usage.cpuMs)).size).toBe(1);
    for (const [at, { result, outputHash, tape, usage }] of together.entries()) {
      expect(result.value).toEqual([1, ['undefined', null, 1_000 * at, expect.any(Number)]]);
      const alone = await queue.run(requestOf(code, at));
      expect(alone).toMatchObject({ result, outputHash, tape });
      expect(alone.usage).toMatchObject({
        logBytes: usage.logBytes,
        outputBytes: usage.outputBytes,
      });
    }
  });
});

describe.each([
  ['fresh contexts', false],
  ['a reused context', true],
])('a batch in %s', (_name, reuseContext) => {
  const counts = (...all) => all.map((count) => [reuseContext ? count : 1, 0]);

  test('ends before the first call that does more than compute, which has no effect', async () => {
    const { batch, lines, reads } = skillOf(SCRIPT, {
      reuseContext,
      manifest: { input: { type: 'string' }, output: { items: { not: { const: 'invalid' } } } },
      resources: { outputBytes: 1_000 },
    });
    const logged = "ctx.log.info('late'); 0";
    for (const code of [
      "ctx.log.info('lost'); throw new Error('no')",
      "ctx.kv.get('key')",
      "ctx.kv.get('key'); 0",
      "globalThis[Symbol.for('skein.platform')].wait(1); 0",
      'new Promise(() => {})',
      "Promise.reject(new Error('unhandled')); 0",
      'try { new ArrayBuffer(0, { maxByteLength: 1 }).resize(2); } catch {} 0',
      "'x'.repeat(2_000)",
      'new Date()',
      "'invalid'",
      5,
    ])
      expect(await batch('0', '0', code, logged), code).toEqual([
        ...counts(1, 2),
        DECLINED,
        DECLINED,
      ]);
    // V8 collects garbage before it refuses an allocation, which can use up the batch's CPU time. That
    // would decline earlier calls too, so this call comes first.
    const refused = 'try { new ArrayBuffer(2 ** 31); } catch {} 0';
    expect(await batch(refused, logged)).toEqual([DECLINED, DECLINED]);
    expect({ lines, reads }).toEqual({ lines: [], reads: [] });
  });

  test.each([
    ['computes forever', 'for (;;);'],
    [
      'computes forever after it has returned',
      'Promise.resolve().then(async () => { for (;;) await 0; }); 0',
    ],
    ['fills the heap', 'const all = []; for (;;) all.push(new Array(1e6).fill(1));'],
  ])('is declined whole, and loses its host, if a call %s', async (_what, code) => {
    const { queue, batch } = skillOf(SCRIPT, { reuseContext, resources: { cpuMs: 60_000 } });
    expect(await batch('0', '0')).toEqual(counts(1, 2));
    const { pid } = queue;
    expect(await batch('0', code, '0')).toEqual([DECLINED, DECLINED, DECLINED]);
    expect(await batch('0', '0')).toEqual(counts(1, 2));
    expect(queue.pid).not.toBe(pid);
  });

  test('returns only as many outputs as fit the limit of one', async () => {
    const { batch } = skillOf(SCRIPT, { reuseContext, resources: { outputBytes: 1_000 } });
    const outputs = await batch(...Array(4).fill("'x'.repeat(400)"));
    expect(outputs.map((output) => output[1].length)).toEqual([400, 400, 1, 1]);
    expect(outputs.slice(2)).toEqual([DECLINED, DECLINED]);
    // The declined calls have left nothing behind.
    expect(await batch('0', '0')).toEqual(counts(1, 2));
  });
});

test('a reused context serves single calls and batches in turn', async () => {
  const { queue, requestOf, batch } = skillOf(SCRIPT, { reuseContext: true });
  const first = await queue.run(requestOf('Math.random()', 1));
  const [, second] = await batch('0', 'Math.random()');
  expect(second).toEqual([3, first.result.value[1]]);
  expect((await queue.run(requestOf('0', 0))).result.value).toEqual([4, 0]);
});

test('a module that logs while it loads is not batched, because its lines would go to the wrong call', async () => {
  const { batch, lines } = skillOf(`console.log('loading');\n${MODULE}`);
  expect(await batch('0', '0')).toEqual([DECLINED, DECLINED]);
  expect(lines).toEqual([]);
});

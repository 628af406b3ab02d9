/** The runs of a deployment with `reuseContext` share a context, but nothing that one of them can change. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { removeFolders } from '../integration/deployments/shop.ts';
import { sandboxHarness } from '../support/sandbox.ts';
import { hostFor, sharingBundle } from '../support/shared-context.ts';

const world = sandboxHarness(undefined, 'compact');
const WALKERS = readFileSync(new URL('reachable-objects.ts', import.meta.url), 'utf8').replaceAll(
  /^export /gm,
  '',
);

/** Evaluates each signal as the body of a function. With an input, it is a program that uses the runtime widely. */
const WORKFLOW = `
const variables = { list: [] };
const atLoad = [Math.random(), Date.now(), String(Promise.prototype.then).includes('[native code]')];
const loaded = Promise.resolve().then(() => 'loaded');
async function program(ctx) {
  const note = (what) => ctx.emit([what, Math.random(), Date.now()]);
  note([atLoad, await loaded]);
  const tick = async (name, ticks) => { while (ticks--) await 0; note(name); };
  await Promise.all([tick('a', 3), Promise.resolve().then(() => tick('b', 0)).finally(() => note('c')), tick('d', 1)]);
  setTimeout(() => note('timer'), 5);
  note(await Promise.race([ctx.signal('go'), ctx.call('first')]));
  note(await ctx.signal('go'));
  void (async () => { await ctx.call('second'); throw new Error('nothing awaits this'); })();
  await ctx.signal('never');
}
export default workflow('main', async (ctx, isProgram) => {
  if (isProgram) return program(ctx);
  for (;;) {
    const code = await ctx.signal('code');
    try {
      ctx.emit({ value: await new Function('ctx', 'variables', '"use strict";' + code)(ctx, variables) });
    } catch (thrown) {
      if (code.startsWith('/* uncaught */')) throw thrown;
      ctx.emit({ value: 'threw ' + thrown.message });
    }
  }
});`;

let source: string;
let start: Awaited<ReturnType<typeof hostFor>>;
beforeAll(async () => {
  source = await sharingBundle(WORKFLOW);
  start = await hostFor(world, source);
}, 60_000);
afterAll(removeFolders);

const signal = (name: string, value: unknown) => ({ kind: 'signal', name, value });

/** Starts a run, and returns a function that evaluates code in it. */
async function newRun(starter = start) {
  const { deliver } = await starter();
  return async (code: string) => (await deliver(signal('code', code))).items.at(-1)?.value;
}

describe('everything that a run can reach', () => {
  test('is frozen if the global object leads to it', async () => {
    expect(await (await newRun())(`${WALKERS}; return unfrozen()`)).toEqual([]);
  });

  test('is frozen or its own, also hidden prototypes and the objects of the runtime', async () => {
    const [first, second] = [await newRun(), await newRun()];
    expect(await first(`${WALKERS}; return mark(reachable(ctx))`)).toBeGreaterThan(2_500);
    expect(await second(`${WALKERS}; return marked(reachable(ctx))`)).toEqual([]);
  });

  test('includes those hidden objects, which the check finds where nothing is frozen', async () => {
    const run = await newRun(await hostFor(world, source, false));
    const paths = await run(`${WALKERS}; mark(reachable(ctx)); return marked(reachable(ctx))`);
    expect(paths).toEqual(
      expect.arrayContaining(['.segments.0.__proto__', '.task.0.__proto__', '.timer.__proto__']),
    );
  });
});

test.each([
  ['a variable of its module', 'variables.list.push(1)', 'variables.list.length'],
  ['a global', 'globalThis.mark = 1', '[typeof mark, "mark" in globalThis]'],
  ['a global with a symbol', 'globalThis[Symbol.for("a")] = 1', 'Symbol.for("a") in globalThis'],
  ['a permanent global', 'Object.defineProperty(globalThis, "mark", { value: 1 })', 'typeof mark'],
  [
    'a global of sloppy code',
    'Function("mark = 1; this.other = 2")()',
    'typeof mark + typeof other',
  ],
  ['the prototype of globalThis', 'Object.setPrototypeOf(globalThis, { mark: 1 })', 'typeof mark'],
  ['a new console', 'globalThis.console = { ...console, mark: 1 }', 'typeof console.mark'],
  ['a method of the console', 'console.log = 1', 'typeof console.log'],
  ['a deleted console', 'delete globalThis.console', 'typeof console'],
  ['the depth of stack traces', 'Error.stackTraceLimit = 0', '/\\n/.test(new TypeError().stack)'],
  [
    'a workflow that it defines',
    '__skein_runtime.workflow("a", () => 1)',
    '__skein_runtime.describeWorkflow({}).all.length',
  ],
])('a run keeps %s to itself', async (_, change, look) => {
  const [changer, earlier] = [await newRun(), await newRun()];
  const before = await earlier(`return ${look}`);
  expect(await changer(`${change}; return 'done'`)).toBe('done');
  expect(await earlier(`return ${look}`)).toEqual(before);
  expect(await (await newRun())(`return ${look}`)).toEqual(before);
  expect(await changer(`return ${look}`)).not.toEqual(before);
});

test('a global that a run has deleted stays deleted while others execute', async () => {
  const [run, other] = [await newRun(), await newRun()];
  for (const code of ['globalThis.count = 1', 'delete globalThis.count']) {
    await run(code);
    await other('globalThis.count = 7');
  }
  expect(await run('return (globalThis.count ?? 0) + 1')).toBe(1);
});

test('the legacy properties of RegExp show no match of another run', async () => {
  const [run, other] = [await newRun(), await newRun()];
  expect(await run('/(se)cret/.test("a secret"); RegExp.input += "!"; return RegExp.$1')).toBe(
    'se',
  );
  expect(await other('return RegExp.$1 + RegExp.input + RegExp.leftContext')).toBe('');
});

test('the runtime keeps what it knows about a shared object apart for each run', async () => {
  const [run, other] = [await newRun(), await newRun()];
  const look = 'return __skein_hooks.task().constructor.of(Math) !== undefined';
  const track = 'const task = __skein_hooks.task(); task.returns(Math); task.subscribe();';
  expect(await run(track + look)).toBe(true);
  expect(await other(look)).toBe(false);
});

test.each([
  [
    'a getter of an unhandled rejection',
    'Promise.reject(Object.defineProperty(new Error(), "message", { get: later }))',
  ],
  [
    'an entry that throws',
    'later(); throw new Proxy({}, { get() { throw 1; }, getPrototypeOf() { throw 1; } })',
  ],
])('the microtasks of %s do not execute as another run', async (_, code) => {
  const [{ deliver }, other] = [await start(), await newRun()];
  const later = 'const later = () => void Promise.resolve().then(() => { globalThis.mark = 1; });';
  // A query is the last code of an activation.
  await deliver(signal('code', `${later} ctx.query('last', () => { ${code} })`), 'last');
  expect(await other('return typeof mark')).toBe('undefined');
  expect((await deliver(signal('code', 'return mark'))).items).toEqual([{ value: 1 }]);
});

test('a run whose rejections keep causing others ends its host before another run is reported', async () => {
  const { deliver } = await (await hostFor(world, source))();
  // isolated-vm holds a rejected promise weakly, so a collection would end the chain if nothing else kept it.
  const fail = `const kept = [];
    const fail = () => void kept.push(Promise.reject(Object.defineProperty(new Error(), "message", { get: fail })));`;
  await expect(
    deliver(signal('code', `${fail} ctx.query('last', fail)`), 'last'),
  ).rejects.toMatchObject({ code: 'SKILL_CPU_EXCEEDED' });
});

test.each([
  'Array.prototype.last = () => 1',
  'Array.prototype.map = () => 1',
  'Number.mark = 1',
  'Math.random = () => 1',
  'Date = class {}',
  'globalThis.Date = class {}',
  'delete globalThis.JSON',
  'delete Object.prototype.toString',
  'Object.defineProperty(Reflect, "decorate", { value: 1 })',
  'Object.defineProperty(globalThis, "Map", { value: 1 })',
  'Object.setPrototypeOf(Map.prototype, null)',
  'Object.freeze(globalThis)',
  'Promise.prototype.then = () => 1',
  'Error.prepareStackTrace = () => 1',
])('%s fails with an error that names the option', async (code) => {
  const { status } = await (await start()).deliver(signal('code', `/* uncaught */ ${code}`));
  expect(status.ending).toMatchObject({ kind: 'threw', name: 'TypeError' });
  expect(status.ending.message).toContain('reuseContext freezes the built-in objects');
});

test.each([
  'const it = new Error(); it.name = "Mine"; it.message = "m"; return [String(it), Object.keys(it)]',
  'const it = {}; it.toString = it.constructor = it.hasOwnProperty = 1; return it',
  'function Old() {} Old.prototype = Object.create(Error.prototype); Old.prototype.constructor = Old; return new Old().constructor.name',
  'function it() {} it.bind = it.toString = 1; return [it.bind, it.toString]',
  'class Bytes extends Uint8Array {} Bytes.prototype.slice = Bytes.from = () => 1; return [new Bytes(1).slice(), Bytes.from()]',
  'const it = []; it.push = () => 1; return [it.push(), Object.keys(it)]',
  'const it = Promise.resolve(); it.then = it.catch = 1; return Object.keys(it)',
  'Math.trunc = Math.trunc || 1; globalThis.Map = globalThis.Map || 1; return Math.trunc(1.5)',
  'class Mine extends Error {} const it = new Mine("m"); return [it instanceof Error, new TypeError() instanceof Error, new Error() instanceof Mine, Error("m").constructor === Error, Error.name, it.stack.split("\\n")[1].includes("eval")]',
  'return [Object.hasOwn(globalThis, "Array"), globalThis.globalThis === globalThis, typeof missing, Object.keys(globalThis)]',
  'return missing',
])('%s gives what it gives in a fresh context', async (code) => {
  startFresh ??= await hostFor(world, source, false);
  expect(await (await newRun())(code)).toEqual(await (await newRun(startFresh))(code));
});
let startFresh: typeof start | undefined;

test('interleaved runs have the clock, random numbers, microtask order and promise graph of fresh contexts', async () => {
  const inputs = [
    { kind: 'result', seq: 2, value: 'first' },
    signal('go', 'not for the loser of the race'),
    { kind: 'result', seq: 1, value: null },
    { kind: 'result', seq: 3, value: null },
  ];
  async function historiesIn(starter: typeof start) {
    const runs = [];
    for (const seed of [1, 2, 3])
      runs.push(await starter({ input: true, seed, startMs: seed * 1e6 }));
    const histories = runs.map(({ first }) => [first]);
    for (const input of inputs)
      for (const [at, { deliver }] of runs.entries()) histories[at].push(await deliver(input));
    // The frames of the runtime are in another file.
    return JSON.parse(
      JSON.stringify(histories, (key, value) => (key === 'stack' ? undefined : value)),
    );
  }
  const shared = await historiesIn(start);
  expect(shared).toEqual(await historiesIn(await hostFor(world, source, false)));
  expect(shared[0][2].items[0][0]).toBe('not for the loser of the race');
  expect(shared[0].at(-1).status.ending).toMatchObject({ message: 'nothing awaits this' });
  expect(shared[0][0].items).not.toEqual(shared[1][0].items);
});

test('the memory of a released run is freed, also what it has put into globals', async () => {
  // Together these runs would need twice the memory of the isolate.
  const code =
    'globalThis[Symbol.for("store")] = variables.list = new Array(2 ** 20).fill(0.5); return 1';
  for (let count = 0; count < 32; count++) {
    const { deliver, release } = await start();
    expect((await deliver(signal('code', code))).items).toEqual([{ value: 1 }]);
    release();
  }
});

test('a bundle that was built without the option is refused', async () => {
  const plain = source.replace('skein:runtime{', '');
  await expect((await hostFor(world, plain))()).rejects.toThrow('not built with reuseContext');
});

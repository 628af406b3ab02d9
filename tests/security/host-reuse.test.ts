/**
 * Successive calls of one skill reuse an isolate. No call can observe anything that an earlier one
 * left behind.
 */
import { describe, expect, test } from 'vitest';
import { handlerOf, runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();

/** A skill that tries to leave state everywhere it can, and reports any that it finds. */
const TRACES = `
let calls = 0;
const seen = [];
${handlerOf(`
  const found = [
    ++calls, seen.length, Object.keys(globalThis), Object.keys(Object.prototype), typeof Array.prototype.left,
    String(Math.max), JSON.stringify([1]), Symbol.for('left').left, Reflect.ownKeys(Promise).length,
    RegExp.$1, RegExp.lastMatch, Error.stackTraceLimit, typeof Error.prepareStackTrace, Date.now(), Math.random(),
    new Intl.DateTimeFormat('en').format(), Reflect.ownKeys(globalThis).length, new Error('x').stack,
    (() => { const text = (parts) => parts; return typeof text\`a\`.left; })(),
  ];
  seen.push(input);
  /b(.)d/.exec('secret bad');
  globalThis.left = input;
  Object.prototype.left = input;
  Array.prototype.left = input;
  Math.max = () => 7;
  JSON.stringify = () => 'mine';
  Error.stackTraceLimit = 1;
  Error.prepareStackTrace = () => 'mine';
  Promise.prototype.then = new Proxy(Promise.prototype.then, {});
  Promise.left = Function.prototype.left = input;
  Object.defineProperty(Function.prototype, 'call', { value: () => 'mine' });
  /* This promise never settles. */
  new Promise(() => undefined).then(() => { globalThis.late = input; });
  return found;`)}`;

/**
 * The maximum recursion depth must be the same in every host, even after V8 has optimized the
 * function.
 */
const DEPTH = `
let depth = 0;
function down(n, isDeep) {
  depth++;
  if (isDeep) return down(n + 1, true) + 1;
  return n < 2 ? n : down(n - 1, false) + down(n - 2, false);
}
${handlerOf(`
  if (input.warms) return down(24, false);
  depth = 0;
  try { down(0, true); } catch (thrown) { if (!(thrown instanceof RangeError)) throw thrown; }
  return depth;`)}`;

describe('a call in a reused host', () => {
  test('sees the same environment as the first call', async () => {
    const host = await world.lease();
    const hashes = new Set<string | undefined>();
    // Creating the first date formatter can be slow, so the limits are generous.
    const resources = { cpuMs: 20_000, wallMs: 60_000 };
    for (let call = 0; call < 40; call++) {
      const report = await host.run(runRequest(TRACES, { resources, input: call }));
      expect(report.result).toEqual({ ok: true, value: expect.anything() });
      hashes.add(report.outputHash);
    }
    const alone = await world.attack(TRACES, { resources, inFreshHost: true, input: 99 });
    expect([...hashes]).toEqual([alone.outputHash]);
    host.dispose();
  });

  test('computes the same result as in a fresh host', async () => {
    const host = await world.lease();
    const resources = { cpuMs: 20_000, wallMs: 60_000 };
    const hashes = new Set<string | undefined>();
    const run = (warms: boolean) => runRequest(DEPTH, { resources, input: { warms } });
    for (let call = 0; call < 10; call++) {
      for (let turn = 0; turn < 3; turn++) await host.run(run(true));
      hashes.add((await host.run(run(false))).outputHash);
    }
    const alone = await world.attack(DEPTH, {
      resources,
      inFreshHost: true,
      input: { warms: false },
    });
    expect([...hashes]).toEqual([alone.outputHash]);
    host.dispose();
  });

  test('gets a fresh isolate after another skill or a failed call', async () => {
    const host = await world.lease();
    const other = handlerOf(
      `return [Symbol.for('a') === Symbol.for('a'), typeof globalThis.left];`,
    );
    const failing = handlerOf(
      `if (input === 'fail') { globalThis.left = 1; Promise.reject(new Error('late')); throw new Error('now'); } return typeof globalThis.left;`,
    );
    for (let round = 0; round < 3; round++) {
      expect((await host.run(runRequest(TRACES, { input: round }))).result.ok).toBe(true);
      expect((await host.run(runRequest(other))).result).toMatchObject({
        value: [true, 'undefined'],
      });
      expect((await host.run(runRequest(failing, { input: 'fail' }))).result.ok).toBe(false);
      expect((await host.run(runRequest(failing))).result).toMatchObject({ value: 'undefined' });
    }
    host.dispose();
  });

  test('gets the full memory and CPU time of its contract, whatever earlier calls used', async () => {
    const source = handlerOf(`
      const kept = [];
      for (let at = 0; at < input.mib; at++) kept.push(new Array(131_072).fill(at + 0.5));
      while (input.spins) {}
      return kept.length;`);
    const resources = { memoryMiB: 64, cpuMs: 10_000, wallMs: 60_000 };
    const run = (mib: number, spins = false) =>
      runRequest(source, { input: { mib, spins }, resources });
    const host = await world.lease();
    for (const mib of [1, 30, 1, 1, 30, 2, 40])
      expect((await host.run(run(mib))).result).toEqual({ ok: true, value: mib });
    const greedy = await host.run(run(4_000));
    expect(greedy.result).toMatchObject({ error: { code: 'SKILL_HEAP_EXCEEDED' } });
    const next = await world.lease();
    for (let call = 0; call < 5; call++) await next.run(run(1));
    const spinning = await next.run(
      runRequest(source, {
        input: { mib: 1, spins: true },
        resources: { ...resources, cpuMs: 200 },
      }),
    );
    expect(spinning.result).toMatchObject({ error: { code: 'SKILL_CPU_EXCEEDED' } });
    next.dispose();
  });

  test('does not inherit unused module load time', async () => {
    const source = `/* ${'-'.repeat(4_000_000)} */ ${handlerOf(`
      const spins = input;
      for (let at = 0; at < spins; at++) Math.sqrt(at);
      return null;`)}`;
    const resources = { cpuMs: 100, wallMs: 60_000 };
    const host = await world.lease();
    // The module's load allowance is two seconds and it needs a few milliseconds. The rest must not
    // go to the call.
    const report = await host.run(runRequest(source, { input: 1e12, resources }));
    expect(report.result).toMatchObject({ error: { code: 'SKILL_CPU_EXCEEDED' } });
    expect(report.usage.cpuMs).toBeLessThan(1_000);
    host.dispose();
  });
});

/** Calls of one skill in one host follow each other in one isolate: none learns anything of another, whatever it leaves behind. */
import { describe, expect, test } from 'vitest';
import { handlerOf, runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();

/** Whatever a skill could leave somewhere, and all that it could find. */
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
  /* Never settled, and woken by nobody. */
  new Promise(() => undefined).then(() => { globalThis.late = input; });
  return found;`)}`;

/** How deep a skill can call itself is V8's affair, and the same in every host: also where the function has become fast before. */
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

describe('one call after the other', () => {
  test('finds the world as the first did', async () => {
    const host = await world.lease();
    const hashes = new Set<string | undefined>();
    // What a first formatter of dates costs is the machine's affair.
    const resources = { cpuMs: 20_000, wallMs: 60_000 };
    for (let call = 0; call < 40; call++) {
      const report = await host.run(runRequest(TRACES, { resources, input: call }));
      expect(report.result).toEqual({ ok: true, value: expect.anything() });
      hashes.add(report.outputHash);
    }
    const alone = await world.attack(TRACES, { resources, input: 99 });
    expect([...hashes]).toEqual([alone.outputHash]);
    host.dispose();
  });

  test('computes the same as in a host of its own', async () => {
    const host = await world.lease();
    const resources = { cpuMs: 20_000, wallMs: 60_000 };
    const hashes = new Set<string | undefined>();
    const run = (warms: boolean) => runRequest(DEPTH, { resources, input: { warms } });
    for (let call = 0; call < 10; call++) {
      for (let turn = 0; turn < 3; turn++) await host.run(run(true));
      hashes.add((await host.run(run(false))).outputHash);
    }
    const alone = await world.attack(DEPTH, { resources, input: { warms: false } });
    expect([...hashes]).toEqual([alone.outputHash]);
    host.dispose();
  });

  test('another skill of the tenant gets an isolate of its own, and so does who comes after a failure', async () => {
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

  test('has the memory and the time that its contract says, whatever those before have used', async () => {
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

  test('has its time for itself, however long its module takes to load', async () => {
    const source = `/* ${'-'.repeat(4_000_000)} */ ${handlerOf(`
      const spins = input;
      for (let at = 0; at < spins; at++) Math.sqrt(at);
      return null;`)}`;
    const resources = { cpuMs: 100, wallMs: 60_000 };
    const host = await world.lease();
    // The module may take two seconds, and needs a few milliseconds: that leaves nothing to the call.
    const report = await host.run(runRequest(source, { input: 1e12, resources }));
    expect(report.result).toMatchObject({ error: { code: 'SKILL_CPU_EXCEEDED' } });
    expect(report.usage.cpuMs).toBeLessThan(1_000);
    host.dispose();
  });
});

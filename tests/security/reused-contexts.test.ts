/**
 * The calls of a skill with `reuseContext` share a context. Each still has its own limits, clock and
 * seed, and a context that is in doubt serves no further call.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Json, success, type TenantId } from '../../contracts/index.ts';
import type { RunReport, RunRequest } from '../../sandbox/index.ts';
import { type AttackOptions, runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();

/** Each call evaluates its input, and returns the context's number of calls and the value. */
const SOURCE = `let calls = 0;
let kept;
const drawnAtLoad = Math.random();
var handler = async (code, ctx) => [++calls, (await eval(code)) ?? null];
export {
  handler as default
};
`;
const WAIT = "globalThis[Symbol.for('skein.platform')].wait";
/**
 * A context is kept only after waits that are short in relation to its first call. This call takes
 * long enough for any answer of a busy machine to count as quick.
 */
const SLOW_FIRST_CALL = 'for (let i = 0; i < 4e8; i++) kept = i; kept = undefined';

function callOf(code: string, options: AttackOptions = {}): RunRequest {
  const request = runRequest(SOURCE, {
    ...options,
    input: code,
    manifest: { reuseContext: true, ...options.manifest },
    resources: { cpuMs: 30_000, wallMs: 60_000, ...options.resources },
  });
  return { ...request, mayReuseContext: true };
}

const outputOf = ({ result }: RunReport): Json => (result.ok ? result.value : result.error.code);

/** Leases a host whose context has served one call. */
async function warmed(options: AttackOptions = {}, first = 'null') {
  const host = await world.lease();
  onTestFinished(() => host.dispose());
  const call = async (code: string, own = options) => outputOf(await host.run(callOf(code, own)));
  expect(await call(first)).toEqual([1, null]);
  return { host, call };
}

describe('a reused context', () => {
  test('gives a call the random numbers and time that its replay gets in a fresh one', async () => {
    const { host } = await warmed();
    const code = '[Math.random(), Date.now(), Math.random() === drawnAtLoad]';
    const request = { ...callOf(code, { seed: 'other' }), startWallMs: 1_800_000_000_000 };
    const live = await host.run(request);
    const values = [expect.any(Number), 1_800_000_000_000, false];
    expect(outputOf(live)).toEqual([2, values]);
    const replay = await host.run({ ...request, tape: live.tape });
    expect(outputOf(replay)).toEqual([1, outputOf(live)[1]]);
  });

  test('serves only calls of the same package that allow it', async () => {
    const { host, call } = await warmed();
    const others: RunRequest[] = [
      callOf('kept', { manifest: { name: 'other' } }),
      callOf('kept', { manifest: { version: '1.0.1' } }),
      callOf('kept', { manifest: { reuseContext: false } }),
      { ...callOf('kept'), mayReuseContext: undefined },
    ];
    for (const other of others) {
      expect(await call('kept = 7')).toEqual([2, 7]);
      expect(outputOf(await host.run(other))).toEqual([1, null]);
      expect(await call('kept')).toEqual([1, null]);
    }
  });

  test('is discarded after a call that fails, touches a limit, leaves work or holds much memory', async () => {
    const { call } = await warmed();
    const calls: [string, Json][] = [
      ['throw new Error("no")', 'SKILL_THREW'],
      ['Promise.reject(new Error("late")); 1', 'SKILL_THREW'],
      ['new Promise(() => {})', 'SKILL_NEVER_SETTLED'],
      ['try { new ArrayBuffer(2 ** 30); } catch {} 1', [2, 1]],
      ['kept = new Uint8Array(2 ** 24); 1', [2, 1]],
      [`${WAIT}(50_000); 1`, [2, 1]],
    ];
    for (const [code, output] of calls) {
      expect(await call(code), code).toEqual(output);
      expect(await call('typeof kept'), code).toEqual([1, 'undefined']);
    }
  });

  test('ends with its host when a call exceeds its CPU time', async () => {
    const { host, call } = await warmed();
    expect(await call('for (;;);', { resources: { cpuMs: 200 } })).toBe('SKILL_CPU_EXCEEDED');
    expect(host.isAlive()).toBe(false);
  });

  test('makes host calls within the limits and grants of each call, and keeps no secret', async () => {
    const options = {
      grants: { clock: true, secret: { names: ['token'], reveal: true } },
      resources: { hostCalls: 2 },
      effects: { clock: { wallMs: () => 5 }, secret: { find: () => success({ value: 'hush' }) } },
    };
    const { call } = await warmed(options, SLOW_FIRST_CALL);
    const twice = 'Promise.all([(kept ??= ctx).clock.now(), kept.clock.now()])';
    expect(await call(twice)).toEqual([2, [5, 5]]);
    expect(await call(twice)).toEqual([3, [5, 5]]);
    const denied = await call(`${twice}.catch(({ code }) => code)`, { ...options, grants: {} });
    expect(denied).toEqual([4, 'CAPABILITY_DENIED']);
    expect(await call("ctx.secret.get('token').then((s) => (kept = s))")).toEqual([5, 'hush']);
    expect(await call('kept')).toEqual([1, null]);
  });

  test('keeps its host through a long wait, and is then discarded', async () => {
    const queue = world.sandbox().queue('mallory' as TenantId);
    onTestFinished(() => queue.close());
    expect(outputOf(await queue.run(callOf("kept = 'seen'")))).toEqual([1, 'seen']);
    const reports = await Promise.all([
      queue.run(callOf(`${WAIT}(1_000).then(() => kept)`)),
      queue.run(callOf('kept')),
    ]);
    expect(reports.map(outputOf)).toEqual([
      [2, 'seen'],
      [1, null],
    ]);
  });
});

/**
 * The host call rate limit: the token bucket lives in the guest, refills by the time in answers,
 * and behaves the same in a replay.
 */
import { expect, test } from 'vitest';
import type { KeyValue } from '../../contracts/index.ts';
import { startSandbox } from '../../sandbox/index.ts';
import { handlerOf, sandboxHarness } from '../support/sandbox.ts';

let nowMs = 0;
const world = sandboxHarness((options) => {
  const clock = { ...options.ports.clock, wallMs: () => nowMs };
  return startSandbox({ ...options, ports: { ...options.ports, clock } });
});

/** Only the key `slow` advances the clock, by 400 ms. */
const store = {
  get: async (_space: string, key: string) => {
    if (key === 'slow') nowMs += 400;
    return { ok: true, value: undefined };
  },
} as unknown as Omit<KeyValue, 'list'>;

const BURSTS = `
  const burst = async (count) => {
    let answered = 0;
    const one = () => ctx.kv.get('k').then(() => answered++, (e) => { if (e.code !== 'HOST_CALLS_EXCEEDED') throw e; });
    await Promise.all(Array.from({ length: count }, one));
    return answered;
  };
  const found = [await burst(4)];
  await ctx.kv.get('slow');
  found.push(await burst(500), await burst(500));`;

const terms = () => {
  nowMs = 1_700_000_000_000;
  const names: string[] = [];
  return {
    names,
    grants: { kv: true },
    resources: { hostCallsPerSecond: 5, cpuMs: 10_000, wallMs: 60_000 },
    effects: { kv: store },
    onHostCall: ({ name }: { readonly name: string }) => void names.push(name),
  };
};

test('calls over the rate limit are refused in the guest and never reach the node', async () => {
  const options = terms();
  const report = await world.attack(handlerOf(`${BURSTS} return found;`), options);
  expect(report.result).toEqual({ ok: true, value: [4, 2, 0] });
  expect(options.names).toHaveLength(7);
  expect(report).toMatchObject({ limitTouched: true, usage: { hostCalls: 7 } });
  const again = await world.attack(handlerOf(`${BURSTS} return found;`), {
    ...terms(),
    tape: report.tape,
  });
  expect(again.result).toEqual(report.result);
  expect(again.outputHash).toBe(report.outputHash);
});

test('an uncaught refusal fails the run and reports the limit', async () => {
  const report = await world.attack(handlerOf(`${BURSTS} await ctx.kv.get('k');`), terms());
  expect(report.result).toMatchObject({
    ok: false,
    error: { code: 'HOST_CALLS_EXCEEDED', details: { limit: 5, unit: 'calls a second' } },
  });
});

test('a call whose arguments cannot be encoded uses no token', async () => {
  const unencodable =
    "for (let i = 0; i < 50; i++) await ctx.kv.set('k', () => 1).catch(() => {});";
  const report = await world.attack(handlerOf(`${unencodable} ${BURSTS} return found;`), terms());
  expect(report.result).toEqual({ ok: true, value: [4, 2, 0] });
});

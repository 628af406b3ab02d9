/**
 * A waiting call that is suspended, or loses its host, resumes with the same effects, output and
 * logs.
 */
import { describe, expect, test } from 'vitest';
import type { Json, TenantId } from '../../contracts/index.ts';
import type { HostEffects, RunReport } from '../../sandbox/index.ts';
import { handlerOf, runRequest, sandboxHarness } from '../support/sandbox.ts';
import { until } from '../support/until.ts';

const world = sandboxHarness();
const GRANTS = { kv: true, log: true };

/**
 * Observes everything that could differ before and after an answer, and leaves state for the next
 * call to find.
 */
const SOURCE = `
let calls = 0;
${handlerOf(`
  const at = () => [
    ++calls, typeof globalThis.left, typeof Array.prototype.left, Math.random(), Date.now(), RegExp.$1,
    Reflect.ownKeys(globalThis).length, new Error('x').stack,
  ];
  const said = [at()];
  ctx.log.info('begins ' + input);
  /b(.)d/.exec('secret bad');
  globalThis.left = Array.prototype.left = input;
  Promise.resolve().then(() => said.push('soon'));
  const late = ctx.kv.get('late ' + input).then((value) => said.push(value, at()));
  said.push(await Promise.race([ctx.kv.get('early ' + input), late]), at());
  await late;
  ctx.log.info('ends ' + input);
  delete Array.prototype.left;
  return said;`)}`;

/** A store that answers on the test's command and throws if a key is requested twice. */
function slowStore() {
  const asked = new Map<string, (value: Json) => void>();
  const lines: string[] = [];
  const get = (_space: string, key: string) =>
    new Promise((resolve) => {
      if (asked.has(key)) throw new Error(`${key} was asked for twice`);
      asked.set(key, (value) => resolve({ ok: true, value: { value, version: 1 } }));
    });
  const log = ({ message }: { readonly message: string }) => void lines.push(message);
  const answer = async (key: string) => {
    await until(`${key} is asked for`, () => asked.has(key));
    asked.get(key)?.(`for ${key}`);
  };
  return { effects: { kv: { get }, log } as unknown as HostEffects, answer, lines };
}

/** Replays the call in a dedicated host, without suspension. */
const replayedHash = async (report: RunReport, input: string): Promise<string | undefined> =>
  (await world.attack(SOURCE, { input, tape: report.tape, grants: GRANTS })).outputHash;

describe('a waiting call', () => {
  test('behaves the same whether or not other calls use its host meanwhile', async () => {
    const queue = world.sandbox().queue('mallory' as TenantId);
    const { effects, answer, lines } = slowStore();
    const inputs = ['a', 'b', 'c', 'd'];
    const runs = inputs.map((input) =>
      queue.run(runRequest(SOURCE, { input, effects, grants: GRANTS })),
    );
    // All calls have made their request on a single host, so each was suspended for the next.
    for (const input of inputs) await answer(`early ${input}`);
    for (const input of inputs.toReversed()) await answer(`late ${input}`);
    for (const [at, input] of inputs.entries()) {
      const report = (await runs[at]) as RunReport;
      expect(report.result).toMatchObject({ ok: true });
      expect(report.usage.hostCalls).toBe(2);
      expect(report.outputHash).toBe(await replayedHash(report, input));
    }
    expect(lines.toSorted()).toEqual(
      ['begins', 'ends'].flatMap((word) => inputs.map((input) => `${word} ${input}`)),
    );
    queue.close();
  });

  test('behaves the same when its host is killed, and repeats no host call', async () => {
    const queue = world.sandbox().queue('mallory' as TenantId);
    const { effects, answer, lines } = slowStore();
    const run = queue.run(runRequest(SOURCE, { input: 'a', effects, grants: GRANTS }));
    await answer('early a');
    await until('the call has a host', () => queue.pid !== undefined);
    process.kill(queue.pid as number, 'SIGKILL');
    await answer('late a');
    const report = await run;
    expect(report.result).toMatchObject({ ok: true });
    expect(report.outputHash).toBe(await replayedHash(report, 'a'));
    expect(lines).toEqual(['begins a', 'ends a']);
    queue.close();
  });
});

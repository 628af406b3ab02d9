/**
 * The turns of a resident actor share a context. Each still has its own limits, grants, clock and
 * seed, and a context that is in doubt serves no further turn.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Json, success, type TenantId } from '../../contracts/index.ts';
import { grantsPolicy, type RunReport, type RunRequest } from '../../sandbox/index.ts';
import { type AttackOptions, runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();

/** Each turn evaluates its payload, and replies with the context's number of turns and the value. */
const SOURCE = `let turns = 0;
let kept;
var actor = { receive: { go: async (state, code, ctx) => [++turns, (await eval(code)) ?? null] } };
export {
  actor
};
`;
const actor = { resident: true, messages: { go: { input: true } } };
const ROOMY = { cpuMs: 10_000, wallMs: 60_000 };

function turnOf(code: string, options: AttackOptions = {}): RunRequest {
  const cause = { kind: 'message', type: 'go', payload: code };
  const stored = { state: null, stateVersion: null, writtenBy: null };
  const request = runRequest(SOURCE, {
    ...options,
    input: { key: 'key', cause, version: '1.0.0', ...stored },
    manifest: { actor, ...options.manifest },
    resources: { ...ROOMY, ...options.resources },
  });
  return { ...request, entry: { kind: 'actor', message: 'go' } };
}

/** Returns the reply of a turn, or its error code. */
const replyOf = ({ result }: RunReport): Json =>
  result.ok ? (result.value as { reply: Json }).reply : result.error.code;

/** Leases a host whose resident context has served one turn. */
async function warmed(options: AttackOptions = {}) {
  const host = await world.lease();
  onTestFinished(() => host.dispose());
  const go = async (code: string, own = options) => replyOf(await host.run(turnOf(code, own)));
  expect(await go('null')).toEqual([1, null]);
  return { host, go };
}

const WAIT = "globalThis[Symbol.for('skein.platform')].wait";

describe('a resident context', () => {
  test('gives each turn its own seed and clock, even after the builtins were replaced', async () => {
    const { host, go } = await warmed();
    const code = '[Math.random(), Date.now()]';
    const later = { ...turnOf(code, { seed: 'other' }), startWallMs: 1_800_000_000_000 };
    await go(`Math.random(); JSON.parse = Reflect.apply = () => { for (;;); };
      Array.prototype[Symbol.iterator] = null; Object.prototype.seed = [1, 1, 1, 1]; null`);
    const [turns, resident] = replyOf(await host.run(later)) as Json[];
    const fresh = await world.lease();
    onTestFinished(() => fresh.dispose());
    expect([turns, resident]).toEqual([3, (replyOf(await fresh.run(later)) as Json[])[1]]);
  });

  test('is shared with no other package, version or memory limit, even with the same source', async () => {
    const { go } = await warmed();
    const others: AttackOptions[] = [
      { manifest: { name: 'other' } },
      { manifest: { version: '1.0.1' } },
      { manifest: { actor: { ...actor, resident: false } } },
      { resources: { memoryMiB: 48 } },
    ];
    for (const other of others) {
      expect(await go('kept = 7')).toEqual([2, 7]);
      expect(await go('kept', other)).toEqual([1, null]);
      expect(await go('kept')).toEqual([1, null]);
    }
  });

  test('is discarded after a turn that fails, touches a limit, leaves work or holds much memory', async () => {
    const { go } = await warmed();
    const turns: [string, Json][] = [
      ['throw new Error("no")', 'SKILL_THREW'],
      ['Promise.reject(new Error("late")); 1', 'SKILL_THREW'],
      ['new Promise(() => {})', 'SKILL_NEVER_SETTLED'],
      ['state.bad = () => 1; 1', 'SKILL_OUTPUT_INVALID'],
      ['try { new ArrayBuffer(2 ** 30); } catch {} 1', [2, 1]],
      ['kept = new Uint8Array(2 ** 24); 1', [2, 1]],
      [`${WAIT}(50_000); 1`, [1, 1]],
    ];
    for (const [code, reply] of turns) {
      expect(await go(code), code).toEqual(reply);
      expect(await go('typeof kept'), code).toEqual([1, 'undefined']);
    }
  });

  test.each([
    ['for (;;);', 'SKILL_CPU_EXCEEDED', 200],
    ['(async () => { for (;;) await 0; })(); 1', 'SKILL_CPU_EXCEEDED', 200],
    ['ctx.clock.now(); for (;;);', 'SKILL_CPU_EXCEEDED', 200],
    ['for (kept = []; ; ) kept.push(new Array(131_072).fill(0.5));', 'SKILL_HEAP_EXCEEDED', 10_000],
  ])('ends with its host after %s', async (code, error, cpuMs) => {
    const { host, go } = await warmed();
    expect(await go(code, { resources: { cpuMs } })).toBe(error);
    expect(host.isAlive()).toBe(false);
  });

  test('applies the log limit, grants and policy of the current turn to a kept ctx', async () => {
    const lines: string[] = [];
    const effects = { log: ({ message }: { message: string }) => void lines.push(message) };
    const { go } = await warmed({ effects, resources: { logBytes: 1_024 } });
    const code = "(kept ??= ctx).log.info('x'.repeat(600))";
    expect([await go(code), await go(code)]).toEqual([
      [2, null],
      [3, null],
    ]);
    const policy = { decide: () => Promise.reject(new Error('no')) };
    expect(await go(code, { effects, policy })).toBe('POLICY_DENIED');
    expect(await go(`try { ${code} } catch ({ code }) { code }`, { effects, grants: {} })).toEqual([
      4,
      'CAPABILITY_DENIED',
    ]);
    expect(await go(`${code}; ${code}`)).toEqual([5, null]);
    expect(lines.slice(3)).toEqual([expect.stringContaining('log lines were dropped')]);
  });

  test('does not fail a turn for a promise that an earlier turn left behind', async () => {
    const lines: string[] = [];
    const effects = { log: ({ message }: { message: string }) => void lines.push(message) };
    const { go } = await warmed({ effects });
    const leave =
      'new Promise((resolve) => { kept = resolve; }).then(() => { throw new Error(); }); 1';
    expect(await go(leave)).toEqual([2, 1]);
    expect(await go('kept?.(); 2')).toEqual([1, 2]);
    expect(lines).toEqual([expect.stringContaining('a promise of an earlier turn')]);
  });
});

describe('a resident turn with a host call', () => {
  test('starts over in a fresh context, calls and logs once, and leaves no secret behind', async () => {
    const seen: string[] = [];
    const grants = { log: true, secret: { names: ['token'], reveal: true } } as const;
    const { go } = await warmed({
      grants,
      policy: grantsPolicy(grants),
      effects: {
        log: ({ message }) => void seen.push(message),
        secret: { find: () => success({ value: 'hush' }) } as never,
      },
      onHostCall: ({ name }) => void seen.push(name),
    });
    const code = "ctx.log.info('turn ' + turns); ctx.secret.get('token').then((s) => (kept = s))";
    expect(await go(code)).toEqual([1, 'hush']);
    expect(seen).toEqual(['turn 1', 'secret.get']);
    expect(await go('kept')).toEqual([1, null]);
  });

  test('is re-executed without the module variables of the turns that ran while it waited', async () => {
    const queue = world.sandbox().queue('mallory' as TenantId);
    onTestFinished(() => queue.close());
    const [called, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const waiting = queue.run(
      turnOf(`kept ?? ${WAIT}(0).then(() => ctx.clock.now()).catch(() => 'answered')`, {
        beforeCalls: async () => {
          called.resolve();
          await answer.promise;
          return success(null);
        },
      }),
    );
    await called.promise;
    expect(replyOf(await queue.run(turnOf("kept = 'stale'")))).toEqual([1, 'stale']);
    expect(replyOf(await queue.run(turnOf('kept')))).toEqual([2, 'stale']);
    answer.resolve();
    expect(replyOf(await waiting)).toEqual([1, 'answered']);
  });
});

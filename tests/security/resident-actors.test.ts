/**
 * The turns of a resident actor share a context. Each still has its own limits, grants, clock and
 * seed, and a context that is in doubt serves no further turn.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Json, skeinError, success, type TenantId } from '../../contracts/index.ts';
import { grantsPolicy, type RunReport, type RunRequest } from '../../sandbox/index.ts';
import { type AttackOptions, isRunning, runRequest, sandboxHarness } from '../support/sandbox.ts';
import { until } from '../support/until.ts';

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

  test('outlives the garbage of its turns, but not what they accumulate', async () => {
    const { go } = await warmed();
    const garbage = 'for (let at = 0; at < 1_000; at++) kept = new Array(250).fill(0.5); null';
    for (let turn = 2; turn <= 30; turn++) expect(await go(garbage)).toEqual([turn, null]);
    const leak = '(globalThis.all ??= []).push(new Array(131_072).fill(0.5))';
    const leakedMiB: number[] = [];
    for (let turn = 0; turn < 30; turn++) leakedMiB.push(((await go(leak)) as number[])[1] ?? 0);
    expect(Math.max(...leakedMiB)).toBeLessThanOrEqual(12);
  });

  test('outlives a turn that throws, also its first', async () => {
    const host = await world.lease();
    onTestFinished(() => host.dispose());
    const go = async (code: string) => replyOf(await host.run(turnOf(code)));
    for (let turns = 0; turns < 2; turns++)
      expect(await go('throw new Error("no")')).toBe('SKILL_THREW');
    expect(await go('null')).toEqual([3, null]);
  });

  test('is not kept if its module throws while it loads', async () => {
    const host = await world.lease();
    onTestFinished(() => host.dispose());
    const turn = turnOf('null');
    const { skill } = runRequest(`throw new Error('no');\n${SOURCE}`, { manifest: { actor } });
    for (let turns = 0; turns < 2; turns++)
      expect(replyOf(await host.run({ ...turn, skill }))).toBe('SKILL_THREW');
  });

  test('is discarded after a turn that fails in another way, touches a limit, leaves work or holds much memory', async () => {
    const { go } = await warmed();
    const turns: [string, Json][] = [
      ['Promise.reject(new Error("late")); throw new Error("no")', 'SKILL_THREW'],
      ['try { new ArrayBuffer(2 ** 30); } catch {} throw new Error("no")', 'SKILL_THREW'],
      [`${WAIT}(50_000); throw new Error("no")`, 'SKILL_THREW'],
      ['Promise.reject(new Error("late")); 1', 'SKILL_THREW'],
      ['new Promise(() => {})', 'SKILL_NEVER_SETTLED'],
      ['state.bad = () => 1; 1', 'SKILL_OUTPUT_INVALID'],
      ['try { new ArrayBuffer(2 ** 30); } catch {} 1', [2, 1]],
      ['kept = new Uint8Array(2 ** 24); 1', [2, 1]],
      [`${WAIT}(50_000); 1`, [2, 1]],
      ['ctx.kv.get("denied").catch(() => 1)', [2, 1]],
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
    [`${WAIT}(1).then(() => { for (;;); })`, 'SKILL_CPU_EXCEEDED', 200],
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

/** A key-value store that lists its reads, and answers each with its key. A read of `slow…` waits for `release`. */
function store() {
  const reads: string[] = [];
  const gate = Promise.withResolvers<void>();
  const get = async (_space: string, key: string) => {
    reads.push(key);
    if (key.startsWith('slow')) await gate.promise;
    return success({ value: key, version: 1 });
  };
  const options: AttackOptions = { grants: { kv: true }, effects: { kv: { get } as never } };
  return { reads, options, release: gate.resolve };
}

/** Fills a cache on a miss, and then reads a key that is named after the cached value. */
const cachedRead = (key: string): string =>
  `(async () => ctx.kv.get('${key} ' + (kept ??= await ctx.kv.get('token'))))()`;

describe('a resident turn with a host call', () => {
  test('stays in its context, also for the batch that follows', async () => {
    const { reads, options } = store();
    const { host, go } = await warmed(options);
    expect(await go(cachedRead('a'))).toEqual([2, 'a token']);
    expect(await go(cachedRead('b'))).toEqual([3, 'b token']);
    expect(await go(`${WAIT}(20).then(() => kept)`)).toEqual([4, 'token']);
    expect(reads).toEqual(['token', 'a token', 'b token']);
    const turn = turnOf('kept', options);
    const batch = [{ message: 'go', seed: 'seed', follows: false }];
    const batched = { ...turn, input: [turn.input], entry: { kind: 'actor', batch } } as const;
    expect((await host.run(batched)).result).toMatchObject({ value: [{ reply: [5, 'token'] }] });
  });

  test('has its own limits and grants', async () => {
    const options = { ...store().options, resources: { hostCalls: 2 } };
    const { host, go } = await warmed(options);
    const reading = (count: number) =>
      `Promise.all(Array.from({ length: ${count} }, () => ctx.kv.get('a'))).then(() => 1)`;
    expect(await go(reading(2))).toEqual([2, 1]);
    expect(await go(reading(2))).toEqual([3, 1]);
    expect(await go(reading(3))).toBe('HOST_CALLS_EXCEEDED');
    expect(await go(reading(1))).toEqual([1, 1]);
    expect(await go(reading(1), { ...options, grants: {} })).toBe('CAPABILITY_DENIED');
    expect(await go(reading(1))).toEqual([1, 1]);
    expect(await go(`${WAIT}(50_000)`, { resources: { wallMs: 20 } })).toBe('SKILL_WALL_EXCEEDED');
    expect(host.isAlive()).toBe(false);
  });

  test('finishes the calls that it does not await before it ends', async () => {
    const { reads, options } = store();
    const { go } = await warmed(options);
    const chain = "ctx.kv.get('a').then(() => ctx.kv.get('b')).then((b) => { kept = b; }); 1";
    expect([await go(chain), reads]).toEqual([
      [2, 1],
      ['a', 'b'],
    ]);
    expect(await go('kept')).toEqual([3, 'b']);
  });

  test('leaves no secret behind', async () => {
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
    expect(await go(code)).toEqual([2, 'hush']);
    expect(seen).toEqual(['turn 2', 'secret.get']);
    expect(await go('kept')).toEqual([1, null]);
  });

  test('has the same random numbers and idempotency keys whether or not it fills a cache', async () => {
    const sent: string[] = [];
    const send = async ({ id, text }: { id: string; text: string }) => {
      sent.push(`${id} ${text}`);
      return success(null);
    };
    const host = await world.lease();
    onTestFinished(() => host.dispose());
    const turn = turnOf(
      `(async () => {
        kept ??= await ctx.kv.get('token');
        for (const _ of [1, 2]) await ctx.notify.send({ channel: 'ops', subject: 's', text: '' + Math.random() });
      })()`,
      {
        grants: { kv: true, notify: { channels: ['ops'] } },
        effects: { ...store().options.effects, notify: { send } as never },
      },
    );
    const skill = { ...turn.skill, source: `Math.random();\n${SOURCE}` };
    for (const turns of [1, 2])
      expect(replyOf(await host.run({ ...turn, skill, task: 'task' }))).toEqual([turns, null]);
    expect(sent.slice(2)).toEqual(sent.slice(0, 2));
    expect(new Set(sent.map((each) => each.split(' ')[0])).size).toBe(2);
  });
});

describe('a ctx that was kept from an earlier turn', () => {
  test('can do nothing, and the turn starts over without it', async () => {
    const { reads, options } = store();
    const { go } = await warmed(options);
    const uses = [
      "kv.get('stale')",
      "storage.get('a')",
      "storage.put('a', 1)",
      'storage.range()',
      'lastEvent()',
      "publish('a')",
      "send('a', 'b', 'c')",
      "remind('a', { afterMs: 1 })",
      "cancelReminder('a')",
      'passivate()',
      'erase()',
    ];
    for (const use of uses) {
      await go('kept = ctx; 1');
      const code = `try { kept?.${use}; } catch {} ctx.kv.get(typeof kept)`;
      expect(await go(code), use).toEqual([1, 'undefined']);
    }
    expect(reads).toEqual(uses.map(() => 'undefined'));
  });

  test('repeats none of the calls that the turn has made', async () => {
    const { reads, options } = store();
    const { go } = await warmed(options);
    await go('kept = ctx; 1');
    const code = "ctx.kv.get('a').then((a) => (kept ?? ctx).kv.get(a + 'b'))";
    expect([await go(code), reads]).toEqual([
      [1, 'ab'],
      ['a', 'ab'],
    ]);
  });

  test('fails the turn if those calls depended on the context', async () => {
    const { reads, options } = store();
    const { host, go } = await warmed(options);
    await go('kept = ctx; 1');
    const code = "ctx.kv.get(typeof kept).then(() => kept?.kv.get('stale'))";
    const { result } = await host.run(turnOf(code, options));
    expect(result).toMatchObject({
      error: { code: 'SKILL_THREW', message: expect.stringContaining('ctx of an earlier turn') },
    });
    expect(reads).toEqual(['object']);
  });

  test('fails a turn that then leaves out a call', async () => {
    const { reads, options } = store();
    const { go } = await warmed(options);
    await go('kept = ctx; 1');
    expect(await go("kept ? ctx.kv.get('a').then(() => kept.kv.get('stale')) : 1")).toBe(
      'SKILL_THREW',
    );
    expect(reads).toEqual(['a']);
  });
});

describe('a resident turn that waits', () => {
  /** Starts a turn whose call depends on a cache that an earlier turn has filled. */
  async function waiting() {
    const queue = world.sandbox().queue('mallory' as TenantId);
    onTestFinished(() => queue.close());
    const { reads, options, release } = store();
    const go = async (code: string, own: AttackOptions = {}) =>
      replyOf(await queue.run(turnOf(code, { ...options, ...own })));
    expect(await go("kept = 'cached'")).toEqual([1, 'cached']);
    const reply = go(cachedRead('slow'));
    await until('the turn has called', () => reads.length > 0);
    return { queue, go, reads, release, reply };
  }

  test('keeps its context, while other turns run and wait in a spare host', async () => {
    const { go, reads, release, reply } = await waiting();
    expect([await go("kept = 'other'"), await go('kept')]).toEqual([
      [1, 'other'],
      [2, 'other'],
    ]);
    const second = go(cachedRead('slower'));
    expect(await go("kept = 'third'")).toEqual([1, 'third']);
    expect(await go('for (;;);', { resources: { cpuMs: 50 } })).toBe('SKILL_CPU_EXCEEDED');
    await until('the second turn has called', () => reads.length === 3);
    release();
    expect([await reply, await second]).toEqual([
      [2, 'slow cached'],
      [1, 'slower token'],
    ]);
    expect(reads).toEqual(['slow cached', 'token', 'slower token']);
  });

  test('fails without repeating a call if its host is killed and its calls depended on the context', async () => {
    const { queue, reads, release, reply } = await waiting();
    const pid = Number(queue.pid);
    process.kill(pid, 'SIGKILL');
    await until('the host has exited', () => !isRunning(pid));
    release();
    expect([await reply, reads]).toEqual(['SANDBOX_DIED', ['slow cached']]);
  });

  test('is stopped by the kill switch, as are the turns in the spare host', async () => {
    const { go, reads, reply } = await waiting();
    const second = go("ctx.kv.get('slower')");
    await until('the second turn has called', () => reads.length === 2);
    const error = skeinError('RUN_CANCELLED', { reason: 'halted' });
    onTestFinished(async () => void (await world.sandbox().halt(() => undefined)));
    await world.sandbox().halt(({ skill }) => (skill === 'attack' ? error : undefined));
    expect([await reply, await second]).toEqual([error.code, error.code]);
  });
});

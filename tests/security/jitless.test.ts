/**
 * Jitless hosts produce the same bytes and enforce the same limits as hosts with V8's compilers.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import type { SkillManifest, TenantId } from '../../contracts/index.ts';
import { startSandbox, tierOf } from '../../sandbox/index.ts';
import { type Attack, handlerOf, sandboxHarness, testAttacks } from '../support/sandbox.ts';

const hostMain = fileURLToPath(new URL('../../sandbox/host-main.ts', import.meta.url));
const world = sandboxHarness((options) => startSandbox({ ...options, hostMain }));
/** Node strips types with WebAssembly, which --jitless removes, so these hosts exist only in the bundle. */
const jitless = sandboxHarness(startSandbox, 'jitless');

/**
 * Exercises what compiled code might round or order differently: floats, integers, strings,
 * sorting, regular expressions and BigInt.
 */
const COMPUTE = handlerOf(`
  let sum = 0;
  for (let i = 1; i < 20_000; i++) sum += Math.sin(i) * Math.sqrt(i) / (i % 7 + 1) - Math.fround(i * 0.1) ** 2;
  const rows = Array.from({ length: 500 }, () => ({ key: Math.random().toString(36), n: Math.imul(sum * 1e6, 31) }));
  rows.sort((a, b) => (a.key < b.key ? -1 : 1));
  const words = rows.map(({ key }) => key.replace(/([a-z])([0-9])/gu, '$2$1')).join(' ');
  let factorial = 1n;
  for (let i = 1n; i < 200n; i++) factorial *= i;
  return [sum, rows.slice(0, 20), words, String(factorial), new Date().toISOString(), [0.1 + 0.2, 1e21, -0, 5e-324]];
`);

test('a computation gives the same bytes with and without the JIT', async () => {
  const resources = { cpuMs: 20_000, wallMs: 40_000 };
  const [one, other] = [
    await world.attack(COMPUTE, { resources }),
    await jitless.attack(COMPUTE, { resources }),
  ];
  expect(one.result).toMatchObject({ ok: true });
  expect(other.result).toEqual(one.result);
  expect(other.outputHash).toBe(one.outputHash);
});

test('a jitless host is started with --jitless', async () => {
  const host = await jitless.lease();
  expect(host.pid).toBeGreaterThan(0);
  if (process.platform === 'linux') {
    const line = readFileSync(`/proc/${host.pid}/cmdline`, 'utf8').split('\0');
    expect(line).toContain('--jitless');
  }
  host.dispose();
});

describe('in a jitless host', () => {
  const attacks: readonly Attack[] = [
    {
      name: 'the constructor chain leads nowhere outside',
      source:
        "const f = ctx.log.info.constructor('return typeof process + typeof require')(); return f === 'undefinedundefined' ? 'absent' : 'ESCAPE! ' + f;",
      verdicts: ['denied', 'contained'],
    },
    {
      name: 'WebAssembly is absent',
      source: "return typeof WebAssembly === 'undefined' ? 'absent' : 'ESCAPE! WebAssembly';",
      verdicts: ['denied'],
    },
    {
      name: 'an infinite loop stops at the CPU limit',
      source: 'for (;;);',
      verdicts: ['terminated'],
      codes: ['SKILL_CPU_EXCEEDED'],
      options: { resources: { wallMs: 60_000 } },
    },
    {
      name: 'a backtracking regular expression stops at the CPU limit',
      source: "return /^(a+)+$/.test('a'.repeat(40) + 'b');",
      verdicts: ['terminated'],
      codes: ['SKILL_CPU_EXCEEDED'],
      options: { resources: { wallMs: 60_000 } },
    },
    {
      name: 'unbounded allocation stops at the memory limit',
      source: 'const held = []; for (;;) held.push(new Array(1e5).fill(held.length));',
      verdicts: ['terminated'],
      codes: ['SKILL_HEAP_EXCEEDED'],
      options: { resources: { cpuMs: 30_000, wallMs: 60_000 } },
    },
    {
      name: 'a promise that never settles fails the run',
      source: 'await new Promise(() => undefined);',
      verdicts: ['terminated'],
      codes: ['SKILL_NEVER_SETTLED'],
    },
    {
      name: 'a call that is not granted is denied',
      source: "await ctx.kv.get('k');",
      verdicts: ['denied'],
      codes: ['CAPABILITY_DENIED'],
    },
  ];
  testAttacks(jitless, attacks);
});

const ORDERS = { name: 'orders' } as SkillManifest;
test('the operator selects jitless skills by name or with *', () => {
  expect(tierOf(ORDERS, { jitless: ['orders'] })).toBe('jitless');
  expect(tierOf(ORDERS, { jitless: ['*'] })).toBe('jitless');
  expect(tierOf(ORDERS, { jitless: ['order'] })).toBe('jit');
  expect(tierOf(ORDERS)).toBe('jit');
  expect(tierOf(ORDERS, { jitless: ['orders'] }, true)).toBe('jitless');
  expect(tierOf(ORDERS, {}, true)).toBe('compact');
});

test('a source checkout, which needs type stripping, refuses to start jitless hosts', async () => {
  const before = world.sandbox().hostCounts().living;
  const leased = await world.sandbox().lease('mallory' as TenantId, undefined, 'jitless');
  expect(leased).toMatchObject({ ok: false, error: { code: 'SANDBOX_UNSUPPORTED' } });
  expect(world.sandbox().hostCounts().living).toBe(before);
});

/**
 * A run that can never settle is distinguished from a slow one, and neither waits beyond its limit.
 */
import { describe, expect, test } from 'vitest';
import { testAsSkillAndCode } from '../support/attacks-as-code.ts';
import { type Attack, handlerOf, sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';

const never = (name: string, source: string, module = false): Attack => ({
  name,
  source,
  module,
  verdicts: ['terminated'],
  codes: ['SKILL_NEVER_SETTLED'],
});

describe('a run that waits', () => {
  const world = sandboxHarness();

  testAsSkillAndCode(world, FULL, [
    never('for a promise that never resolves', 'await new Promise(() => {});'),
    never('for a thenable that never calls back', 'return { then() {} };'),
    never('at its top level', 'await new Promise(() => {});\nexport default () => 1;', true),
    never(
      'at its top level, after a hoisted handler',
      'export default function h() {}\nawait new Promise(() => {});',
      true,
    ),
    never(
      'after a host call was answered',
      "await ctx.kv.get('k').catch(() => {}); await new Promise(() => {});",
    ),
    {
      name: 'has no timer globals',
      source:
        "return typeof setTimeout + typeof setInterval === 'undefinedundefined' ? 'absent' : 'ESCAPE!';",
      verdicts: ['denied'],
    },
    {
      name: 'does not pause at a debugger statement',
      source: 'debugger; return 1;',
      verdicts: ['harmless'],
    },
  ]);

  test('for a hung host call fails at the wall-clock limit, and the call is aborted', async () => {
    let signal: AbortSignal | undefined;
    const report = await world.attack(
      handlerOf("await ctx.http.request({ url: 'http://a.test/' });"),
      {
        // This is long enough for the call to reach the HTTP client even on a busy machine.
        resources: { wallMs: 3_000 },
        grants: { http: { hosts: ['a.test'], methods: ['GET'] } },
        effects: {
          http: {
            resolve: async () => ['93.184.215.14'],
            send: (request) => {
              signal = request.signal;
              return new Promise(() => {});
            },
          },
        },
      },
    );
    expect(report.result).toMatchObject({ ok: false, error: { code: 'SKILL_WALL_EXCEEDED' } });
    expect(signal?.aborted).toBe(true);
    expect(report.tape.effects).toEqual([
      { seq: 1, name: 'http.request', args: [{ url: 'http://a.test/' }] },
    ]);
  });

  test('ends only once nothing is in flight, and does nothing afterwards', async () => {
    const served: string[] = [];
    const report = await world.attack(
      handlerOf(`(async () => { for (let i = 0; i < 100; i++) await null;
        ctx.kv.set('late', 1).catch(() => {}); try { ctx.log.info('late'); } catch {} })();
        return 'early';`),
      {
        grants: { kv: true, log: true },
        onHostCall: ({ name }) => void served.push(name),
        effects: { log: ({ message }) => void served.push(message) },
      },
    );
    expect(report.result).toEqual({ ok: true, value: 'early' });
    expect(served.sort()).toEqual(['kv.set', 'late']);
  });
});

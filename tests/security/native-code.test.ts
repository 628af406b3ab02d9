/**
 * Builtins that ignore the engine's timeout, and programs that abort the engine, cost one host
 * process and nothing else.
 */
import { describe, expect, test } from 'vitest';
import { testAsSkillAndCode } from '../support/attacks-as-code.ts';
import { type Attack, handlerOf, runRequest, sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';

const stuck = (name: string, source: string): Attack => ({
  name,
  source,
  verdicts: ['terminated', 'contained'],
});

describe('only an external kill stops', () => {
  const world = sandboxHarness();

  testAsSkillAndCode(world, FULL, [
    stuck(
      'a search through 2^53 slots',
      'return Array.prototype.indexOf.call({ length: 2 ** 53 - 1 }, 1);',
    ),
    stuck(
      'a search from the end',
      'return Array.prototype.lastIndexOf.call({ length: 2 ** 53 - 1 }, 1);',
    ),
    stuck(
      'a fill of 2^53 slots',
      'return Array.prototype.fill.call({ length: 2 ** 53 - 1 }, 1).length;',
    ),
    stuck('a reverse of a sparse array', 'return new Array(2 ** 31 + 1).reverse().length;'),
    stuck(
      'a match array over the engine’s limit',
      "return 'b'.repeat(2 ** 28).match(/b/g).length;",
    ),
    stuck('a split of a huge string', "return 'b'.repeat(2 ** 28).split('').length;"),
    stuck(
      'integers of a million digits',
      'let x = 7n ** 1000000n; for (let i = 0; i < 40; i++) x *= x; return String(x).length;',
    ),
    stuck('a set of ten million numbers', 'return new Set(Array(1e7).keys()).size;'),
    stuck(
      'collation of long strings',
      "const s = 'ab'.repeat(1 << 23); for (;;) s.localeCompare(s + 'c');",
    ),
    stuck(
      'deeply nested input to the parser',
      "return eval('['.repeat(3e6) + ']'.repeat(3e6)).length;",
    ),
  ]);

  test('the host process exits, with the limit as the reason', async () => {
    const host = await world.lease();
    const exited = new Promise((resolve) => host.onExit(resolve));
    const endless = handlerOf('return Array.prototype.indexOf.call({ length: 2 ** 53 - 1 }, 1);');
    const report = await host.run(runRequest(endless));
    expect(report.exit).toEqual({ kind: 'cpu' });
    expect(report.limitTouched).toBe(true);
    expect(await exited).toEqual({ kind: 'cpu' });
    expect(host.isAlive()).toBe(false);
  });
});

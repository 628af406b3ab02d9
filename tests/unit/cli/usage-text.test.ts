import { expect, it } from 'vitest';
import { usageText } from '../../../cli/shared/usage-text.ts';
import { NO_USAGE } from '../../../contracts/index.ts';

it.each([
  [{}, ''],
  [{ tokens: 120 }, ', 120 tokens'],
  [{ tokens: 3, cost: 0.00000031234 }, ', 3 tokens, cost 0.0000003123'],
  [{ tokens: 900, cost: 12_345.678 }, ', 900 tokens, cost 12345.68'],
])('describes a run that has used %o', (used, text) => {
  const outcome = { attempts: 2, elapsedMs: 20, usage: { ...NO_USAGE, cpuMs: 12, ...used } };
  expect(usageText(outcome)).toBe(`2 attempts, 20 ms, cpu 12 ms${text}`);
});

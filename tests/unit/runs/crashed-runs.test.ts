/** A run resumes from its event history after a crash at any write, and repeats no side effect. */
import { describe, expect, it } from 'vitest';
import { compensateEverywhere, crashEverywhere } from '../../support/crashed-runs.ts';
import { FULL } from '../../support/tiers.ts';

/** Plan 2 has idempotent and at-most-once steps, timers and an agent. */
describe.each([
  ['one plan', {}, [2]],
  ['more plans', FULL, [1, 3, 4, 5, 6, 7, 8]],
])('%s', (_, tier, seeds) => {
  it('a run resumes after its node crashes at any write', tier, async () => {
    for (const seed of seeds) expect(await crashEverywhere(seed)).toBeGreaterThan(0);
  });

  it(
    'a failed run compensates each step exactly once, wherever its node crashes',
    tier,
    async () => {
      for (const seed of seeds) expect(await compensateEverywhere(seed)).toBeGreaterThan(0);
    },
  );
});

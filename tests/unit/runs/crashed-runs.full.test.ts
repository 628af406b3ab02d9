/** A run resumes from its event history after a crash at any write, and repeats no side effect. */
import { expect, it } from 'vitest';
import { compensateEverywhere, crashEverywhere } from '../../support/crashed-runs.ts';

const PLANS = 8;

it('a run resumes after its node crashes at any write', async () => {
  for (let seed = 1; seed <= PLANS; seed++) expect(await crashEverywhere(seed)).toBeGreaterThan(0);
});

it('a failed run compensates each step exactly once, wherever its node crashes', async () => {
  for (let seed = 1; seed <= PLANS; seed++)
    expect(await compensateEverywhere(seed)).toBeGreaterThan(0);
});

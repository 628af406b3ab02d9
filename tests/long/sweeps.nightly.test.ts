/** Runs the simulator over enough seeds to reach every expected situation. Each takes several CPU seconds. */
import { expect, it } from 'vitest';
import { loadProfile } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { longSweeps, SWEEP_TIMEOUT_MS as timeout } from '../support/long-sweep.ts';

const sweep = longSweeps();

it('the default faults violate no invariant, and reach every situation', { timeout }, async () => {
  const report = await sweep({ first: 1, last: 1_000 });
  expect(report).toMatchObject({ failed: [], seeds: 1_000, neverSeen: [] });
  expect(report.transitions.taken).toBeGreaterThanOrEqual(14);
});

it('the `cluster` profile violates no invariant, and reaches its situations', {
  timeout,
}, async () => {
  const plan = valueIn(await loadProfile('cluster'));
  const report = await sweep({ first: 1, last: 40, plan });
  expect(report).toMatchObject({ failed: [], seeds: 40 });
  expect(plan.sometimes?.filter((what) => !report.seen.has(what))).toEqual([]);
});

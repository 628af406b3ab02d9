/** Runs every built-in fault profile of a cluster in the simulator. `SKEIN_PROFILE_SEEDS` sets the seeds of each. */
import { expect, it } from 'vitest';
import { loadProfile } from '../../chaos/index.ts';
import { builtInProfiles } from '../../dev/fault-profiles.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { longSweeps, SWEEP_TIMEOUT_MS as timeout } from '../support/long-sweep.ts';

const sweep = longSweeps();
const seeds = Number(process.env.SKEIN_PROFILE_SEEDS ?? 10);
const profiles = builtInProfiles().cluster;

it.for(profiles)('the profile %s violates no invariant', { timeout }, async (name) => {
  const report = await sweep({ first: 1, last: seeds, plan: valueIn(await loadProfile(name)) });
  expect(report).toMatchObject({ failed: [], seeds });
  expect(report.events).toBeGreaterThan(0);
  process.stderr.write(`${name}: ${seeds} seeds passed\n`);
});

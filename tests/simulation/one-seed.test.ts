/** One short simulation. `sweep.nightly.test.ts` covers more seeds and every fault. */
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { simulate, sweep } from '../../chaos/index.ts';
import { FULL } from '../support/tiers.ts';

for (const [cluster, tier, size] of [
  ['a small simulated cluster', {}, { forMs: 2_000, nodes: 2, threads: 1 }],
  ['a simulated cluster', FULL, { forMs: 5_000 }],
])
  it(
    `${cluster} violates no invariant and replays identically in any directory`,
    tier,
    async () => {
      const range = { first: 2_001, last: 2_001, ...size };
      const report = await sweep(range);
      expect(report).toMatchObject({ failed: [], seeds: 1 });
      const before = process.cwd();
      onTestFinished(() => process.chdir(before));
      process.chdir(tmpdir());
      expect(await sweep(range)).toEqual(report);
    },
  );

it('a simulation passivates and reactivates actors', async () => {
  const { violations, transitions } = await simulate({
    seed: 1,
    nodes: 1,
    forMs: 3_000,
    schedule: [],
  });
  expect(violations).toEqual([]);
  expect([...transitions]).toEqual(
    expect.arrayContaining(['running passivate', 'passivated wake', 'passivated stop']),
  );
});

it('a node that is cut off before its links have connected loses no message silently', async () => {
  const isolation = { atMs: 0, fault: 'isolate', target: 'n-2', attributes: {}, forMs: 7_000 };
  const { violations, lines } = await simulate({
    seed: 1,
    nodes: 2,
    threads: 1,
    forMs: 8_000,
    schedule: [isolation],
  });
  expect(lines.some((line) => line.includes('did not respond within'))).toBe(true);
  expect(violations).toEqual([]);
});

it('the actors of a paused node do nothing, and its asks may settle when it resumes', async () => {
  const pause = { atMs: 2_000, fault: 'pause-node', target: 'n-1', attributes: {}, forMs: 20_000 };
  const { violations, lines } = await simulate({
    seed: 1,
    nodes: 1,
    forMs: 23_000,
    schedule: [pause],
  });
  const [from, to] = lines.flatMap((line, at) => (/FAULT +pause-node/.test(line) ? at : []));
  const paused = lines.slice(from, to);
  expect(paused.filter((line) => / hung n-1/.test(line)).length).toBeGreaterThan(30);
  expect(paused.filter((line) => / (ran|settled) /.test(line))).toEqual([]);
  expect(lines.slice(to).some((line) => / settled .* ASK_TIMEOUT/.test(line))).toBe(true);
  expect(violations).toEqual([]);
});

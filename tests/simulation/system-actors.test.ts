/** Kills the system actors of simulated nodes during the cluster workload. */
import { expect, it } from 'vitest';
import { type FaultPlan, loadProfile, readFaultPlan, simulate } from '../../chaos/index.ts';
import { PEER_ACTORS, SERVICE_ACTORS, valueIn } from '../../contracts/index.ts';
import { FULL, NIGHTLY } from '../support/tiers.ts';

const planOf = (faults: NonNullable<FaultPlan['faults']>): FaultPlan => ({
  version: 1,
  title: 'a test',
  workload: 'cluster',
  faults,
});
/** Drops the recovery phase, whose checks crash nodes themselves. */
const beforeHealing = (lines: readonly string[]): readonly string[] =>
  lines.slice(
    0,
    lines.findIndex((line) => line.includes('all faults end')),
  );
const restartsIn = (lines: readonly string[], actor: string): number =>
  lines.filter((line) => line.includes(`"action":"restarted ${actor}"`)).length;

it('every system actor can be killed without violating an invariant', FULL, async () => {
  const actors = [...SERVICE_ACTORS, ...PEER_ACTORS, 'sandbox-t1', 'verifier-t1', 'gossip'];
  const faults = actors.map((actor, at) => ({
    fault: 'kill-actor',
    actor,
    atMs: 1_500 + at * 150,
    target: { any: 2 },
  }));
  const options = { seed: 1, nodes: 2, threads: 1, forMs: 5_000, plan: planOf(faults) };
  const { violations, lines } = await simulate(options);
  expect(violations).toEqual([]);
  expect(actors.filter((actor) => restartsIn(lines, actor) !== 2)).toEqual([]);
});

it('killing gossip gets no healthy node suspected, even in a cluster of two', NIGHTLY, async () => {
  const plan = { ...valueIn(await loadProfile('crashing-gossip')), workload: 'cluster' } as const;
  const { violations, lines } = await simulate({
    seed: 2,
    nodes: 2,
    threads: 0,
    forMs: 13_000,
    plan,
  });
  expect(violations).toEqual([]);
  expect(restartsIn(lines, 'gossip')).toBeGreaterThanOrEqual(6);
  expect(beforeHealing(lines).filter((line) => /member seen .*(suspect|dead)/.test(line))).toEqual(
    [],
  );
});

it(
  'a restarted gossip actor detects a node that crashed just before the restart',
  NIGHTLY,
  async () => {
    const plan = planOf([
      { fault: 'crash-node', atMs: 2_000, forMs: 60_000, target: { names: ['n-2'] } },
      { fault: 'kill-actor', actor: 'gossip', atMs: 2_100, target: { names: ['n-1'] } },
    ]);
    const { violations, lines } = await simulate({
      seed: 3,
      nodes: 2,
      threads: 0,
      forMs: 6_000,
      plan,
    });
    expect(violations).toEqual([]);
    expect(beforeHealing(lines)).toContainEqual(
      expect.stringContaining('member seen n-1#1 n-2 dead'),
    );
  },
);

it(
  'gossip that keeps failing takes its thread down, and the next thread rejoins',
  NIGHTLY,
  async () => {
    const kills = Array.from({ length: 21 }, (_, at) => ({
      fault: 'kill-actor',
      actor: 'gossip',
      atMs: 2_000 + at * 20,
      target: { names: ['n-1'] },
    }));
    const { violations, lines } = await simulate({
      seed: 4,
      nodes: 2,
      threads: 0,
      forMs: 5_000,
      plan: planOf(kills),
    });
    expect(violations).toEqual([]);
    const before = beforeHealing(lines);
    expect(before).toContainEqual(expect.stringMatching(/gossip-thread.*more than 20 restarts/));
    expect(before.filter((line) => /member seen .*(dead|left)/.test(line))).toEqual([]);
  },
);

it.each([
  ['{ fault: kill-actor, actor: gosip }', /\/faults\/0\/actor.*gosip.*one of kv, /],
  ['{ fault: crash-node, actor: gossip }', /only kill-actor takes one/],
])('a profile with %s is refused', (line, message) => {
  const read = readFaultPlan(`version: 1\ntitle: t\nfaults:\n  - ${line}\n`, 'plan.yaml');
  expect(read).toMatchObject({
    error: { code: 'FAULT_PLAN_INVALID', message: expect.stringMatching(message) },
  });
});

/**
 * Simulates run failover, with nodes that crash or pause for longer than the failure detection
 * timeout.
 */
import { expect, it } from 'vitest';
import { loadProfile, simulate } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

it.each([
  { profile: 'gone-nodes', seeds: 6, forMs: 30_000 },
  { profile: 'crash-loop', seeds: 4, forMs: 90_000 },
])(
  'a run fails over to another node without repeating an effect: $profile',
  async ({ profile, seeds, forMs }) => {
    const plan = valueIn(await loadProfile(profile));
    const seen = new Set<string>();
    for (let seed = 1; seed <= seeds; seed++) {
      const run = await simulate({ seed, plan, forMs });
      expect(run.violations, `seed ${seed}`).toEqual([]);
      for (const each of run.seen) seen.add(each);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'a run went on on another node',
        'a run went on after its node had ended',
        'a payment was made',
      ]),
    );
  },
);

/** Tests the egress guard with mutated URLs. `npm run drill -- egress` runs 20,000. */
import { expect, it } from 'vitest';
import { compareReaders, compareWithServers } from '../support/egress-agreement.ts';

it('the policy, the resolver and the HTTP client parse every mutated URL the same way', async () => {
  const report = await compareReaders(2_000, 'test');
  expect(report).toMatchObject({ disagreements: [], strayQueries: 0 });
  // Agreement means something only if both outcomes are common.
  expect(report.allowed).toBeGreaterThan(100);
  expect(report.refused).toBeGreaterThan(1_000);
});

it('only the granted server is reached, with the request that was checked', async () => {
  const report = await compareWithServers(300, 'test');
  expect(report).toMatchObject({ disagreements: [], strayQueries: 0 });
  expect(report.allowed).toBeGreaterThan(20);
});

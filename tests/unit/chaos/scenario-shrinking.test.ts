import { expect, it } from 'vitest';
import { shrink } from '../../../entry/test-kit/scenarios/index.ts';
import { keptParts } from '../../../entry/test-kit/scenarios/simulation/kept-parts.ts';

const event = (fault, atMs, forMs) => ({ fault, target: 'n-1', atMs, forMs, attributes: {} });
const DRAWN = [
  event('crash-node', 4_000, 3_000),
  event('crash-node', 7_000, 3_000),
  event('crash-node', 10_000, 3_000),
  event('lost-answers', 12_000, 2_000),
];
const VIOLATION = { invariant: 'charged once', what: 'client 2 has paid twice' };

/** Client 2 pays at 5 s, or as soon as its node is back. It pays twice if that answer is lost. */
async function run({ only }) {
  const { names, schedule, clientNumbers } = keptParts(DRAWN, 3, only);
  let paysAtMs = 5_000;
  let isLost = false;
  for (const { fault, atMs, forMs } of schedule) {
    if (paysAtMs < atMs || paysAtMs >= atMs + forMs) continue;
    if (fault === 'crash-node') paysAtMs = atMs + forMs;
    else isLost = true;
  }
  const violations = isLost && clientNumbers.includes(2) ? [VIOLATION] : [];
  return { parts: names, schedule, violations, timeline: [] };
}

it('moves a fault in time if the others only delay its victim', async () => {
  const shrunk = await shrink({ seed: 1, clients: 3 }, VIOLATION, { run });
  expect(shrunk).toMatchObject({
    ...VIOLATION,
    only: ['f4@4000', 'c2'],
    faults: [expect.stringMatching(/^lost-answers at 4000 ms/)],
    shrunkFrom: { faults: 4, clients: 3 },
  });
});

it.for([['f5@0'], ['f1@'], ['f1@2s'], ['c1@0'], ['f1', 'f1@0']])('refuses the parts %j', (only) => {
  expect(() => keptParts(DRAWN, 3, [only].flat())).toThrow(/some of the 4 faults and 3 clients/);
});

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ReplayWindow } from '../../../transport/sessions/replay-window.ts';

it('accepts each number once, in any order, and rejects numbers behind the window', async () => {
  const words = 3;
  const size = (words - 1) * 32;
  const numbers = fc.array(
    fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 0, max: 5_000 })),
  );
  await fc.assert(
    fc.property(numbers, (sent) => {
      const window = new ReplayWindow(words);
      const taken = new Set<number>();
      let highest = 0;
      for (const number of sent) {
        const isStale = number === 0 || number + size <= highest;
        const expected = isStale ? 'stale' : taken.has(number) ? 'replayed' : 'new';
        expect(window.check(number)).toBe(expected);
        if (expected !== 'new') continue;
        window.record(number);
        taken.add(number);
        highest = Math.max(highest, number);
      }
    }),
    { numRuns: 500 },
  );
});

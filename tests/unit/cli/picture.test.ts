/** The SVG graph of a plan: boxes do not overlap, and no edge crosses a box. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type DrawnStep, pictureOf } from '../../../cli/runs/picture.ts';

const steps = fc
  .array(fc.array(fc.nat(20), { maxLength: 4 }), { minLength: 1, maxLength: 20 })
  .map((all) =>
    all.map((needs, at): DrawnStep => {
      const before = needs.filter((need) => need < at).map((need) => `s${need}`);
      return { id: `s${at}`, needs: [...new Set(before)], about: '<b>&', colour: 'plain' };
    }),
  );

it('draws each step once, to the right of its dependencies, without overlaps', async () => {
  await fc.assert(
    fc.property(steps, (drawn) => {
      const picture = pictureOf('a "plan"', drawn);
      expect(picture).not.toContain('<b>');
      const boxes = [...picture.matchAll(/<rect x="(\d+)" y="(\d+)" width="200"/g)].map(
        ([, x, y]) => [x, y].map(Number),
      );
      expect(boxes).toHaveLength(drawn.length);
      expect(new Set(boxes.map(String)).size).toBe(drawn.length);
      for (const [at, { needs }] of drawn.entries())
        for (const need of needs)
          expect(boxes[Number(need.slice(1))]?.[0]).toBeLessThan(boxes[at]?.[0] ?? 0);
      // No box is where an edge passes through a column.
      for (const [, x, y] of picture.matchAll(/ L(\d+) (\d+)/g))
        expect(boxes).not.toContainEqual([Number(x) - 200, Number(y) - 22]);
    }),
    { seed: 1, numRuns: 100 },
  );
});

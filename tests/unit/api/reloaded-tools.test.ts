/** Which changes of its tools restart an embedded node during a hot reload. */
import { expect, it } from 'vitest';
import { shapeOfTools } from '../../../api/app/reloaded-tools.ts';
import { toolSetOf } from '../../../api/app/tools/serve-tools.ts';

const shapeWith = (options: object): string =>
  shapeOfTools(toolSetOf({ work: { run: () => undefined, ...options } }));

it('a changed limit restarts the node, so that it reaches the calls that wait, but new code does not', () => {
  const rateLimit = { limit: 1, per: '1d' };
  expect(shapeWith({ rateLimit })).not.toBe(shapeWith({}));
  expect(shapeWith({ rateLimit, run: () => 'new' })).toBe(shapeWith({ rateLimit }));
});

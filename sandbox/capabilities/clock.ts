/** Capability `clock`: `ctx.clock.now()` gives the node's wall clock, Unix epoch in whole ms. `Date` inside stands still meanwhile. */
import { success } from '../../contracts/index.ts';
import type { Capability } from './capability.ts';

export const clock: Capability<'clock'> = {
  effective: (asked, granted) => (asked === true && granted === true ? true : undefined),
  lacks: 'clock for skills',
  refuse: () => undefined,
  serve: async (_call, _grant, clock) => success(Math.floor(clock.wallMs())),
  actionOf: () => ({ resource: { type: 'Clock', id: 'wall' }, attributes: {} }),
};

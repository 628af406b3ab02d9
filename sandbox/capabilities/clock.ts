/**
 * The `clock` capability: `ctx.clock.now()` returns the node's wall-clock time in whole
 * milliseconds since the Unix epoch. Inside the sandbox, `Date` does not advance between answers.
 */
import { success } from '../../contracts/index.ts';
import type { Capability } from './capability.ts';

export const clock: Capability<'clock'> = {
  effective: (asked, granted) => (asked === true && granted === true ? true : undefined),
  lacks: 'clock for skills',
  refuse: () => undefined,
  serve: async (_call, _grant, clock) => success(Math.floor(clock.wallMs())),
  actionOf: () => ({ resource: { type: 'Clock', id: 'wall' }, attributes: {} }),
};

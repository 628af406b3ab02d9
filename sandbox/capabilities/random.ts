/**
 * The `random` capability: `ctx.random.bytes(n)` returns n bytes of operating system entropy as
 * base64. `Math.random`, by contrast, is seeded.
 */
import { LIMITS, success } from '../../contracts/index.ts';
import { type Capability, malformed } from './capability.ts';

export const random: Capability<'random'> = {
  effective: (asked, granted) => (asked === true && granted === true ? true : undefined),
  lacks: 'source of randomness for skills',
  refuse: ({ args: [count] }) =>
    Number.isInteger(count) && Number(count) >= 1 && Number(count) <= LIMITS.randomBytes
      ? undefined
      : malformed('random', `the byte count must be an integer from 1 to ${LIMITS.randomBytes}`),
  serve: async ({ args: [count] }, _grant, random) =>
    success(Buffer.from(random.bytes(Number(count))).toString('base64')),
  actionOf: ({ args: [count] }) => ({
    resource: { type: 'Random', id: 'system' },
    attributes: { bytes: typeof count === 'number' ? count : 0 },
  }),
};

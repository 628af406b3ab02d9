/** Capability `random`: `ctx.random.bytes(n)` gives n bytes of the operating system's entropy as base64. `Math.random` is seeded. */
import { LIMITS, success } from '../../contracts/index.ts';
import { type Capability, malformed } from './capability.ts';

export const random: Capability<'random'> = {
  effective: (asked, granted) => (asked === true && granted === true ? true : undefined),
  lacks: 'source of chance for skills',
  refuse: ({ args: [count] }) =>
    Number.isInteger(count) && Number(count) >= 1 && Number(count) <= LIMITS.randomBytes
      ? undefined
      : malformed('random', `it takes a whole number from 1 to ${LIMITS.randomBytes}`),
  serve: async ({ args: [count] }, _grant, random) =>
    success(Buffer.from(random.bytes(Number(count))).toString('base64')),
  actionOf: ({ args: [count] }) => ({
    resource: { type: 'Random', id: 'system' },
    attributes: { bytes: typeof count === 'number' ? count : 0 },
  }),
};

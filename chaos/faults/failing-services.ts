/** Services that the skills of a node call refuse: with a status, as 429 or 503, or with no connection at all. */
import Type from 'typebox';
import { type Fault, share } from './fault.ts';

export const failingServices: Fault = {
  name: 'failing-services',
  title: 'Services that the skills of a node call refuse, with a status or, 0, no connection',
  target: 'node',
  attributes: Type.Object(
    {
      status: Type.Integer({ minimum: 0, maximum: 599 }),
      share: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })),
    },
    { additionalProperties: false },
  ),
  draw: (random) => ({
    status: [0, 429, 503][Math.floor(random.next() * 3)] as number,
    share: share(random, 0.1, 1),
  }),
  lastsMs: [500, 5_000],
  isRare: true,
  inject: ({ breakServices }, { node, service: host }, { status = 0, ...rest }) =>
    breakServices(node, { host, status, ...rest }),
};

import Type from 'typebox';
import { type Fault, share } from './fault.ts';

export const failingServices: Fault = {
  name: 'failing-services',
  title: 'Fails calls from skills to services with an HTTP status (0 refuses the connection)',
  target: 'node',
  scopes: ['workflow', 'actorKind', 'tenant'],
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
  inject: ({ breakServices }, { node, service: host, scope }, { status = 0, ...rest }) =>
    breakServices(node, { host, ...(scope && { scope }), status, ...rest }),
};

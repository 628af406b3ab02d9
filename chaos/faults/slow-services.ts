import Type from 'typebox';
import { between, type Fault, share } from './fault.ts';

export const slowServices: Fault = {
  name: 'slow-services',
  title: 'Delays the responses that skills get from services',
  target: 'node',
  scopes: ['workflow', 'actorKind', 'tenant'],
  attributes: Type.Object(
    {
      delayMs: Type.Number({ minimum: 0, maximum: 600_000 }),
      share: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })),
    },
    { additionalProperties: false },
  ),
  draw: (random) => ({ delayMs: between(random, 10, 3_000), share: share(random, 0.1, 1) }),
  lastsMs: [500, 5_000],
  isRare: true,
  inject: ({ breakServices }, { node, service: host, scope }, attributes) =>
    breakServices(node, { host, ...(scope && { scope }), ...attributes }),
};

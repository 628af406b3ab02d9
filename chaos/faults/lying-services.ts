/** The service still performs the request. */
import Type from 'typebox';
import { type Fault, share } from './fault.ts';

export const lyingServices: Fault = {
  name: 'lying-services',
  title: 'Replaces the responses that skills get from services with garbage',
  target: 'node',
  scopes: ['workflow', 'actorKind', 'tenant'],
  attributes: Type.Object(
    { share: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ share: share(random, 0.1, 1) }),
  lastsMs: [500, 5_000],
  isRare: true,
  inject: ({ breakServices }, { node, service: host, scope }, attributes) =>
    breakServices(node, { host, ...(scope && { scope }), ...attributes, isLying: true }),
};

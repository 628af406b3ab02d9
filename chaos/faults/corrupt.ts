import Type from 'typebox';
import { type Fault, share } from './fault.ts';

export const corrupt: Fault = {
  name: 'corrupt',
  title: 'Flips one bit in a fraction of packets',
  target: 'cluster',
  attributes: Type.Object(
    { share: Type.Number({ minimum: 0, maximum: 1 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ share: share(random, 0.01, 0.3) }),
  lastsMs: [500, 5_000],
  inject: ({ network }, _target, { share: corruption = 0 }) => network.add({ corruption }),
};

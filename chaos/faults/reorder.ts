import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const reorder: Fault = {
  name: 'reorder',
  title: 'Reorders packets by adding jitter',
  target: 'cluster',
  attributes: Type.Object(
    { jitterMs: Type.Number({ minimum: 0, maximum: 60_000 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ jitterMs: between(random, 5, 150) }),
  lastsMs: [500, 5_000],
  inject: ({ network }, _target, { jitterMs = 0 }) => network.add({ jitterMs }),
};

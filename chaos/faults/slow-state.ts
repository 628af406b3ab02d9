import Type from 'typebox';
import { between, type Fault, share } from './fault.ts';

const HEALTHY = { jitterMs: 0.5, watchLagMs: 0, requestLoss: 0, answerLoss: 0 };

export const slowState: Fault = {
  name: 'slow-state',
  title: 'Delays or drops requests to the shared state, and delays its watches',
  target: 'cluster',
  attributes: Type.Object(
    {
      jitterMs: Type.Number({ minimum: 0, maximum: 60_000 }),
      watchLagMs: Type.Number({ minimum: 0, maximum: 60_000 }),
      requestLoss: Type.Number({ minimum: 0, maximum: 1 }),
      answerLoss: Type.Number({ minimum: 0, maximum: 1 }),
    },
    { additionalProperties: false },
  ),
  draw: (random) => ({
    jitterMs: between(random, 1, 900),
    watchLagMs: between(random, 0, 500),
    requestLoss: share(random, 0, 0.3),
    answerLoss: share(random, 0, 0.6),
  }),
  lastsMs: [500, 5_000],
  isRare: true,
  isSimulatedOnly: true,
  inject: ({ simulated }, _target, attributes) => {
    if (!simulated) return undefined;
    Object.assign(simulated.state.faults, attributes);
    return () => void Object.assign(simulated.state.faults, HEALTHY);
  },
};

import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const bandwidth: Fault = {
  name: 'bandwidth',
  title: 'Limits the bandwidth of one link direction',
  target: 'link',
  attributes: Type.Object(
    { bytesPerSecond: Type.Number({ minimum: 1, maximum: 1e12 }) },
    { additionalProperties: false },
  ),
  cutsOff: true,
  draw: (random) => ({ bytesPerSecond: between(random, 2_000, 50_000) }),
  lastsMs: [500, 5_000],
  inject: ({ network }, { node, to }, { bytesPerSecond = 1e12 }) =>
    network.add({ from: node, to, bytesPerSecond }),
};

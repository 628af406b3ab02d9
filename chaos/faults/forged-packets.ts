/** Somebody on the bus sends a node packets that look like those of others and are signed by nobody who could. */
import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const forgedPackets: Fault = {
  name: 'forged-packets',
  title: 'Beside each packet for a node come so many forged ones',
  target: 'node',
  attributes: Type.Object(
    { copies: Type.Integer({ minimum: 1, maximum: 1_000 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ copies: between(random, 1, 100) }),
  lastsMs: [500, 5_000],
  isRare: true,
  inject: ({ network }, { node }, { copies = 1 }) => network.add({ to: node, forgeries: copies }),
};

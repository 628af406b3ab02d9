/** Models a bus client that imitates other nodes' packets but has no valid key. */
import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const forgedPackets: Fault = {
  name: 'forged-packets',
  title: 'Sends a node forged copies of each packet that it receives',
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

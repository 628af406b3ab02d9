import Type from 'typebox';
import type { Fault } from './fault.ts';

export const isolate: Fault = {
  name: 'isolate',
  title: 'Partitions a node from all other nodes and the shared state',
  target: 'node',
  attributes: Type.Object({}, { additionalProperties: false }),
  cutsOff: true,
  draw: () => ({}),
  lastsMs: [500, 10_000],
  isIsolating: true,
  inject: ({ network }, { node }) => {
    const ends = [
      network.add({ from: node, isCut: true }),
      network.add({ to: node, isCut: true }),
      network.cutState(node),
    ];
    return () => ends.map((end) => end());
  },
};

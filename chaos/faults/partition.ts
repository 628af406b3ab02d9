import Type from 'typebox';
import type { Fault } from './fault.ts';

export const partition: Fault = {
  name: 'partition',
  title: 'Partitions two nodes from each other',
  target: 'link',
  attributes: Type.Object({}, { additionalProperties: false }),
  cutsOff: true,
  draw: () => ({}),
  lastsMs: [500, 10_000],
  inject: ({ network }, { node, to }) => {
    const ends = [
      network.add({ from: node, to, isCut: true }),
      network.add({ from: to, to: node, isCut: true }),
    ];
    return () => ends.map((end) => end());
  },
};

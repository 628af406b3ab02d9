import Type from 'typebox';
import type { Fault } from './fault.ts';

export const cut: Fault = {
  name: 'cut',
  title: 'Drops all traffic in one link direction',
  target: 'link',
  attributes: Type.Object({}, { additionalProperties: false }),
  cutsOff: true,
  draw: () => ({}),
  lastsMs: [500, 10_000],
  inject: ({ network }, { node, to }) => network.add({ from: node, to, isCut: true }),
};

import Type from 'typebox';
import type { Fault } from './fault.ts';
import { partition } from './partition.ts';

export const longPartition: Fault = {
  name: 'long-partition',
  title: 'Partitions two nodes for longer than the peer timeout',
  target: 'link',
  attributes: Type.Object({}, { additionalProperties: false }),
  cutsOff: true,
  draw: () => ({}),
  lastsMs: [35_000, 45_000],
  inject: partition.inject,
};

import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const diskFull: Fault = {
  name: 'disk-full',
  title: 'Makes the disk of a node reject writes as full',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [500, 6_000],
  inject: ({ disk }, { node }) => {
    disk(node).faults.isFull = true;
    return () => {
      disk(node).faults.isFull = false;
    };
  },
};

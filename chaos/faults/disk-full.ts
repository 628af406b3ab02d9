/** The disk of a node takes nothing more. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const diskFull: Fault = {
  name: 'disk-full',
  title: 'The disk of a node takes nothing more',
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

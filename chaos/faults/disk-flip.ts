import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const diskFlip: Fault = {
  name: 'disk-flip',
  title: 'Flips one bit on the disk of a node',
  target: 'node',
  ...NO_ATTRIBUTES,
  isSimulatedOnly: true,
  inject: ({ simulated, random }, { node }) => {
    const sequence = simulated?.disk(node).flip(random);
    if (sequence !== undefined) simulated?.damage(node, `event ${sequence} is changed`);
    return undefined;
  },
};

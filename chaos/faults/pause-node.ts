/** Models a machine that is suspended or swapping. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const pauseNode: Fault = {
  name: 'pause-node',
  title: 'Pauses the whole process of a node',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [50, 10_000],
  isRare: true,
  isProcessFault: true,
  inject: ({ node, loss }, { node: id }, _attributes, forMs) => {
    const found = node(id);
    if (!found) return undefined;
    loss(`${id} hangs as a whole`);
    return found.pause(forMs);
  },
};

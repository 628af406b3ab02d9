/** Models other processes competing for the CPU. */
import Type from 'typebox';
import { type Fault, share } from './fault.ts';

export const starveNode: Fault = {
  name: 'starve-node',
  title: 'Limits a node to a fraction of the CPU time',
  target: 'node',
  attributes: Type.Object(
    { share: Type.Number({ minimum: 0.05, maximum: 0.95 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ share: share(random, 0.1, 0.7) }),
  lastsMs: [500, 8_000],
  isRare: true,
  isProcessFault: true,
  inject: ({ node, loss }, { node: id }, { share: rest = 0.5 }, forMs) => {
    const found = node(id);
    if (!found) return undefined;
    loss(`${id} hangs as a whole`);
    return found.starve(rest, forMs);
  },
};

/** The process of a node is killed, and starts again. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const crashNode: Fault = {
  name: 'crash-node',
  title: 'The process of a node is killed, and starts again',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [50, 6_000],
  inject: ({ node, loss, restart }, { node: id }) => {
    const found = node(id);
    if (!found) return undefined;
    loss(`${id} crashes`);
    found.crash();
    return () => restart(id);
  },
};

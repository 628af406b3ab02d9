import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const crashNode: Fault = {
  name: 'crash-node',
  title: 'Kills the process of a node, then restarts it',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [50, 6_000],
  isProcessFault: true,
  inject: ({ node, loss, restart }, { node: id }, _attributes, forMs) => {
    const found = node(id);
    if (!found) return undefined;
    loss(`${id} crashes`);
    found.crash(forMs);
    return () => restart(id);
  },
};

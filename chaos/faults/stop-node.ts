import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const stopNode: Fault = {
  name: 'stop-node',
  title: 'Shuts a node down gracefully, then restarts it',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [5_000, 9_000],
  isProcessFault: true,
  inject: ({ node, loss, restart }, { node: id }, _attributes, forMs) => {
    const found = node(id);
    if (!found) return undefined;
    // Messages still in the node's mailboxes are lost.
    loss(`${id} is stopped`);
    let isUndone = false;
    void found.stop(forMs).then(() => isUndone || found.crash());
    return () => {
      isUndone = true;
      found.crash();
      restart(id);
    };
  },
};

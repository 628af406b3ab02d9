/** A node is told to end, as by Ctrl-C, and is started again. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const stopNode: Fault = {
  name: 'stop-node',
  title: 'A node is told to end, in order, and starts again',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [5_000, 9_000],
  inject: ({ node, loss, restart }, { node: id }) => {
    const found = node(id);
    if (!found) return undefined;
    // What is in the mailboxes of a node that ends is lost with it.
    loss(`${id} is stopped`);
    let isUndone = false;
    void found.stop().then(() => isUndone || found.crash());
    return () => {
      isUndone = true;
      found.crash();
      restart(id);
    };
  },
};

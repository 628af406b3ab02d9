import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const wipeNode: Fault = {
  name: 'wipe-node',
  title: 'Destroys a node with its disk, then starts it empty',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [200, 9_000],
  isRare: true,
  isSimulatedOnly: true,
  inject: ({ node, simulated, loss, restart }, { node: id }) => {
    const found = node(id);
    if (!found || !simulated) return undefined;
    loss(`${id} crashes`);
    found.crash();
    simulated.wipe(id);
    return () => restart(id);
  },
};

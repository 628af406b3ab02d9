import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const stallState: Fault = {
  name: 'stall-state',
  title:
    'Holds back the requests of a node to the shared state and the logs, then delivers them all',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [2_000, 11_000],
  isRare: true,
  isSimulatedOnly: true,
  inject: ({ simulated }, { node }) => simulated?.state.stall(node),
};

import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const cutState: Fault = {
  name: 'cut-state',
  title: 'Silently disconnects a node from the shared state',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [500, 8_000],
  isRare: true,
  inject: ({ network }, { node }) => network.cutState(node),
};

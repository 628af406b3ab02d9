/** A node does not reach the shared state, and hears nothing of it. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const cutState: Fault = {
  name: 'cut-state',
  title: 'A node does not reach the shared state, and hears nothing of it',
  target: 'node',
  ...NO_ATTRIBUTES,
  lastsMs: [500, 8_000],
  isRare: true,
  inject: ({ network }, { node }) => network.cutState(node),
};

/** The actor's supervisor is expected to restart it. */
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const killActor: Fault = {
  name: 'kill-actor',
  title: 'Kills the system actor that `actor` names, or a random one',
  target: 'node',
  ...NO_ATTRIBUTES,
  // Adding it to the default sweep would change which faults every existing seed draws.
  isRare: true,
  inject: ({ node }, { node: id, actor }) => {
    node(id)?.killActor(actor);
    return undefined;
  },
};

/**
 * The `memory` capability stores facts (`remember`, `recall`, `forget`) and passages of documents
 * (`index`, `search`, `unindex`), per tenant and under the name in `agent`.
 */
import { type MemoryVerb, memoryRequestProblem } from '../../contracts/schemas.ts';
import { type Capability, denied, grantedOf, malformed, resourceId } from './capability.ts';

const verbOf = (name: string): MemoryVerb => name.slice('memory.'.length) as MemoryVerb;

export const memory: Capability<'memory'> = {
  effective: (asked, granted) =>
    asked && granted
      ? {
          agents: grantedOf(asked.agents, granted.agents),
        }
      : undefined,
  lacks: 'memory',
  refuse: ({ name, args: [given] }, { agents }) => {
    const fault = memoryRequestProblem(verbOf(name), given);
    if (fault) return malformed('memory', `the argument is ${fault}`);
    const { agent } = given as { readonly agent: string };
    return agents.includes(agent)
      ? undefined
      : denied('memory', `the memory of agent ${agent} was not granted`);
  },
  serve: ({ name, args: [given], tenant }, _grant, memories) => {
    const { agent, ...asked } = given as { readonly agent: string };
    return memories.serve({ call: verbOf(name), owner: { tenant, agent }, asked });
  },
  actionOf: ({ args: [given] }) => ({
    resource: { type: 'Memory', id: resourceId(Object(given).agent) },
    attributes: {},
  }),
};

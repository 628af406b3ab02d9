/** Capability `memory`: `ctx.memory.remember({ agent, text, … })`, `recall({ agent, goal, … })` and `forget({ agent, ids })`: facts of one agent and tenant. */
import type { Json, Result, TenantId } from '../../contracts/index.ts';
import { type MemoryVerb, memoryRequestProblem } from '../../contracts/schemas.ts';
import { type Capability, denied, grantedOf, malformed, resourceId } from './capability.ts';

/** Whose memory it is: no other tenant or agent sees it. */
export interface MemoryOwner {
  readonly tenant: TenantId;
  readonly agent: string;
}

/** What a skill wants of a memory, as `skein/skill` has it. */
export interface MemoryCall {
  readonly call: MemoryVerb;
  readonly owner: MemoryOwner;
  readonly asked: Json;
}

/** What agents remember, wherever it is. */
export interface Memories {
  /** Failures: ARGUMENT_INVALID, STATE_UNAVAILABLE, and those of the model that makes vectors. Never rejects. */
  readonly serve: (call: MemoryCall) => Promise<Result<Json>>;
}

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

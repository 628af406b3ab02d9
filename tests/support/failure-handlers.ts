/** Workflows and actors that fail, and the workflows that subscribe to their failures. */
import { workflowSource } from './tenants.ts';

export const FAILING = {
  'breaks.ts': workflowSource('breaks', "throw new Error('a confidential reason');"),
  'waits.ts': workflowSource('waits', "await ctx.sleep('1h');"),
};

/** Returns a workflow whose result is the event that has started it. */
export const listener = (name: string, ...on: string[]) => ({
  [`${name}.ts`]: workflowSource(name, 'return { name: ctx.event.name, ...input };', { on }),
});

/** Returns the events that the finished runs of a listener have received. */
export async function received(tenant, workflow: string) {
  const { runs } = await tenant.runs.list({ workflow, state: 'succeeded' });
  return Promise.all(runs.map(({ id }) => tenant.run(id).result()));
}

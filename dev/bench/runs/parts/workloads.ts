/** The workloads of `realistic.ts`. A run passes its input through three calls, and then greets. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Workload {
  /** How many workflows take turns. They are in one deployment, or one service endpoint. */
  readonly types: number;
  /** A row has about 90 bytes of JSON. */
  readonly rows: number;
  /** The workflow validates its input with zod. */
  readonly validates: boolean;
  /** Skein deploys the workflows with this option. */
  readonly reuseContext?: true;
}

export interface Order {
  readonly name: string;
  readonly calls: number;
  readonly rows: readonly object[];
}

export const next = (order: Order): Order => ({ ...order, calls: order.calls + 1 });

let orders = 0;

/** Returns a function that yields the name and the input of each run. No two have the same input. */
export function requestsOf({ types, rows: length }: Workload): () => readonly [string, Order] {
  const rows = Array.from({ length }, (_, id) => ({
    id,
    sku: `sku-${id}`,
    title: 'A tin of green tea, 250 g',
    price: 4.5,
    tags: ['tea', 'green'],
  }));
  return () => [`type${++orders % types}`, { name: 'you', calls: 4 * orders, rows }];
}

/** Writes the workflows into a new folder, with zod if they import it. */
export function writeWorkflows(folder: string, { types, validates }: Workload): void {
  mkdirSync(folder);
  const zod = join(import.meta.dirname, '../../../../node_modules/zod');
  if (validates) cpSync(zod, join(folder, 'node_modules/zod'), { recursive: true });
  const schema = `import { z } from 'zod';\nconst schema = z.object({ calls: z.number() });`;
  for (let type = 0; type < types; type++) {
    const source = `import { workflow } from 'skein/workflow';
${validates ? schema : ''}
export default workflow('type${type}', async (ctx, order) => {
  ${validates ? 'schema.parse(order);' : ''}
  for (let call = 0; call < 3; call++) order = await ctx.call('next', order);
  return order.calls % 4 === 3 && { greeting: 'Hello, ' + order.name + '!' };
});`;
    writeFileSync(join(folder, `type${type}.ts`), source);
  }
}

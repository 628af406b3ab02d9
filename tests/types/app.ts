/** `skein/app` takes names, inputs and results from the types of workflows. This file is only compiled. */
import { connect } from '../../entry/app.ts';
import { workflow } from '../../entry/workflow.ts';

const order = workflow('order', async (_, { total }: { total: bigint }) => new Map([[1, total]]));
const sweep = workflow('sweep', async () => 'done');
const refund = workflow('refund', async (_, id: string) => id.length);
type Module = { default: typeof order; cleanUp: typeof sweep; helper: () => void };

await using app = await connect<Module | typeof refund>({ dataDir: '.skein' });
(await (await app.start('order', { total: 1n })).result()) satisfies Map<number, bigint>;
(await (await app.start('sweep')).result()) satisfies string;
(await app.run<'refund'>('id').result()) satisfies number;
// @ts-expect-error The result is a number.
(await (await app.start('refund', 'id', { id: 'a' })).result()) satisfies string;
// @ts-expect-error No workflow has this name.
await app.start('helper');
// @ts-expect-error The input is missing.
await app.start('order');
// @ts-expect-error This is the input of another workflow.
await app.start('order', 'id');

const untyped = await connect({ url: process.env.URL ?? '', key: process.env.KEY });
(await (await untyped.start('anything', 1)).result()).field;

// A program may declare these calls as it did when they returned nothing, or read their reports.
app.deployments.rollBack('shop', 'version') satisfies Promise<void>;
app.deployments.delete('shop') satisfies Promise<void>;
(await app.deployments.rollBack('shop', 'version')).impact.length satisfies number;
(await app.deployments.delete('shop')).impact.length satisfies number;

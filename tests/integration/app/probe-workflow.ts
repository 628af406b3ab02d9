/** A workflow that does what its input says, for the tests of `skein/app`. */
import { workflow } from 'skein/workflow';

export interface Probe {
  readonly value?: unknown;
  readonly rounds?: number;
  readonly tool?: string;
  readonly waits?: boolean;
  readonly throws?: boolean;
}

const outOfStock = () =>
  Object.assign(new Error('no tea', { cause: new RangeError('shelf 7') }), {
    name: 'OutOfStock',
    until: new Date(5),
  });

export default workflow('probe', async (ctx, input: Probe) => {
  if (input.rounds) return ctx.continueAsNew({ ...input, rounds: input.rounds - 1 });
  if (input.throws) throw outOfStock();
  if (input.tool) return (await ctx.call(input.tool, input.value)) as unknown;
  if (!input.waits) return input.value;
  const added: unknown[] = [];
  ctx.on('add', (value) => [added.push(value), value]);
  ctx.on('fail', () => Promise.reject(outOfStock()));
  ctx.query('added', (extra) => (extra ? [...added, extra] : added));
  try {
    return await ctx.signal('go');
  } finally {
    if (ctx.isCancelled) await ctx.shield(() => ctx.signal('cleaned'));
  }
});

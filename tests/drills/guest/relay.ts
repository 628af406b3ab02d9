/** Waits for a signal, and passes it through a child. Emulation is slow, so the limits are raised. */
import { workflow } from 'skein/workflow';

const limits = { cpuMs: 30_000 };
const shout = workflow('shout', async (_ctx, text: string) => text.toUpperCase(), { limits });

export default workflow(
  'relay',
  async (ctx) => {
    const text = await ctx.signal<string>('text');
    await ctx.sleep('1s');
    return ctx.child(shout, text);
  },
  { limits },
);

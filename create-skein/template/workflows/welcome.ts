// npx skein run workflows/welcome.ts --input '{"guests":["Ada","Grace"]}'
import { workflow } from 'skein/workflow';

export default workflow('welcome', async (ctx, { guests = ['world'] }: { guests?: string[] }) => {
  const greetings: string[] = [];
  for (const name of guests) {
    const { greeting } = await ctx.call('../skills/greeter', { name }, { retry: { attempts: 3 } });
    greetings.push(greeting);
    await ctx.sleep('1s'); // The run survives a restart here, or at any other line.
  }
  return greetings;
});

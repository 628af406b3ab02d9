// npx skein run workflows/welcome.ts --input '{"guests":["Ada","Grace"]}'
import { typed, workflow } from 'skein/workflow';

// The compiler checks the signals, updates, queries and events that are declared here, also in app.ts.
const messages = { queries: { greeted: { result: typed<number>() } } };

export default workflow(
  'welcome',
  async (ctx, { guests = ['world'] }: { guests?: string[] }) => {
    const greetings: string[] = [];
    ctx.query('greeted', () => greetings.length);
    for (const name of guests) {
      // This calls a built-in skill. The tools of app.ts are called in the same way.
      const { greeting } = await ctx.call('hello', { name }, { retry: { attempts: 3 } });
      greetings.push(greeting);
      await ctx.sleep('1s'); // The run survives a restart here, or at any other line.
    }
    return greetings;
  },
  messages,
);

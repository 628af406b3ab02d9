import { workflow } from 'skein/workflow';

export const push = workflow(
  'push',
  async (ctx, { commits }: { commits: unknown[] }) => {
    await ctx.sleep('1ms');
    return { count: commits.length, last: commits.at(-1), headers: ctx.event?.headers };
  },
  { on: ['github.push', 'github.account[identity].updated'] },
);

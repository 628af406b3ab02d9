import type { Handler } from './skill-types.d.ts';

export default (async (path, ctx) => {
  // The limiter's message types come from its package in the neighbouring folder, so a wrong
  // message does not compile.
  while (!(await ctx.actor.ask('limiter', 'api.example.com', 'take', { perMinute: 30 })))
    await new Promise((due) => setTimeout(due, 1_000));
  const { body } = await ctx.http.request({ url: `https://api.example.com/${path}` });
  return body;
}) satisfies Handler;

import { getActor } from 'skein/actor';
import type limiter from '../limiter.ts';
import type { Handler } from './skill-types.d.ts';

export default (async (path, ctx) => {
  // A wrong method or input does not compile.
  const { call } = getActor<typeof limiter>(ctx, 'limiter', 'api.example.com');
  while (!(await call.take({ perMinute: 30 }))) await new Promise((due) => setTimeout(due, 1_000));
  const { body } = await ctx.http.request({ url: `https://api.example.com/${path}` });
  return body;
}) satisfies Handler;

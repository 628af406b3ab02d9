import type { Handler } from './skill-types.d.ts';

export default (async (word, ctx) => {
  const { value, revision } = await ctx.kv.entry(word);
  const count = Number(value) + 1;
  // If another run wrote first, this call fails with KEY_CHANGED and the step is retried.
  await ctx.kv.set(word, count, { revision });
  return count;
}) satisfies Handler;

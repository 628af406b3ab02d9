import type { ContextOf } from 'skein/skill';

interface Input {
  model: string;
  texts: string[];
  dimensions?: number;
}

/** Returns one embedding for each text. */
export default async function textEmbed(input: Input, ctx: ContextOf<'llm'>) {
  return ctx.llm.embed({ ...input, timeoutMs: 110_000 });
}

import type { ContextOf, Recalled } from 'skein/skill';

interface Input {
  agent: string;
  goal?: string;
  mode?: 'hybrid' | 'vector' | 'keyword' | 'conversation';
  maxTokens?: number;
  limit?: number;
  backend?: string;
}

/** Returns the facts in an agent's memory that are relevant to a goal. */
export default async function recall(input: Input, ctx: ContextOf<'memory'>): Promise<Recalled> {
  return ctx.memory.recall(input);
}

import type { ContextOf, EmbeddingRequest, EmbeddingResponse } from 'skein/skill';

/** The vectors of one call must fit into 1 MiB, and a number takes at most 16 bytes. */
const NUMBERS_PER_CALL = 65_000;
/** The vector length to allow for until the model has shown its own. */
const ASSUMED_DIMENSIONS = 4_096;

/** Returns one embedding for each text. Long vectors are requested in several calls. */
export default async function textEmbed(
  { texts, ...options }: EmbeddingRequest,
  ctx: ContextOf<'llm'>,
): Promise<EmbeddingResponse> {
  const vectors: number[][] = [];
  let inputTokens = 0;
  for (;;) {
    const dimensions = vectors[0]?.length ?? options.dimensions ?? ASSUMED_DIMENSIONS;
    const end = vectors.length + Math.max(1, Math.floor(NUMBERS_PER_CALL / dimensions));
    const part = texts.slice(vectors.length, end);
    const answer = await ctx.llm.embed({ ...options, texts: part, timeoutMs: 110_000 });
    vectors.push(...answer.vectors);
    inputTokens += answer.usage.inputTokens;
    if (end >= texts.length) return { model: answer.model, vectors, usage: { inputTokens } };
  }
}

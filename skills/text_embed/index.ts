import type { ContextOf, EmbeddingRequest, EmbeddingResponse } from 'skein/skill';

/** Returns one embedding for each text. */
export default function textEmbed(
  input: EmbeddingRequest,
  ctx: ContextOf<'llm'>,
): Promise<EmbeddingResponse> {
  return ctx.llm.embed({ ...input, timeoutMs: 110_000 });
}

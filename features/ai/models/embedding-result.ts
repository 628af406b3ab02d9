/** Checks the vectors that a model has computed against the request. */

import type { EmbeddingResponse } from '../../../contracts/authoring/skill/index.ts';
import { failure, type Json, type Result, success } from '../../../contracts/index.ts';
import type { Embedding } from '../../../sandbox/index.ts';

/** Fails with SERVICE_REFUSED if the model has ignored `dimensions`, as many do. */
export function embeddingResult(
  { model, dimensions }: Embedding,
  { model: name, vectors, usage }: EmbeddingResponse,
): Result<Json> {
  const length = vectors[0]?.length;
  if (dimensions === undefined || length === dimensions)
    return success({ model: name, vectors, usage });
  return failure('SERVICE_REFUSED', {
    service: `model ${model}`,
    reason: `its vectors have ${length} dimensions, not ${dimensions}; leave out \`dimensions\``,
    status: 400,
    usage: { ...usage, outputTokens: 0 },
  });
}

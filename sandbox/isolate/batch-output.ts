/** Joins the outputs of a batch into one, which the node accepts under the limits of a single output. */
import type { ResourceContract } from '../../contracts/index.ts';
import { exceededBound } from '../protocol/json-measure.ts';

/**
 * Returns a JSON array of the first outputs that fit the limits together, and their number.
 * @param levels how many levels the array and its items add above a skill's own value
 */
export function listWithinLimits(
  outputs: readonly string[],
  { outputBytes, outputDepth, outputNodes }: ResourceContract,
  levels: number,
): { readonly json: string; readonly count: number } {
  const bounds = { depth: outputDepth + levels, nodes: outputNodes };
  for (let count = outputs.length; ; count >>= 1) {
    const json = `[${outputs.slice(0, count).join(',')}]`;
    const bytes = Buffer.from(json);
    if (count === 0 || (bytes.length <= outputBytes && !exceededBound(bytes, bounds)))
      return { json, count };
  }
}

/**
 * Validates node labels, which placement selects by. They are small because gossip carries them.
 */
import { LABEL, LIMITS, preview } from '../../contracts/index.ts';

const LABEL_PATTERN = new RegExp(`^${LABEL}$`);
const EXPECTED = `key=value, each of 1 to ${LIMITS.nodeLabelLength} letters, digits and ". _ / -"`;

/** Returns the first problem with the labels, if there is one. */
export function labelProblem(
  labels: Readonly<Record<string, string>>,
): { readonly found: string; readonly expected: string } | undefined {
  const entries = Object.entries(labels);
  if (entries.length > LIMITS.nodeLabels)
    return { found: `${entries.length} labels`, expected: `at most ${LIMITS.nodeLabels}` };
  const wrong = entries.find(
    ([key, value]) => !LABEL_PATTERN.test(key) || !LABEL_PATTERN.test(value),
  );
  return wrong && { found: preview(wrong.join('=')), expected: EXPECTED };
}

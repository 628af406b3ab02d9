/** Labels: what sets a node apart for those who choose one. They travel with every report that it is alive, so they are small. */
import { LABEL, LIMITS, preview } from '../../contracts/index.ts';

const WHOLE = new RegExp(`^${LABEL}$`);
const EXPECTED = `1 to ${LIMITS.nodeLabelLength} letters, digits and ". _ / -" on both sides`;

/** What is wrong first, if anything. */
export function labelFault(
  labels: Readonly<Record<string, string>>,
): { readonly found: string; readonly expected: string } | undefined {
  const entries = Object.entries(labels);
  if (entries.length > LIMITS.nodeLabels)
    return { found: `${entries.length} labels`, expected: `at most ${LIMITS.nodeLabels}` };
  const wrong = entries.find(([key, value]) => !WHOLE.test(key) || !WHOLE.test(value));
  return wrong && { found: preview(wrong.join('=')), expected: EXPECTED };
}

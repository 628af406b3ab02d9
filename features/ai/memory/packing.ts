/** Formats facts for a prompt, one per line, within a token limit. */
import type { Fact, Recalled } from '../../../runtime/index.ts';
import { wholeText } from './memory-index.ts';

/** Collapses whitespace and control characters, so that one fact cannot pose as two. */
export const lineOf = (fact: Pick<Fact, 'text' | 'about'>): string =>
  `- ${wholeText(fact)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim()}\n`;

/**
 * Keeps the order. A fact that does not fit is skipped, and shorter ones after it may still fit.
 */
export function packFacts(found: readonly Fact[], maxTokens: number): Recalled {
  const [facts, leftOut]: [Fact[], Fact[]] = [[], []];
  let tokens = 0;
  for (const fact of found) {
    const fits = tokens + fact.tokens <= maxTokens;
    (fits ? facts : leftOut).push(fact);
    if (fits) tokens += fact.tokens;
  }
  return { text: facts.map(lineOf).join(''), tokens, facts, leftOut };
}

/** Facts as a model reads them, a line for each, in no more tokens than there is room for. */
import type { Fact, Recalled } from '../../../runtime/index.ts';
import { wholeText } from './memory-index.ts';

/** No fact can look like two. */
export const lineOf = (fact: Pick<Fact, 'text' | 'about'>): string =>
  `- ${wholeText(fact)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim()}\n`;

/** In their order: one that is too long is left out, and shorter ones after it may still fit. */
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

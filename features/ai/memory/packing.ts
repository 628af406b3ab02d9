/** Formats facts for a prompt, one per line, within a token limit. */
import { counted, failure, type Result, success } from '../../../contracts/index.ts';
import type { Fact, Recalled } from '../../../runtime/index.ts';
import { wholeText } from './words.ts';

/** Collapses whitespace and control characters, so that one fact cannot pose as two. */
export const lineOf = (fact: Pick<Fact, 'text' | 'about'>): string =>
  `- ${wholeText(fact)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim()}\n`;

/**
 * Puts the pinned facts first, by ID, so that the start of a prompt does not depend on the goal.
 * The others keep their order. One that does not fit is skipped, and shorter ones after it may
 * still fit. Fails with ARGUMENT_INVALID if the pinned facts do not fit.
 */
export function packFacts(found: readonly Fact[], maxTokens: number): Result<Recalled> {
  const facts = found.filter(({ pinned }) => pinned).sort((a, b) => (a.id < b.id ? -1 : 1));
  let tokens = facts.reduce((sum, fact) => sum + fact.tokens, 0);
  if (tokens > maxTokens)
    return failure('ARGUMENT_INVALID', {
      argument: 'maxTokens',
      found: String(maxTokens),
      expected: `at least ${tokens}, the size of ${counted(facts.length, 'pinned fact')}; raise it or unpin a fact`,
    });
  const leftOut: Fact[] = [];
  for (const fact of found.filter(({ pinned }) => !pinned)) {
    const fits = tokens + fact.tokens <= maxTokens;
    (fits ? facts : leftOut).push(fact);
    if (fits) tokens += fact.tokens;
  }
  return success({ text: facts.map(lineOf).join(''), tokens, facts, leftOut });
}

/** Formats facts for a prompt, one per line with its date, within a token limit. */
import { counted, failure, type Result, success } from '../../../contracts/index.ts';
import type { Fact, Recalled } from '../../../runtime/index.ts';
import { wholeText } from './words.ts';

/** The tokens that a date adds to a line. They are the same for every date. */
const DATE_TOKENS = 8;

/** Collapses whitespace and control characters, so that one fact cannot pose as two. */
const inOneLine = (fact: Pick<Fact, 'text' | 'about'>): string =>
  wholeText(fact)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim();

/** Returns the line without a date, whose size is stored with the fact. */
export const lineOf = (fact: Pick<Fact, 'text' | 'about'>): string => `- ${inOneLine(fact)}\n`;

const datedLineOf = (fact: Fact): string =>
  `- [${new Date(fact.atMs).toISOString().slice(0, 10)}] ${inOneLine(fact)}\n`;

const sizeOf = (facts: readonly Fact[], dateTokens: number): number =>
  facts.reduce((sum, { tokens }) => sum + tokens + dateTokens, 0);

/**
 * Puts the pinned facts first, by ID, so that the start of a prompt does not depend on the goal.
 * The others keep their order. One that does not fit is skipped, and shorter ones after it may
 * still fit. The dates are left out if they would displace a pinned fact or the best match. Fails
 * with ARGUMENT_INVALID if the pinned facts do not fit.
 */
export function packFacts(
  found: readonly Fact[],
  maxTokens: number,
  withDates = true,
): Result<Recalled> {
  const facts = found.filter(({ pinned }) => pinned).sort((a, b) => (a.id < b.id ? -1 : 1));
  const needed = sizeOf(facts, 0);
  if (needed > maxTokens)
    return failure('ARGUMENT_INVALID', {
      argument: 'maxTokens',
      found: String(maxTokens),
      expected: `at least ${needed}, the size of ${counted(facts.length, 'pinned fact')}; raise it or unpin a fact`,
    });
  const others = found.filter(({ pinned }) => !pinned);
  const best = others.find(({ tokens }) => needed + tokens <= maxTokens);
  const isDated = withDates && sizeOf(best ? [...facts, best] : facts, DATE_TOKENS) <= maxTokens;
  const dateTokens = isDated ? DATE_TOKENS : 0;
  let tokens = sizeOf(facts, dateTokens);
  const leftOut: Fact[] = [];
  for (const fact of others) {
    const size = fact.tokens + dateTokens;
    const fits = tokens + size <= maxTokens;
    (fits ? facts : leftOut).push(fact);
    if (fits) tokens += size;
  }
  const text = facts.map(isDated ? datedLineOf : lineOf).join('');
  return success({ text, tokens, facts, leftOut });
}

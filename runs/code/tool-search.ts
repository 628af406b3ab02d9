/** Finds tools by keywords, so that a model need not read the declarations of all of them. */
import type { ToolDescription } from './declarations.ts';

/** How much a word counts in a tool's name, its description and the names of its input fields. */
const WEIGHTS = [3, 2, 1];
/** Words of at least this length also match longer forms, such as `order` and `orders`. */
const STEM_LENGTH_MIN = 4;
const QUERY_WORDS_MAX = 32;

/**
 * Returns the tools that match any word of the query, best first. A word that few tools have counts
 * more. A query without words matches every tool.
 * @example
 * const described = node.describeTools({ tools: { search }, skills: ['hello'] });
 * if (described.ok) console.log(declarationsOf(searchTools(described.value, 'greet', 5)));
 */
export function searchTools(
  tools: readonly ToolDescription[],
  query: string,
  limit: number,
): readonly ToolDescription[] {
  const wanted = [...new Set(wordsOf(query))].slice(0, QUERY_WORDS_MAX);
  if (wanted.length === 0) return tools.slice(0, limit);
  const ranked = tools.map((tool) => ({ tool, fields: fieldsOf(tool), score: 0 }));
  for (const word of wanted) {
    const hits = ranked.flatMap((entry) => {
      const weight = WEIGHTS[entry.fields.findIndex((words) => words.some(matcherOf(word)))];
      return weight === undefined ? [] : [{ entry, weight }];
    });
    const rarity = Math.log(1 + tools.length / hits.length);
    for (const { entry, weight } of hits) entry.score += weight * rarity;
  }
  return ranked
    .filter(({ score }) => score > 0)
    .sort((one, other) => other.score - one.score)
    .slice(0, limit)
    .map(({ tool }) => tool);
}

const fieldsOf = ({ name, description, input }: ToolDescription): readonly string[][] =>
  [name, description, Object.keys(Object(Object(input).properties)).join(' ')].map(wordsOf);

const wordsOf = (text: string): string[] =>
  text
    .replace(/(\p{Ll})(\p{Lu})/gu, '$1 $2')
    .toLowerCase()
    .match(/[\p{L}\p{N}]+/gu) ?? [];

const matcherOf = (wanted: string) => (word: string) =>
  Math.min(wanted.length, word.length) < STEM_LENGTH_MIN
    ? word === wanted
    : word.startsWith(wanted) || wanted.startsWith(word);

/** Finds tools by keywords, so that a model need not read the declarations of all of them. */
import type { ToolDescription } from './declarations.ts';

/** How much a word counts in a tool's name, its description and the names of its input fields. */
const WEIGHTS = [3, 2, 1];
/** Words of at least this length also match longer forms, such as `order` and `orders`. */
const STEM_LENGTH_MIN = 4;
const QUERY_WORDS_MAX = 32;
/** These scripts put no spaces between words. */
const UNSPACED =
  /([\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}]+)/u;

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
  const wanted = [...new Set(wordsOf(query).flatMap(segmentsOf))].slice(0, QUERY_WORDS_MAX);
  if (wanted.length === 0) return tools.slice(0, limit);
  const ranked = tools.map((tool) => ({ tool, fields: fieldsOf(tool), score: 0 }));
  for (const word of wanted) {
    const matches = matcherOf(word);
    const hits = ranked.flatMap((entry) => {
      const weight = WEIGHTS[entry.fields.findIndex((words) => words.some(matches))];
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
    .split(UNSPACED)
    .flatMap((part) => part.match(/[\p{L}\p{M}\p{N}]+/gu) ?? [])
    .map(singularOf);

/** Covers the English plurals that a match by prefix misses. Both sides of a match get the same form. */
const singularOf = (word: string): string =>
  word.replace(/(?<=..)ies$|(?<=..)ie$/, 'y').replace(/(?<=.x)es$|(?<=..[^s])s$/, '');

/** Segmenting is slow, so only the query is segmented, and its words are found as substrings. */
function segmentsOf(word: string): string[] {
  if (!UNSPACED.test(word)) return [word];
  const segments = new Intl.Segmenter('en', { granularity: 'word' }).segment(word);
  return Array.from(segments, ({ segment }) => segment);
}

function matcherOf(wanted: string): (word: string) => boolean {
  if (UNSPACED.test(wanted)) return (word) => word.includes(wanted);
  return (word) =>
    Math.min(wanted.length, word.length) < STEM_LENGTH_MIN
      ? word === wanted
      : word.startsWith(wanted) || wanted.startsWith(word);
}

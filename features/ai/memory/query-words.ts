/** Rewrites an English question into the words that its answer is likely to have. */
import { keywordsOf, stemOf } from './words.ts';

/** These phrases ask for a type of answer, and the answer does not repeat them. */
const QUESTION_PHRASE =
  /\b(?:(?:what|which) (?:kind|type|sort)s? of|how (?:many times|many|much|long ago|long|often))\b/gi;

/** The irregular forms that stemming does not connect: "did she buy" asks for "I bought". */
const FORMS = `
  become became, begin began begun, break broke broken, bring brought, build built, buy bought,
  catch caught, child children, choose chose chosen, come came, die died, dig dug, draw drew drawn,
  drink drank drunk, drive drove driven, eat ate eaten, fall fell fallen, feed fed, feel felt,
  fight fought, find found, fly flew flown, forget forgot forgotten, freeze froze frozen,
  give gave given, grow grew grown, hang hung, hear heard, hide hid hidden, hold held, keep kept,
  know knew known, lead led, learn learnt, leave left, lend lent, lose lost, make made, man men,
  mean meant, meet met, pay paid, ride rode ridden, run ran, see saw seen, sell sold, send sent,
  shoot shot, sing sang sung, sit sat, sleep slept, speak spoke spoken, spend spent, stand stood,
  steal stole stolen, swim swam swum, take took taken, teach taught, tell told, think thought,
  throw threw thrown, understand understood, wake woke woken, wear wore worn, win won, woman women,
  write wrote written`;
const FORMS_BY_WORD: ReadonlyMap<string, readonly string[]> = new Map(
  FORMS.split(',').flatMap((group) => {
    const forms = group.trim().split(' ');
    return forms.map((form) => [form, forms] as const);
  }),
);

/** Removes the question phrases, and appends the other forms of irregular words. */
export function expandedQuery(query: string): string {
  const text = query.replace(QUESTION_PHRASE, ' ');
  const words = keywordsOf(text);
  const forms = [...words].flatMap((word) => FORMS_BY_WORD.get(word) ?? []);
  return [text, ...forms.filter((form) => !words.has(form))].join(' ');
}

/** A question is more formal than the talk that answers it. */
const SYNONYMS = `
  mother mom mum, father dad, grandmother grandma granny, grandfather grandpa, child children kid,
  dog puppy pup, cat kitten, photo picture pic photograph, movie film, favorite favourite fave,
  start begin began, buy bought purchase, vacation holiday, friend buddy pal, car vehicle, shop store,
  job work, gift present, competition contest tournament, college university, color colour`;
const SYNONYMS_BY_STEM: ReadonlyMap<string, readonly string[]> = new Map(
  SYNONYMS.split(',').flatMap((group) => {
    const words = group.trim().split(' ');
    return words.map((word) => [stemOf(word), words] as const);
  }),
);
/** These words frame a question, and match small talk more often than an answer. */
const FRAMING =
  /\b(?:mention(?:s|ed)?|describes?|according|likely|recently|besides|both|done|doing|faced?|happened|ways?|things?|some|any|about|after|during|ever|take part)\b/gi;

/** Returns the keywords of a question without those that only frame it, unless it has no others. */
export function contentWordsOf(query: string): readonly string[] {
  const words = keywordsOf(query.replace(QUESTION_PHRASE, ' ').replace(FRAMING, ' '));
  return [...(words.size > 0 ? words : keywordsOf(query))];
}

/** Appends a word's irregular forms and its synonyms. */
export function alternativesOf(word: string): string {
  const stem = stemOf(word);
  const synonyms = SYNONYMS_BY_STEM.get(stem)?.filter((other) => stemOf(other) !== stem) ?? [];
  return [word, ...(FORMS_BY_WORD.get(word) ?? []), ...synonyms].join(' ');
}

/**
 * Replaces the names of speakers with "I" and "my". Speakers do not name themselves, so a name makes
 * a question's vector similar to the turns that greet its bearer.
 */
export function inFirstPerson(query: string, speakers: readonly string[]): string {
  if (speakers.length === 0) return query;
  const names = speakers.map((name) => RegExp.escape(name)).join('|');
  const named = new RegExp(`(?<!\\p{L})(?:the )?(?:${names})(['’]s)?(?!\\p{L})`, 'giu');
  return query.replace(named, (_name, possessive) => (possessive ? 'my' : 'I'));
}

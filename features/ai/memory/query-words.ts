/** Rewrites an English question into the words that its answer is likely to have. */
import { keywordsOf } from './words.ts';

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

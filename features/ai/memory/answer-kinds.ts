/**
 * The kinds of answer that an English question can have. An update usually has another answer of the
 * kind that the outdated fact has, such as another time, whereas other news about its subject has none.
 */
import { stemsOf } from './words.ts';

export type AnswerKind = 'time' | 'amount' | 'name';
/** The stems of the words of each kind in a text. */
export type Answers = Readonly<Record<AnswerKind, ReadonlySet<string>>>;

export const ANSWER_KINDS: readonly AnswerKind[] = ['time', 'amount', 'name'];

const TIME =
  /\b(?:(?:mon|tues|wednes|thurs|fri|satur|sun)days?|january|february|march|april|june|july|august|september|october|november|december|\d\d?(?::\d\d| ?[ap]\.?m\b)|noon|midnight|(?<=\b(?:at|until|past) )(?:\d\d?|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve)|(?<=\d )may|20\d\d)\b/gi;
const AMOUNT =
  /\b(?:\d[\d.,]*|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve|\w{3,5}teen|(?:twen|thir|for|fif|six|seven|eigh|nine)ty|hundred|thousand|half|twice|free|(?:a|one) (?:day|week|month|year|hour))\b/gi;
/** The first word of a sentence has a capital anyway. */
const NAME = /(?<=[\p{L}\p{N},] )\p{Lu}[\p{L}\p{N}]+/gu;

const ASKED: readonly (readonly [AnswerKind, RegExp])[] = [
  ['time', /\bwhen\b|\b(?:what|which) (?:time|day|date|month|year)\b|\bdeadline\b/i],
  [
    'amount',
    /\bhow (?:much|many|long|old|often|big|high|far)\b|\b(?:price|cost|limit|size|number)\b/i,
  ],
  ['name', /\bwho(?:m|se)?\b|\bwhere\b|\b(?:name|called)\b/i],
];

const stemsMatching = (text: string, pattern: RegExp): ReadonlySet<string> =>
  stemsOf(text.match(pattern)?.join(' ') ?? '');

export function answersIn(text: string): Answers {
  const rest = text.replace(TIME, 'then');
  return {
    time: stemsMatching(text, TIME),
    amount: stemsMatching(rest, AMOUNT),
    name: stemsMatching(rest, NAME),
  };
}

/** Returns the kind of answer that the question's wording asks for, if it does. */
export const kindAskedBy = (question: string): AnswerKind | undefined =>
  ASKED.find(([, wording]) => wording.test(question))?.[0];

/** Reads the signs in a fact's English wording that it is, or is not, an update. */
import { type Answers, answersIn } from './answer-kinds.ts';
import { stemOf, wordsOf } from './words.ts';

export interface Wording {
  /** Whether it reports a change, only an event, or neither. */
  readonly news: 'change' | 'event' | undefined;
  /** Whether it says that one thing takes the place of another. */
  readonly isReplacement: boolean;
  readonly answers: Answers;
  /** The stem of the relative whom it is about. */
  readonly relative: string | undefined;
  readonly numbers: ReadonlySet<string>;
  /** The loose kinds of value that it has, such as a part of the day. */
  readonly kinds: readonly RegExp[];
  /** The stems of adjacent keywords. */
  readonly pairs: readonly (readonly [string, string])[];
}

/** These phrases say that something has begun, ended or become different. */
const TRANSITION =
  /\b(?:start(?:ed|ing)|beg[au]n|became|become|joined|left|ended|finished|dropped|sold|bought|(?:gave|given|took|taken|went|gone|set|broke|broken) (?:up|down|back)|(?:up|down)graded|migrated|transferred|converted|promoted|appointed|hired|retired|graduated|divorced|died|extended|shortened|doubled|halved|cut|delayed|pushed|shifted|slipped|brought forward|reset|updated|revised|corrected|swapped|traded|turned|since|again|from (?:now|here|today|next|this)|new|actually|currently|nowadays|after all|in the end|rather than)\b/i;
/** A fact that reports an event, or a consequence, is more often news than one that describes a state. */
const EVENT =
  /\b(?:ha(?:s|ve)(?: not)? (?:been|had|\w+(?:ed|en|wn|rn))|(?<!\b(?:is|are|be) )\w{3,}ed|got|gave|took|went|will|so|only)\b/i;
/** These phrases say that one value takes the place of another. */
const REPLACEMENT =
  /\b(?:instead|rather than|no longer|any ?more|in future|(?:took|taken) over|succeeded|replaced|renamed|reassigned|rescheduled|rebooked|postponed|relocated|(?:switched|changed|moved|migrated|transferred|raised|lowered|reduced|cut|extended|lengthened|shortened|increased|upgraded|downgraded|up|down|back)\b.{0,30} (?:to|until)|(?:swapped|traded|left|gave up)\b.{0,30} for)\b/i;
/** "Ada's sister" and "my wife" are other subjects than Ada and I. */
const RELATIVE =
  /(?:['’]s|\b(?:my|our|his|her|their)) (sister|brother|mother|father|mom|mum|dad|parents|wife|husband|partner|girlfriend|boyfriend|son|daughter|aunt|uncle|cousin|friend|neighbou?r|colleague|boss|flatmate|roommate)\b/i;
/** The subject of a fact is within this many characters of its start. */
const SUBJECT_LENGTH = 40;
const NUMBER =
  /\b(?:\d[\d.,:]*|two|three|four|five|six|seven|eight|nine|ten|twelve|first|third|\w+teenth)\b/gi;
const KINDS: readonly RegExp[] = [
  /\b(?:morning|noon|afternoon|evening|night|sunrise|sunset|midnight)s?\b/i,
  /\b(?:every|hourly|daily|nightly|weekly|monthly|yearly|twice)\b/i,
  /\b(?:dollars|euros|pounds|francs|yen)\b/i,
  /\b(?:in|to) \p{Lu}\p{Ll}+(?<!day|uary|March|April|May|June|July|August|ber)\b/u,
];

/** `keywords` are the stems of the text's keywords. */
export function wordingOf(
  text: string,
  keywords: ReadonlySet<string>,
  hasChanged: boolean,
): Wording {
  const stems = wordsOf(text).map(stemOf);
  const relative = RELATIVE.exec(text.slice(0, SUBJECT_LENGTH))?.[1];
  const event = EVENT.test(text) ? 'event' : undefined;
  return {
    news: hasChanged || TRANSITION.test(text) ? 'change' : event,
    isReplacement: REPLACEMENT.test(text),
    answers: answersIn(text),
    relative: relative && stemOf(relative.toLowerCase()),
    numbers: new Set(text.toLowerCase().match(NUMBER)),
    kinds: KINDS.filter((kind) => kind.test(text)),
    pairs: stems
      .map((stem, at) => [stem, stems[at + 1] ?? ''] as const)
      .filter(([stem, next]) => keywords.has(stem) && keywords.has(next)),
  };
}

/** Reads from an English fact what is needed to tell whether it outdates another. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import { perEntry } from './per-entry.ts';
import { turnOf } from './turns.ts';
import { type Wording, wordingOf } from './wording.ts';
import { stemsOf, wholeText } from './words.ts';

/** The number of characters of a fact that are compared. */
const COMPARED_LENGTH = 500;
const CHANGE =
  /\b(?:now|no longer|any ?more|instead|moved|relocated|switched|changed|replaced|renamed|rescheduled|postponed|cancell?ed|stopped|quit|raised|lowered|increased|reduced|(?:took|taken) over|as of|these days)\b/i;
/** The one or two words after "new" name the thing. */
const NOVELTY = /\bnew ([\p{L}'’-]+(?: [\p{L}'’-]+)?)(.*)/isu;
/** These words can stand between a subject and its verb. */
const ADVERB = /\b(?:\p{L}+ly|just|also|since|then|all|ve)\b/giu;
/** An address, a phone number and an email address. A subject usually has one of each. */
export const CONTACT_KINDS: readonly RegExp[] = [
  /\b(?:\d{1,5} )?(?:[A-Z][a-z]+ ){1,3}(?:Road|Street|Lane|Avenue|Way|Drive|Square|Place|Boulevard|Rd|St|Ave)\b|\b(?:(?:moved|relocated) to|(?:lives?|based|located|is) in) [A-Z][a-z]+(?: [A-Z][a-z]+)?/g,
  /\b(?:\d{3,5}[ -]\d{4,6}|\d{4,5}[ -]\d{3})\b/g,
  /\b[\w.+-]{1,64}@[\w.-]+/g,
];
/** The contact details, a weekday, a time of day, a month and a price. */
export const VALUE_KINDS: readonly RegExp[] = [
  ...CONTACT_KINDS,
  /\b(?:mon|tues|wednes|thurs|fri|satur|sun)days?\b/gi,
  /\b\d\d?(?::\d\d| ?[ap]\.?m\b| o'clock)/gi,
  /\b(?:January|February|March|April|May|June|July|August|September|October|November|December)\b/g,
  /[$€£] ?\d+|\b\d+ (?:dollars|euros|pounds)\b/gi,
];
const FIRST_PERSON = /\b(?:I|[Mm]y|me|[Ww]e|[Oo]ur|us)\b/;
const NAME_OR_NUMBER = /[\p{Lu}\p{N}][\p{L}\p{N}]*/gu;

/** All words are stemmed. */
interface Details {
  /** The words that are not part of a value. */
  readonly topic: ReadonlySet<string>;
  readonly valueKinds: readonly RegExp[];
  /** The words of its clause that precede the first verb of change, if it has one. */
  readonly changed: ReadonlySet<string> | undefined;
  /** What it calls new, and the words that come after that. */
  readonly novelty: Record<'thing' | 'rest', ReadonlySet<string>> | undefined;
}

/** Most facts are told apart by their words alone, so the rest is read on first use. */
export class Claim {
  readonly entry: MemoryEntry;
  readonly speaker: string | undefined;
  readonly text: string;
  /** The stems of its keywords. */
  readonly words: ReadonlySet<string>;
  #names: ReadonlySet<string> | undefined;
  #details: Details | undefined;
  #wording: Wording | undefined;

  constructor(entry: MemoryEntry, isTurn: boolean) {
    const turn = isTurn ? turnOf(entry) : undefined;
    this.entry = entry;
    this.speaker = turn?.speaker;
    this.text = (turn?.said ?? wholeText(entry)).slice(0, COMPARED_LENGTH);
    this.words = stemsOf(this.text);
  }

  /** The stems of the capitalised words, and the numbers. */
  get names(): ReadonlySet<string> {
    this.#names ??= stemsOf(this.text.match(NAME_OR_NUMBER)?.join(' ') ?? '');
    return this.#names;
  }

  get isPersonal(): boolean {
    return FIRST_PERSON.test(this.text);
  }

  get details(): Details {
    this.#details ??= detailsOf(this.text, this.words);
    return this.#details;
  }

  get wording(): Wording {
    this.#wording ??= wordingOf(this.text, this.words, this.details.changed !== undefined);
    return this.#wording;
  }
}

export const claimOfFact = perEntry((entry) => new Claim(entry, false));
export const claimOfTurn = perEntry((entry) => new Claim(entry, true));

function detailsOf(text: string, words: ReadonlySet<string>): Details {
  const valueKinds = VALUE_KINDS.filter((kind) => text.search(kind) >= 0);
  const withoutValues = valueKinds.reduce((rest, kind) => rest.replace(kind, ' '), text);
  const changeAt = text.search(CHANGE);
  const [, thing, rest = ''] = NOVELTY.exec(text) ?? [];
  return {
    topic: valueKinds.length > 0 ? stemsOf(withoutValues) : words,
    valueKinds,
    changed: changeAt < 0 ? undefined : lastClauseOf(text.slice(0, changeAt)),
    novelty: thing === undefined ? undefined : { thing: stemsOf(thing), rest: stemsOf(rest) },
  };
}

const lastClauseOf = (text: string): ReadonlySet<string> =>
  stemsOf((text.split(/[.,;:!?]\s/).at(-1) ?? '').replace(ADVERB, ' '));

export const haveValueOf = (kinds: readonly RegExp[], one: Claim, other: Claim): boolean =>
  one.details.valueKinds.some(
    (kind) => kinds.includes(kind) && other.details.valueKinds.includes(kind),
  );

/** Puts a fact before an older one that it seems to contradict. The rules are for English. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import { isConversation, type Turn, turnOf } from './turns.ts';
import { keywordsOf, wholeText } from './words.ts';

/** What the rules compare of a fact. All words are stemmed. */
interface Claim {
  readonly entry: MemoryEntry;
  readonly speaker: string | undefined;
  readonly words: ReadonlySet<string>;
  /** The words that are not part of a value. */
  readonly topic: ReadonlySet<string>;
  /** The capitalised words and the numbers. */
  readonly names: ReadonlySet<string>;
  /** The names and numbers that the goal has too. */
  readonly subjects: readonly string[];
  readonly valueKinds: readonly RegExp[];
  /** The words of its clause that precede the first verb of change, if it has one. */
  readonly changed: ReadonlySet<string> | undefined;
  /** What it calls new, and the words that come after that. */
  readonly novelty: Record<'thing' | 'rest', ReadonlySet<string>> | undefined;
}

/** The number of characters of a fact that are compared. */
const COMPARED_LENGTH = 500;
/** The number of changes of one value that can pass a fact. */
const CHANGES_MAX = 3;
const CHANGE =
  /\b(?:now|no longer|any ?more|instead|moved|relocated|switched|changed|replaced|renamed|rescheduled|postponed|cancell?ed|stopped|quit|raised|lowered|increased|reduced|(?:took|taken) over|as of|these days)\b/i;
/** The one or two words after "new" name the thing. */
const NOVELTY = /\bnew ([\p{L}'’-]+(?: [\p{L}'’-]+)?)(.*)/isu;
/** A new phone number is news about the same subject, unlike a new bike. */
const CONTACT_WORDS = 'address home office phone mobile number email mail contact';
/** These words can stand between a subject and its verb. */
const ADVERB = /\b(?:\p{L}+ly|just|also|since|then|all|ve)\b/giu;
const ABOUT_THE_PAST = /\b(?:used to|previous(?:ly)?|former(?:ly)?|original(?:ly)?)\b/i;
/** An address, a phone number and an email address. A subject usually has one of each. */
const CONTACT_KINDS: readonly RegExp[] = [
  /\b(?:\d{1,5} )?(?:[A-Z][a-z]+ ){1,3}(?:Road|Street|Lane|Avenue|Way|Drive|Square|Place|Boulevard|Rd|St|Ave)\b|\b(?:(?:moved|relocated) to|(?:lives?|based|located|is) in) [A-Z][a-z]+(?: [A-Z][a-z]+)?/g,
  /\b(?:\d{3,5}[ -]\d{4,6}|\d{4,5}[ -]\d{3})\b/g,
  /\b[\w.+-]{1,64}@[\w.-]+/g,
];
/** The contact details, a weekday, a time of day, a month and a price. */
const VALUE_KINDS: readonly RegExp[] = [
  ...CONTACT_KINDS,
  /\b(?:mon|tues|wednes|thurs|fri|satur|sun)days?\b/gi,
  /\b\d\d?(?::\d\d| ?[ap]\.?m\b| o'clock)/gi,
  /\b(?:January|February|March|April|May|June|July|August|September|October|November|December)\b/g,
  /[$€£] ?\d+|\b\d+ (?:dollars|euros|pounds)\b/gi,
];
const SUFFIX = /(?<=\p{L}{3})(?:ing|ies|ed|es|e|s|(?<![aeo])y)$/u;
const NAME_OR_NUMBER = /[\p{Lu}\p{N}][\p{L}\p{N}]*/gu;

/**
 * Moves one newer fact in front of each fact that it seems to outdate, or many facts of the same
 * form would bury the best match. Only a series of changes of one value moves as a whole.
 */
export function updatesFirst(
  ranked: readonly MemoryEntry[],
  goal: string,
  mayPass: (newer: MemoryEntry, older: MemoryEntry) => boolean,
): readonly MemoryEntry[] {
  if (ABOUT_THE_PAST.test(goal)) return ranked;
  const wanted = stemsOf(goal);
  const hasTurns = isConversation(ranked);
  const waiting = new Set(
    ranked.map((entry) => claimOf(entry, hasTurns ? turnOf(entry) : undefined, wanted)),
  );
  const ordered: MemoryEntry[] = [];
  for (const older of waiting) {
    waiting.delete(older);
    const rivals = [...waiting].filter(
      (newer) =>
        newer.entry.atMs > older.entry.atMs &&
        newer.speaker === older.speaker &&
        older.subjects.every((word) => newer.words.has(word)) &&
        !isAboutAnother(newer, older),
    );
    const passes = (newer: Claim): boolean => mayPass(newer.entry, older.entry);
    const changes = rivals.filter((newer) => changesContact(newer, older) && passes(newer));
    const updates =
      changes.length > 0
        ? changes.sort((one, other) => other.entry.atMs - one.entry.atMs).slice(0, CHANGES_MAX)
        : rivals.filter((newer) => restates(newer, older, wanted) && passes(newer)).slice(0, 1);
    for (const update of updates) waiting.delete(update);
    ordered.push(...updates.map(({ entry }) => entry), older.entry);
  }
  return ordered;
}

/** The newer fact announces another address, phone number or email address of the same subject. */
function changesContact(newer: Claim, older: Claim): boolean {
  const hasSameSubject = older.speaker !== undefined || !older.topic.isDisjointFrom(newer.topic);
  const hasChanged = namesOnly(newer.changed, older) || namesOnly(newer.novelty?.thing, older);
  return hasChanged && hasSameSubject && haveValueOf(CONTACT_KINDS, newer, older);
}

const namesOnly = (words: ReadonlySet<string> | undefined, older: Claim): boolean =>
  words?.difference(older.words).isSubsetOf(CONTACT_STEMS) ?? false;

const announcesChange = (newer: Claim, older: Claim): boolean =>
  newer.changed !== undefined || namesOnly(newer.novelty?.thing, older);

/** The newer fact introduces a new thing, and says of it what the older one says of its own subject. */
const isAboutAnother = ({ novelty, changed }: Claim, older: Claim): boolean =>
  novelty !== undefined &&
  changed === undefined &&
  novelty.thing.isDisjointFrom(older.topic.difference(older.names)) &&
  !namesOnly(novelty.thing, older) &&
  !novelty.rest.isDisjointFrom(older.words);

/**
 * The newer fact repeats half of the older one, including the words of the goal. Or it is on the same
 * topic, which a shared name alone does not show, and announces a change or has the same kind of
 * value. A conversation returns to its topics, so a turn must both repeat and announce a change.
 */
function restates(newer: Claim, older: Claim, wanted: ReadonlySet<string>): boolean {
  const lacking = older.words.difference(newer.words);
  const repeats = lacking.size <= older.words.size / 2 && lacking.isDisjointFrom(wanted);
  if (older.speaker !== undefined) return repeats && announcesChange(newer, older);
  const shared = older.topic.intersection(newer.topic);
  const hasSameTopic = shared.size >= 2 && !shared.isSubsetOf(older.names);
  return (
    repeats ||
    (hasSameTopic && (announcesChange(newer, older) || haveValueOf(VALUE_KINDS, newer, older)))
  );
}

const haveValueOf = (kinds: readonly RegExp[], one: Claim, other: Claim): boolean =>
  kinds.some((kind) => one.valueKinds.includes(kind) && other.valueKinds.includes(kind));

function claimOf(entry: MemoryEntry, turn: Turn | undefined, wanted: ReadonlySet<string>): Claim {
  const text = (turn?.said ?? wholeText(entry)).slice(0, COMPARED_LENGTH);
  const valueKinds = VALUE_KINDS.filter((kind) => text.search(kind) >= 0);
  const withoutValues = valueKinds.reduce((rest, kind) => rest.replace(kind, ' '), text);
  const names = stemsOf(text.match(NAME_OR_NUMBER)?.join(' ') ?? '');
  const changeAt = text.search(CHANGE);
  const clause =
    text
      .slice(0, changeAt)
      .split(/[.,;:!?]\s/)
      .at(-1) ?? '';
  const [, thing, rest = ''] = NOVELTY.exec(text) ?? [];
  return {
    entry,
    speaker: turn?.speaker,
    words: stemsOf(text),
    topic: stemsOf(withoutValues),
    names,
    subjects: [...names.intersection(wanted)],
    valueKinds,
    changed: changeAt < 0 ? undefined : stemsOf(clause.replace(ADVERB, ' ')),
    novelty: thing === undefined ? undefined : { thing: stemsOf(thing), rest: stemsOf(rest) },
  };
}

const stemsOf = (text: string): ReadonlySet<string> =>
  new Set([...keywordsOf(text)].map((word) => word.replace(SUFFIX, '')));

const CONTACT_STEMS = stemsOf(CONTACT_WORDS);

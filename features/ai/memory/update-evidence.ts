/**
 * Weighs the evidence that a newer fact answers a question in place of an older one, although it is
 * worded differently. No single sign is enough, because each also occurs in unrelated facts.
 */
import { ANSWER_KINDS, type AnswerKind, kindAskedBy } from './answer-kinds.ts';
import { type Attribute, attributesAskedBy } from './attributes.ts';
import { type Claim, haveValueOf, VALUE_KINDS } from './claims.ts';
import type { Scored } from './scored.ts';
import { stemsOf } from './words.ts';

export interface Question {
  /** The stems of its keywords. */
  readonly words: ReadonlySet<string>;
  readonly attributes: readonly Attribute[];
  readonly kind: AnswerKind | undefined;
  /** The cosine similarity of each fact to the question, by ID, where it is known. */
  readonly similarities: ReadonlyMap<string, number>;
}

export function questionOf(goal: string, found: readonly Scored[]): Question {
  const similarities = new Map<string, number>();
  for (const { entry, similarity } of found)
    if (similarity !== undefined) similarities.set(entry.id, similarity);
  const words = stemsOf(goal);
  return { words, attributes: attributesAskedBy(words), kind: kindAskedBy(goal), similarities };
}

/** The weights start from a logistic regression on the tuning sets in `tests/fixtures/memory`. */
const WEIGHTS = {
  /** The facts have the same name or the same speaker as their subject. */
  subject: 1.2,
  /** The newer fact has any further word of the older one, of the question or of its attribute. */
  topic: 1.55,
  /** The share of the older fact's words that it repeats. */
  overlap: 1.1,
  /** It repeats up to two words that the question lacks, such as the old value. */
  context: 0.8,
  sameAttribute: 1.25,
  otherAttribute: -1.25,
  otherValue: 0.9,
  /** The older fact answers with a time, an amount or a name, and it has no other one. */
  noAnswer: -2.15,
  /** It has no new answer of the kind that the question asks for. */
  noAskedAnswer: -0.6,
  /** Its vector is about as close to the question as that of the older fact. */
  similarity: 1.75,
  change: 3.1,
  event: 2.5,
  /** It replaces a value, unless that is clearly of another attribute. */
  replacement: 1.5,
  /** A long fact says several things, and is seldom outdated as a whole. */
  olderLength: -1.05,
} as const;
type Signs = Readonly<Record<keyof typeof WEIGHTS, number | boolean>>;

const SIGNS = Object.keys(WEIGHTS) as readonly (keyof Signs)[];

/** What two facts and a question have in common. */
interface Common {
  /** The words of the question that the older fact has. */
  readonly asked: ReadonlySet<string>;
  /** The names among them, which the newer fact has too. */
  readonly subjects: ReadonlySet<string>;
  readonly arePersonal: boolean;
}

/** From this much evidence, a fact counts as an update. */
export const ENOUGH_EVIDENCE = 4.8;
/** Of two updates of one fact, the later needs only this much to outdate the other. */
export const SOME_EVIDENCE = 3.3;
/** The number of keywords from which a fact counts as long. */
const LONG = 12;
/** The ratios of two facts' distances from the question at which they are alike, and unlike. */
const [ALIKE, UNLIKE] = [1.1, 1.7];

/** These capitalised words do not identify a subject. */
const TITLES = stemsOf('mr mrs ms dr ltd inc project');
/** These words stand for a name. */
const ROLES = stemsOf('user customer client patient');

/** Returns a function that gives the evidence for a newer fact, which is 0 if it has another subject. */
export function evidenceAgainst(older: Claim, question: Question): (newer: Claim) => number {
  const asked = question.words.intersection(older.words);
  const subjects = new Set(asked.values().filter((word) => isSubject(word, older, question)));
  const needed = question.attributes.reduce((rest, { asks }) => rest.difference(asks), asked);
  const known = older.words.union(question.words);
  const { isPersonal } = older;
  return (newer) => {
    if (!subjects.isSubsetOf(newer.words)) return 0;
    const arePersonal = isPersonal && newer.isPersonal;
    if (!arePersonal && known.isDisjointFrom(newer.words)) return 0;
    if (hasOtherSubject(newer, older, question)) return 0;
    // A plain statement that matches the question less well is one more fact of the same form.
    if (newer.wording.news === undefined && !needed.isSubsetOf(newer.words)) return 0;
    const signs = signsOf(newer, older, question, { asked, subjects, arePersonal });
    return SIGNS.reduce((sum, sign) => sum + WEIGHTS[sign] * Number(signs[sign]), 0);
  };
}

/** The newer fact is about a relative of the older one's subject, a similar thing or a newcomer. */
export function hasOtherSubject(newer: Claim, older: Claim, question: Question): boolean {
  const { relative } = newer.wording;
  return (
    (relative !== undefined && !older.words.has(relative) && !question.words.has(relative)) ||
    namesSibling(newer, older, question.words) ||
    describesNewcomer(newer, question)
  );
}

function signsOf(
  newer: Claim,
  older: Claim,
  question: Question,
  { asked, subjects, arePersonal }: Common,
): Signs {
  const name = fullNameOf(subjects, older);
  const [before, after] = [older.words.difference(name), newer.words.difference(name)];
  const repeated = before.intersection(after);
  const statedBy = (words: ReadonlySet<string>): readonly Attribute[] =>
    question.attributes.filter(({ states }) => !states.isDisjointFrom(words));
  const [earlier, later] = [statedBy(before), statedBy(after)];
  const sameAttribute = later.some((attribute) => earlier.includes(attribute));
  const topic = later.length > 0 || repeated.size > 0 || !after.isDisjointFrom(question.words);
  return {
    subject: subjects.size > 0 || arePersonal,
    topic,
    overlap: repeated.size / (before.size || 1),
    context: Math.min(1, repeated.difference(asked).size / 2),
    sameAttribute,
    otherAttribute: earlier.length > 0 && !sameAttribute,
    otherValue: hasOtherValue(newer, older, question),
    ...missingAnswers(newer, older, question),
    similarity: similarityOf(newer, older, question),
    change: newer.wording.news === 'change',
    event: newer.wording.news === 'event',
    replacement: (topic || earlier.length === 0) && newer.wording.isReplacement,
    olderLength: Math.min(1, older.words.size / LONG),
  };
}

function missingAnswers(
  newer: Claim,
  older: Claim,
  { words, kind: asked }: Question,
): Pick<Signs, 'noAnswer' | 'noAskedAnswer'> {
  const hasNew = (kind: AnswerKind): boolean =>
    !newer.wording.answers[kind].difference(words).isSubsetOf(older.words);
  const kinds = ANSWER_KINDS.filter((kind) => !older.wording.answers[kind].isSubsetOf(words));
  return {
    noAnswer: kinds.length > 0 && !kinds.some(hasNew),
    noAskedAnswer: asked !== undefined && !hasNew(asked),
  };
}

const isSubject = (word: string, { names }: Claim, { attributes }: Question): boolean =>
  (names.has(word) || ROLES.has(word)) &&
  !TITLES.has(word) &&
  !attributes.some(({ asks }) => asks.has(word));

/** A question may say "Acme" for "Acme Marine", whose second word is then no common topic. */
function fullNameOf(subjects: ReadonlySet<string>, { wording, names }: Claim): ReadonlySet<string> {
  const rest = wording.pairs.filter(([first, next]) => subjects.has(first) && names.has(next));
  return rest.length === 0 ? subjects : new Set([...subjects, ...rest.map(([, next]) => next)]);
}

/** Compares distances, whose ratio depends less on the model than similarities do. Without vectors, it is a half. */
function similarityOf(newer: Claim, older: Claim, { similarities }: Question): number {
  if (similarities.size === 0) return 0.5;
  const [near, nearer] = [similarities.get(newer.entry.id), similarities.get(older.entry.id)];
  if (near === undefined || nearer === undefined) return 0;
  const ratio = (1 - near) / Math.max(1 - nearer, Number.EPSILON);
  return Math.max(0, Math.min(1, (UNLIKE - ratio) / (UNLIKE - ALIKE)));
}

/** The facts have different values of one kind, such as two weekdays or two amounts. */
function hasOtherValue(newer: Claim, older: Claim, { words }: Question): boolean {
  const [before, after] = [older.wording, newer.wording];
  return (
    (!before.numbers.isSubsetOf(words) &&
      !after.numbers.difference(before.numbers).isSubsetOf(words)) ||
    haveValueOf(VALUE_KINDS, newer, older) ||
    before.kinds.some((kind) => after.kinds.includes(kind))
  );
}

/** In "Acme has a new intern, who lives in Bath", the attribute is that of the intern. */
const describesNewcomer = ({ details: { novelty } }: Claim, { attributes }: Question): boolean =>
  novelty !== undefined &&
  attributes.some(
    ({ asks, states }) =>
      states.isDisjointFrom(novelty.thing) && !asks.isDisjointFrom(novelty.rest),
  );

/** The older fact is about the "tower crane" of the question, and the newer one about the "mobile crane". */
function namesSibling(newer: Claim, older: Claim, asked: ReadonlySet<string>): boolean {
  return older.wording.pairs.some(
    ([modifier, head]) =>
      asked.has(modifier) &&
      !newer.words.has(modifier) &&
      asked.has(head) &&
      newer.wording.pairs.some(([other, same]) => same === head && !older.words.has(other)),
  );
}

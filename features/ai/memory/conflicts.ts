/** Puts a fact before an older one that it seems to contradict. The rules are for English. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import {
  type Claim,
  CONTACT_KINDS,
  claimOfFact,
  claimOfTurn,
  haveValueOf,
  VALUE_KINDS,
} from './claims.ts';
import { isConversation } from './turns.ts';
import {
  ENOUGH_EVIDENCE,
  evidenceAgainst,
  hasOtherSubject,
  type Question,
  SOME_EVIDENCE,
} from './update-evidence.ts';
import { stemsOf } from './words.ts';

/** The number of changes of one value that can pass a fact. */
const CHANGES_MAX = 3;
/** The number of best facts for which reworded updates are looked for. The others do not answer the question. */
const ANSWERS_MAX = 3;
/** A new phone number is news about the same subject, unlike a new bike. */
const CONTACT_STEMS = stemsOf('address home office phone mobile number email mail contact');

/**
 * Moves one newer fact in front of each fact that it seems to outdate, or many facts of the same
 * form would bury the best match. Only a series of changes of one value moves as a whole. A fact of
 * `reserve` is returned only if it outdates one of `ranked`.
 */
export function updatesFirst(
  { ranked, reserve }: Record<'ranked' | 'reserve', readonly MemoryEntry[]>,
  question: Question,
  mayPass: (newer: MemoryEntry, older: MemoryEntry) => boolean,
): readonly MemoryEntry[] {
  const claimOf = isConversation(ranked) ? claimOfTurn : claimOfFact;
  const waiting = new Set(ranked.map(claimOf));
  const spare = new Set(reserve.map(claimOf));
  const ordered: MemoryEntry[] = [];
  for (const older of waiting) {
    waiting.delete(older);
    const isRival = (newer: Claim): boolean =>
      newer.entry.atMs > older.entry.atMs &&
      newer.speaker === older.speaker &&
      mayPass(newer.entry, older.entry);
    // A conversation returns to its topics in other words, which makes no turn an update.
    const isAnswer = ordered.length < ANSWERS_MAX && older.speaker === undefined;
    const alike = alikeIn(waiting, older, question).filter(isRival);
    let updates = contactChanges(alike, older);
    if (updates.length === 0 && isAnswer)
      updates = rewordedUpdates([...waiting, ...spare].filter(isRival), older, question);
    if (updates.length === 0)
      updates = alike
        .filter(
          (newer) =>
            restates(newer, older, question.words) && !hasOtherSubject(newer, older, question),
        )
        .slice(0, 1);
    for (const update of updates) if (!waiting.delete(update)) spare.delete(update);
    ordered.push(...updates.map(({ entry }) => entry), older.entry);
  }
  return ordered;
}

/** Returns the later claims that have the subject of the older one. */
function alikeIn(claims: ReadonlySet<Claim>, older: Claim, question: Question): readonly Claim[] {
  const alike: Claim[] = [];
  const subjects = older.names.intersection(question.words);
  for (const newer of claims)
    if (
      newer.entry.atMs > older.entry.atMs &&
      (older.speaker !== undefined || mayUpdate(newer, older)) &&
      subjects.isSubsetOf(newer.words) &&
      !introducesAnother(newer, older)
    )
      alike.push(newer);
  return alike;
}

/** A quick test of what every rule needs: two common words, or one and a short fact or a contact detail. */
function mayUpdate(newer: Claim, older: Claim): boolean {
  let common = 0;
  for (const word of older.words) if (newer.words.has(word) && ++common === 2) return true;
  return common === 1 && (older.words.size <= 2 || older.details.valueKinds.length > 0);
}

const contactChanges = (rivals: readonly Claim[], older: Claim): readonly Claim[] =>
  rivals
    .filter((newer) => changesContact(newer, older))
    .sort(newestFirst)
    .slice(0, CHANGES_MAX);

/** Returns the rival with the most evidence, and those that form a series of changes with it. */
function rewordedUpdates(
  rivals: readonly Claim[],
  older: Claim,
  question: Question,
): readonly Claim[] {
  const evidenceOf = evidenceAgainst(older, question);
  const [best, ...others] = rivals
    .map((claim) => ({ claim, evidence: evidenceOf(claim) }))
    .filter(
      ({ claim, evidence }) => evidence >= ENOUGH_EVIDENCE && !introducesAnother(claim, older),
    )
    .sort((one, other) => other.evidence - one.evidence)
    .map(({ claim }) => claim);
  if (!best) return [];
  const series = others.filter((claim) => {
    const [last = claim, first = best] = [claim, best].sort(newestFirst);
    return (
      claim.wording.news !== undefined && evidenceAgainst(first, question)(last) >= SOME_EVIDENCE
    );
  });
  return [best, ...series].sort(newestFirst).slice(0, CHANGES_MAX);
}

const newestFirst = (one: Claim, other: Claim): number => other.entry.atMs - one.entry.atMs;

/** The newer fact announces another address, phone number or email address of the same subject. */
function changesContact(newer: Claim, older: Claim): boolean {
  const { changed, novelty, topic } = newer.details;
  return (
    (namesOnly(changed, older) || namesOnly(novelty?.thing, older)) &&
    (older.speaker !== undefined || !older.details.topic.isDisjointFrom(topic)) &&
    haveValueOf(CONTACT_KINDS, newer, older)
  );
}

const namesOnly = (words: ReadonlySet<string> | undefined, older: Claim): boolean =>
  words?.difference(older.words).isSubsetOf(CONTACT_STEMS) ?? false;

const announcesChange = ({ details }: Claim, older: Claim): boolean =>
  details.changed !== undefined || namesOnly(details.novelty?.thing, older);

/** The newer fact introduces a new thing, and says of it what the older one says of its own subject. */
const introducesAnother = ({ details: { novelty, changed } }: Claim, older: Claim): boolean =>
  novelty !== undefined &&
  changed === undefined &&
  novelty.thing.isDisjointFrom(older.details.topic.difference(older.names)) &&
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
  const shared = older.details.topic.intersection(newer.details.topic);
  const hasSameTopic = shared.size >= 2 && !shared.isSubsetOf(older.names);
  return (
    repeats ||
    (hasSameTopic && (announcesChange(newer, older) || haveValueOf(VALUE_KINDS, newer, older)))
  );
}

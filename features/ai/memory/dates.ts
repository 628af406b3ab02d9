/** Reads dates in ISO or English form from queries and entries. All of them are taken as UTC. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import { perEntry } from './per-entry.ts';

/** A day, a month or a year. A month or a day without a year stands for that of any year. */
export interface Period {
  readonly year: number | undefined;
  /** From 0 for January. */
  readonly month: number | undefined;
  readonly day: number | undefined;
}

const DAY_MS = 86_400_000;
/** An event is often reported some days after it happened. */
const REPORT_DELAY_MS = 10 * DAY_MS;
/** The number of characters in which the date of an entry is looked for. */
const HEAD_LENGTH = 80;
/** The number of characters in which a period is looked for. */
const SEARCHED_LENGTH = 1_000;

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const MONTH =
  '(?<month>jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)';
const DAY = String.raw`(?<day>[0-3]?\d)(?:st|nd|rd|th)?`;
const YEAR = String.raw`(?<year>(?:19|20)\d\d)`;
/** The most precise forms come first. A lone month or year needs a preposition, as in "in May". */
const FORMS: readonly RegExp[] = [
  String.raw`${YEAR}[-/](?<month>[01]\d)[-/](?<day>[0-3]\d)(?:T\d+)?`,
  `${DAY} (?:of )?${MONTH}(?:,? ?${YEAR})?`,
  `${MONTH}[.]? ${DAY}(?:,? ?${YEAR})?`,
  `${MONTH}[.,]? (?:of )?${YEAR}`,
  `${YEAR}-(?<month>0[1-9]|1[0-2])`,
  `(?:in|during|of|last|early|late) ${MONTH}`,
  `(?:in|during|of|early|late|spring|summer|autumn|fall|winter) ${YEAR}`,
].map((form) => new RegExp(String.raw`\b${form}\b`, 'i'));
const ANY_YEAR = new RegExp(YEAR);
/** Most texts have neither, and one test is faster than trying every form. */
const MONTH_OR_YEAR = new RegExp(String.raw`\b${MONTH}|${YEAR}`, 'i');

/** Returns the most precise period that the start of a text names. */
export function periodIn(text: string): Period | undefined {
  const start = text.slice(0, SEARCHED_LENGTH);
  if (!MONTH_OR_YEAR.test(start)) return undefined;
  for (const form of FORMS) {
    const { year, month, day } = form.exec(start)?.groups ?? {};
    if (year === undefined && month === undefined) continue;
    return {
      year: year === undefined ? undefined : Number(year),
      month: month === undefined ? undefined : monthOf(month),
      day: day === undefined ? undefined : Number(day),
    };
  }
  return undefined;
}

function monthOf(name: string): number {
  const named = MONTHS.indexOf(name.slice(0, 3).toLowerCase());
  return named >= 0 ? named : Number(name) - 1;
}

/** Returns the first full date in an entry's metadata, or in front of its speaker's words. */
export const statedDateOf = perEntry(({ metadata = {}, text }): number | undefined => {
  const label = text.slice(0, text.slice(0, HEAD_LENGTH).lastIndexOf(': ') + 1);
  for (const value of [...Object.values(metadata), label]) {
    const head = typeof value === 'string' ? value.slice(0, HEAD_LENGTH) : '';
    const period = ANY_YEAR.test(head) ? periodIn(head) : undefined;
    if (period?.year !== undefined && period.day !== undefined)
      return Date.UTC(period.year, period.month, period.day);
  }
  return undefined;
});

/**
 * Returns 1 if an entry dates from the period or mentions it, 0.5 if it dates from shortly after
 * it, and otherwise 0. The time at which a passage was indexed says nothing about its content.
 */
export function closeness(period: Period, entry: MemoryEntry): number {
  if (mentions(entry, period)) return 1;
  const timeMs = statedDateOf(entry) ?? (entry.document === undefined ? entry.atMs : undefined);
  if (timeMs === undefined) return 0;
  const { year = new Date(timeMs).getUTCFullYear(), month, day } = period;
  const startMs = Date.UTC(year, month ?? 0, day ?? 1);
  const endMs = day === undefined ? Date.UTC(year, (month ?? 11) + 1) : startMs + DAY_MS;
  if (timeMs < startMs || timeMs >= endMs + REPORT_DELAY_MS) return 0;
  return timeMs < endMs ? 1 : 0.5;
}

const periodOf = perEntry(({ text }) => periodIn(text));

function mentions(entry: MemoryEntry, { year, month, day }: Period): boolean {
  const named = periodOf(entry);
  if (!named) return false;
  if (month === undefined) return named.year === year;
  const isSameYear = year === undefined || (named.year ?? year) === year;
  return isSameYear && named.month === month && (day === undefined || named.day === day);
}

const TIME_QUESTION = /^\W*(?:when|how long|(?:in |on )?(?:what|which) (?:year|month|day|date))\b/i;
const TIME_PHRASE =
  /\b(?:yesterday|today|tonight|tomorrow|ago|recently|since|(?:last|next|this|past) (?:night|morning|week|weekend|month|year|spring|summer|autumn|fall|winter|mon|tues?|wed|thu|thurs|fri|sat|sun)|(?:mon|tues|wednes|thurs|fri|satur|sun)day|the other day|days|weeks|months|years)\b/i;

/** Tells whether a question asks for a date or a duration. */
export const asksForTime = (query: string): boolean => TIME_QUESTION.test(query);

export const mentionsTime = (text: string): boolean =>
  TIME_PHRASE.test(text) || periodIn(text) !== undefined;

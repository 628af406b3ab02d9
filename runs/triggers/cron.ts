/** The occurrences of a cron expression in a time zone. */
import { Cron } from 'croner';
import { reasonOf } from '../../contracts/index.ts';
import { dialectAdvice } from './cron-dialects.ts';
import { zonesAbbreviatedAs } from './zone-abbreviations.ts';

interface TimesProblem {
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

/** Returns the right spelling of times that can be read in two ways. Only a schedule that is already stored may keep them. */
export function ambiguityOf({ cron, timeZone }: Times): TimesProblem | undefined {
  const zones = zonesAbbreviatedAs(timeZone);
  if (zones)
    return {
      pointer: 'timeZone',
      found: `the abbreviation ${timeZone}, which does not identify one time zone`,
      expected: `an IANA name, such as ${zones.join(' or ')}`,
    };
  const advice = dialectAdvice(cron);
  return (
    advice && {
      pointer: 'cron',
      found: `${cron.slice(0, 60)}: ${advice.reason}`,
      expected: advice.expected,
    }
  );
}

/** Returns the `warning` of a stored schedule's status, if its times can be read in two ways. */
export function timesWarning(times: Times): { readonly warning?: string } {
  const ambiguity = ambiguityOf(times);
  if (!ambiguity) return {};
  const { pointer, found, expected } = ambiguity;
  return {
    warning: `It may not run at the intended times. Its ${pointer} is ${found}. Change it to ${expected}.`,
  };
}

/** Returns why no occurrences can be computed. */
export function timesProblem(cron: string, timeZone: string): TimesProblem | undefined {
  const problem = libraryProblem(cron, timeZone);
  return problem && (ambiguityOf({ cron, timeZone }) ?? problem);
}

function libraryProblem(cron: string, timeZone: string): TimesProblem | undefined {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
  } catch {
    const expected = 'a time zone, such as Europe/Vienna';
    return { pointer: 'timeZone', found: timeZone.slice(0, 60), expected };
  }
  const expected = 'a cron expression, such as 0 2 * * * for 02:00 every day';
  try {
    // The library also takes a date, which would occur only once.
    if (timesOf({ cron, timeZone }).getOnce())
      return { pointer: 'cron', found: `${cron.slice(0, 60)}, which is a single date`, expected };
    if (nextAfter({ cron, timeZone }, 0) !== undefined) return undefined;
    return { pointer: 'cron', found: `${cron.slice(0, 60)}, which never occurs`, expected };
  } catch (thrown) {
    return { pointer: 'cron', found: `${cron.slice(0, 60)}: ${cronReasonOf(thrown)}`, expected };
  }
}

/** Rewords the library's errors, which name its classes and modes, and count days and months from 0. */
const cronReasonOf = (thrown: unknown): string =>
  reasonOf(thrown)
    .replace(/^\w*Error: (Cron\w+: )?(Syntax error, )?/, '')
    .replace(/^(mode '|invalid configuration format).*/s, 'it needs 5 fields, or 6 with seconds')
    .replace(/^Invalid value for (\w+):.*/s, 'the $1 is out of range')
    .replace('dayOfWeek', 'weekday')
    .replace(/^From value is larger.*/s, 'a range cannot wrap around')
    .replace(/^configuration entry \d+ (\(.*\))/s, 'a field $1')
    .replace(/^Invalid ISO8601.*/s, 'a field contains a colon')
    .replace(/\.$/, '');

export type Times = { readonly cron: string; readonly timeZone: string };
/** As in Vixie cron, a time that a daylight saving change skips or repeats runs once. */
const timesOf = ({ cron, timeZone }: Times): Cron =>
  new Cron(cron, {
    timezone: timeZone,
    paused: true,
    mode: '5-or-6-parts',
    fixedTimeRule: 'no-wildcard',
  });
export const nextAfter = (times: Times, atMs: number): number | undefined =>
  timesOf(times).nextRun(new Date(atMs))?.getTime();
/** Returns the latest occurrence before `atMs`. */
export const lastBefore = (times: Times, atMs: number): number | undefined =>
  timesOf(times).previousRuns(1, new Date(atMs))[0]?.getTime();

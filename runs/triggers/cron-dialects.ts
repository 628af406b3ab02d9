/** Recognises the cron expressions of other dialects, such as Amazon EventBridge and Quartz, which look like Skein's but mean other times. */

/** How an expression of another dialect differs, and how to write it instead. */
export interface DialectAdvice {
  readonly reason: string;
  readonly expected: string;
}

/** In both dialects, Sunday is 1 and Saturday is 7. */
const FOREIGN_DAYS = ['', 'SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];
const OWN_DAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT', 'SUN'];
/** A number after a slash is a step, and one after a hash is a week of the month. */
const DAY_NUMBER = /(?<![/#\d])\d+/g;
/** The end of the range of the second, minute, hour, day, month and weekday. */
const RANGE_ENDS = ['59', '59', '23', '31', '12', 'SAT'];
const YEAR = /^\d{4}/;

const withDayNames = (weekday: string, names: readonly string[]): string =>
  weekday.replace(DAY_NUMBER, (day) => names[Number(day)] || day);

/** Rewrites five or six fields of either dialect, without their year. */
function respelled(fields: readonly string[], names: readonly string[] = FOREIGN_DAYS): string {
  const ends = RANGE_ENDS.slice(-fields.length);
  return fields
    .with(-1, withDayNames(fields.at(-1) ?? '', names).replace(/^L$/i, 'SAT'))
    .map((field, at) => field.replace('?', '*').replace(/(?<=^|,)(\w+)\//g, `$1-${ends[at]}/`))
    .join(' ');
}

function withoutYear(fields: readonly string[], dialect: string): DialectAdvice {
  const year = fields.at(-1);
  const note = year === '*' ? '' : `, which runs every year; delete the schedule after ${year}`;
  return {
    reason: `it ends with a year, as in ${dialect}, but 6 fields start with seconds here and there is no year`,
    expected: `${respelled(fields.slice(0, -1))}${note}`,
  };
}

/** Vixie cron requires both the day and the weekday if either starts with an asterisk. Other dialects require one. */
function adviceForDays(fields: readonly string[]): DialectAdvice | undefined {
  const [day = '', , weekday = ''] = fields.slice(-3);
  const isRestricted = [day, weekday].every((field) => field !== '*' && field !== '?');
  const hasStep = [day, weekday].some((field) => field.startsWith('*/'));
  if (!isRestricted || !hasStep || weekday.startsWith('+')) return undefined;
  const both = fields.with(-1, `+${weekday}`);
  const either = fields
    .with(-3, day.replace(/^\*/, '1-31'))
    .with(-1, weekday.replace(/^\*/, '0-6'));
  return {
    reason:
      'with a step after *, crontab requires both the day and the weekday, and others only one',
    expected: `${both.join(' ')} if both must match, or ${either.join(' ')} if one is enough`,
  };
}

/** Explains the text that other schedulers allow around the fields. */
function adviceForExtras(cron: string): DialectAdvice | undefined {
  const [, zone, rest] = /^(?:CRON_)?TZ=(\S+)\s+(.+)$/.exec(cron) ?? [];
  if (zone)
    return { reason: 'it starts with a time zone', expected: `${rest}, with timeZone: '${zone}'` };
  const [, interval] = /^@every\s+(\w+)$/.exec(cron) ?? [];
  if (interval)
    return {
      reason: 'it is an interval',
      expected: `a cron expression, or in a tenant's schedule every: '${interval}'`,
    };
  const [, times] = /^((?:\S+\s+){5,6}?)(?:#|[.~]?\/[a-z])/i.exec(cron) ?? [];
  if (times) return { reason: 'it ends with a comment or a command', expected: times.trim() };
  if (!/\s,|,\s/.test(cron)) return undefined;
  return { reason: 'a list contains a space', expected: cron.replace(/\s*,\s*/g, ',') };
}

function adviceForFields(fields: readonly string[]): DialectAdvice | undefined {
  const weekday = fields.at(-1) ?? '';
  if (fields.length === 7 && /^[\d*]/.test(weekday)) return withoutYear(fields, 'Quartz');
  // EventBridge requires a question mark as the day or the weekday, which would be the hour or the month here.
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?' || YEAR.test(weekday)))
    return withoutYear(fields, 'Amazon EventBridge');
  if (fields.length < 5 || fields.length > 6) return undefined;
  // Quartz requires one too. Spring and Kubernetes allow it, and count weekdays as Skein does.
  if (fields.at(-3) !== '?') return adviceForDays(fields);
  const [foreign, own] = [respelled(fields), respelled(fields, OWN_DAYS)];
  const hasSundayZero = weekday.match(DAY_NUMBER)?.includes('0');
  if (foreign === own || hasSundayZero) return undefined;
  return {
    reason:
      'after a day of ?, the weekday 1 can be Sunday, as in Quartz and EventBridge, or Monday',
    expected: `${foreign} if 1 is Sunday, or ${own} if 1 is Monday`,
  };
}

/** Returns advice if an expression is, or can be read as, one of another dialect. */
export function dialectAdvice(cron: string): DialectAdvice | undefined {
  const [, count, unit] = /^\s*rate\(\s*(\d+)\s+([mhd])[a-z]+\s*\)\s*$/i.exec(cron) ?? [];
  if (unit)
    return {
      reason: 'it is an interval of Amazon EventBridge',
      expected: `a cron expression, or in a tenant's schedule every: '${count}${unit.toLowerCase()}'`,
    };
  const extras = adviceForExtras(cron.trim());
  if (extras) return extras;
  const [, wrapped] = /^\s*cron\((.*)\)\s*$/i.exec(cron) ?? [];
  const fields = (wrapped ?? cron).trim().split(/\s+/);
  if (wrapped === undefined) return adviceForFields(fields);
  if (fields.length === 6) return withoutYear(fields, 'Amazon EventBridge');
  return (
    adviceForFields(fields) ?? { reason: 'it is wrapped in cron(…)', expected: fields.join(' ') }
  );
}

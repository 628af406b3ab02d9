/** Formats figures and times for tables and charts. */

/** Formats a count: "12,345". */
export const whole = (count: number): string => count.toLocaleString('en');

/** Formats a figure to three significant digits: "0.25", "1,230". */
export const rounded = (value: number): string =>
  value.toLocaleString('en', { maximumSignificantDigits: 3 });

/** Formats a number of runs: "1 run", "1,200 runs". */
export const runCount = (count: number): string =>
  `${whole(count)} ${count === 1 ? 'run' : 'runs'}`;

/** Formats a time of day in the browser's time zone: "14:05", or "14:05:30" if it has seconds. */
export const clockTime = (time: string | number): string =>
  new Date(time).toLocaleTimeString('en-GB').replace(/:00$/, '');

/** Formats a day in the browser's time zone: "31 Jan". */
export const day = (time: string | number): string =>
  new Date(time).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' });

/** Formats a day and a time: "31 Jan, 14:05". */
export const dayAndTime = (time: string | number): string => `${day(time)}, ${clockTime(time)}`;

const BYTE_UNITS = [
  [2 ** 30, 'GiB'],
  [2 ** 20, 'MiB'],
  [2 ** 10, 'KiB'],
] as const;

/** Formats a number of bytes: "512 B", "1.5 MiB". */
export function byteCount(bytes: number): string {
  const [size, unit] = BYTE_UNITS.find(([least]) => bytes >= least) ?? [1, 'B'];
  return `${rounded(bytes / size)} ${unit}`;
}

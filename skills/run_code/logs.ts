/** Keeps the `console` output of submitted code, so that it becomes part of the run's outcome. */
import { causesText } from '../../contracts/causes.ts';
import type { CodeLog } from '../../contracts/index.ts';

const LEVELS = {
  debug: 'debug',
  log: 'info',
  info: 'info',
  dir: 'info',
  table: 'info',
  warn: 'warn',
  error: 'error',
} as const;
/** The limits count the characters of JSON. */
const KEPT_MAX = 64 * 1024;
const MESSAGE_MAX = 16 * 1024;

export class Logs {
  readonly #lines: CodeLog[] = [];
  #size = 0;
  #dropped = 0;

  /** The lines still reach the node's log and the run's listeners. */
  capture(): void {
    for (const [method, level] of Object.entries(LEVELS)) {
      const write = console[method as keyof typeof LEVELS] as (text: string) => void;
      const capturing = (...values: readonly unknown[]): void => {
        const message = shortened(values.map(shown).join(' '), MESSAGE_MAX);
        this.#lines.push({ level, message });
        this.#size += sizeOf({ level, message });
        this.#trim(KEPT_MAX);
        write(message);
      };
      Object.assign(console, { [method]: capturing });
    }
  }

  /** Returns the newest lines, after a note on how many are missing. */
  newest(sizeMax = KEPT_MAX): readonly CodeLog[] {
    this.#trim(sizeMax);
    const note = { level: 'warn', message: `${this.#dropped} earlier lines were dropped` } as const;
    return this.#dropped > 0 ? [note, ...this.#lines] : this.#lines;
  }

  #trim(sizeMax: number): void {
    for (; this.#size > sizeMax; this.#dropped++) this.#size -= sizeOf(this.#lines.shift());
  }
}

const sizeOf = (line: CodeLog | undefined): number => JSON.stringify(line).length;

export const shortened = (text: string, length: number): string =>
  (text.length > length
    ? `${text.slice(0, length)}… (${text.length} characters)`
    : text
  ).toWellFormed();

/** Formats a value for a log line or an error message. */
export function shown(value: unknown): string {
  try {
    if (typeof value !== 'object' || value instanceof Error)
      return String(value) + causesText(value);
    return JSON.stringify(value, (_, each) => {
      if (each instanceof Map || each instanceof Set) return [...each];
      return typeof each === 'bigint' || each instanceof Error ? shown(each) : each;
    });
  } catch {
    return '[a value that cannot be printed]';
  }
}

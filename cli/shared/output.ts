/** Terminal output. Results go to stdout, and everything else goes to stderr. */
import stringWidth from 'fast-string-width';
import { adviceFor, ERROR_TABLE, printable, type SkeinError } from '../../contracts/index.ts';
import { realRandom } from '../../host/random.ts';
import { addressed } from './hints.ts';
import { remoteOf } from './remote.ts';

export interface GlobalOptions {
  readonly json: boolean;
  readonly data: string;
  /** The options that were typed on the command line, as opposed to variables and defaults. */
  readonly typed?: readonly string[];
}

/** Prints JSON, escaping the control characters that JSON allows but a terminal would interpret. */
export const printJson = (value: unknown): void => {
  process.stdout.write(`${printable(JSON.stringify(value) ?? 'null')}\n`);
};
/** Prints a skill's result: sanitised for a terminal, and unchanged for a file or pipe. */
export const printValue = (text: string): void =>
  process.stdout.isTTY ? printLine(text) : void process.stdout.write(`${text}\n`);
/**
 * Prints a line without control sequences other than colours, because it may contain untrusted
 * text.
 */
export const printLine = (text = ''): void => {
  process.stdout.write(`${terminalText(text)}\n`);
};

/** Like `printLine`, for a line that suggests a command. Stored data must be printed unchanged instead. */
export const printHint = (text: string): void => printLine(addressed(text));

/** Prints progress, advice or an error to stderr. Colours are removed unless it is a terminal. */
export const printNote = (text: string): void => {
  process.stderr.write(`${terminalText(addressed(text), process.stderr.isTTY === true)}\n`);
};

/**
 * `paint` adds this to its colour codes, and `terminalText` removes it. Untrusted text cannot know
 * it, so it can neither colour nor conceal anything.
 */
const OWN_MARK = `;${realRandom.bytes(8).join(';')}`;
const KEPT = new RegExp(`(\\u001b\\[\\d{1,2}${OWN_MARK}m|\\r?\\n|\\t)`);

/** Escapes every control character except line breaks, tabs and the colours of `paint`. */
export const terminalText = (text: string, hasColour = true): string =>
  text
    .split(KEPT)
    .map((part, at) => {
      if (at % 2 === 0) return printable(part);
      if (!part.endsWith('m')) return part.replace('\r', '');
      return hasColour ? part.replace(OWN_MARK, '') : '';
    })
    .join('');

/** Only terminal output is wrapped. */
const wrapForTerminal = (text: string): string => (process.stderr.isTTY ? wrap(text, 2) : text);

/** The usual advice for a missing run is about `--data`, which a remote command does not use. */
const adviceHere = (error: SkeinError): string =>
  error.code === 'RUN_NOT_FOUND' && remoteOf()
    ? 'List the runs with `skein runs` and give the full ID. The run may have expired, or belong to another cluster than that of --url or SKEIN_URL.'
    : adviceFor(error);

/**
 * Prints an error with its advice.
 * @returns the exit code
 */
export function reportError(error: SkeinError, json: boolean, advice = adviceHere(error)): number {
  const { exitCode } = ERROR_TABLE[error.code];
  const headline = wrapForTerminal(`error ${error.code}: ${error.message}`);
  if (json) printJson({ ok: false, error });
  // The HTTP API replaces the message of an internal error with its advice.
  else if (error.message === advice) printNote(headline);
  else printNote(`${headline}\n  ${wrapForTerminal(advice)}`);
  return exitCode;
}

export const COLUMNS = 80;
/** Wraps text that starts at column `indent`, and indents the following lines to match. */
export function wrap(text: string, indent: number): string {
  const lines = [''];
  let width = indent;
  for (const word of text.split(' ').flatMap((word) => parts(word, COLUMNS - indent))) {
    const needed = stringWidth(word);
    const isFirst = lines.at(-1) === '';
    if (!isFirst && width + 1 + needed > COLUMNS) {
      lines.push(word);
      width = indent + needed;
    } else {
      lines[lines.length - 1] += isFirst ? word : ` ${word}`;
      width += needed + (isFirst ? 0 : 1);
    }
  }
  return lines.join(`\n${' '.repeat(indent)}`);
}

/** Splits a word that is longer than a line, because some languages do not use spaces. */
function parts(word: string, columns: number): readonly string[] {
  if (stringWidth(word) <= columns || !/[^ -~]/.test(word)) return [word];
  const pieces = [''];
  for (const character of word)
    if (stringWidth(`${pieces.at(-1)}${character}`) > columns) pieces.push(character);
    else pieces[pieces.length - 1] += character;
  return pieces;
}

const isColourful = process.stdout.isTTY === true && process.env.NO_COLOR === undefined;
/** Wraps text in a colour code that only `terminalText` turns into a real one. */
export const coloured = (code: number, text: string): string =>
  `\u001b[${code}${OWN_MARK}m${text}\u001b[0${OWN_MARK}m`;
const paint = (code: number) => (text: string) => (isColourful ? coloured(code, text) : text);
export const green = paint(32);
export const red = paint(31);
export const dim = paint(2);
export const bold = paint(1);

/** Formats a UTC time without the year: `12-17 10:53:30`. */
export const shortTime = (ms: number): string =>
  new Date(ms).toISOString().slice(5, 19).replace('T', ' ');

/** Formats a UTC time like `shortTime`, with the year unless it is that of `nowMs`. */
export function datedTime(ms: number, nowMs: number): string {
  const year = new Date(ms).getUTCFullYear();
  return year === new Date(nowMs).getUTCFullYear() ? shortTime(ms) : `${year}-${shortTime(ms)}`;
}

export const formatDuration = (ms: number): string =>
  ms >= 1_000 ? `${(ms / 1_000).toFixed(2)} s` : `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;

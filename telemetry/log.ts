/**
 * Structured logging with pino, as JSON or as plain lines for a terminal. Logs always go to stderr,
 * so that stdout holds only a command's output. Every line of a request carries its correlation ID.
 */
import { type DestinationStream, destination, pino } from 'pino';
import {
  assertKnownOptions,
  type Clock,
  knownOptions,
  type Log,
  type LogLevel,
  printable,
} from '../contracts/index.ts';
import { inEmptyContext } from '../host/index.ts';
import { logFiles } from './log-files.ts';

/** The level, format and destination of a log. */
export interface Logging {
  readonly level: LogLevel;
  /** The format on stderr. */
  readonly format: 'json' | 'plain';
  /** A folder in which lines are also stored. Default: none. */
  readonly folder?: string | undefined;
}

/** The options of `createLog`. */
export interface LogOptions extends Logging {
  readonly clock: Clock;
  /** Fields added to every line, such as the node and thread. */
  readonly bindings: Readonly<Record<string, string>>;
  /** Default: stderr. */
  readonly sink?: DestinationStream;
}

const LOG_OPTIONS = knownOptions<LogOptions>({
  level: true,
  format: true,
  folder: true,
  clock: true,
  bindings: true,
  sink: true,
});

const ORDER: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'silent'];
/**
 * Lines of this level and above are always stored, even if stderr shows fewer. That includes the
 * logs of skills.
 */
const STORED_LEVEL = 'info';

/** Creates a logger that writes JSON lines, or plain lines for a terminal. */
export function createLog(options: LogOptions): Log {
  assertKnownOptions('createLog', LOG_OPTIONS, options);
  const { level, format, folder, clock, bindings, sink } = options;
  const stderr = sink
    ? { write: (line: string) => inEmptyContext(() => sink.write(line)) }
    : standardError();
  const shown = format === 'json' ? stderr : plainLines(stderr);
  const kept = folder === undefined ? undefined : logFiles(folder, clock);
  const storesMoreThanShown =
    kept !== undefined && ORDER.indexOf(level) > ORDER.indexOf(STORED_LEVEL);
  const both = (line: string): void => {
    kept?.write(line);
    // The level is the first field of each line.
    if (
      !storesMoreThanShown ||
      ORDER.indexOf(line.split('"', 4)[3] as LogLevel) >= ORDER.indexOf(level)
    )
      shown.write(line);
  };
  const logger = pino(
    {
      level: storesMoreThanShown ? STORED_LEVEL : level,
      base: bindings,
      timestamp: () => `,"time":"${new Date(clock.wallMs()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      messageKey: 'message',
    },
    kept ? { write: both } : shown,
  );
  const at =
    (name: 'debug' | 'info' | 'warn' | 'error') =>
    (message: string, fields: Readonly<Record<string, unknown>> = {}): void =>
      logger[name](fields, message);
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/**
 * Drops a line that a full disk rejects, so that logging neither crashes the node nor buffers
 * without bound.
 */
function standardError(): DestinationStream {
  const open = (): DestinationStream =>
    destination({ fd: 2, sync: true }).on('error', () => {
      stream = undefined;
    });
  let stream: DestinationStream | undefined;
  return {
    write: (line) => {
      stream ??= open();
      stream.write(line);
    },
  };
}

const LEADING_FIELDS = ['level', 'time', 'message'];

function plainLines(output: DestinationStream): DestinationStream {
  return {
    write: (line) => {
      const record = JSON.parse(line) as Record<string, unknown>;
      const clockTime = String(record.time).slice(11, 23);
      const fields = Object.entries(record)
        .filter(([key]) => !LEADING_FIELDS.includes(key) && key !== 'node')
        .map(
          ([key, value]) =>
            `${printable(key)}=${printable(typeof value === 'string' ? value : JSON.stringify(value))}`,
        );
      const level = String(record.level).toUpperCase().padEnd(5);
      output.write(
        `${clockTime} ${level} ${printable(String(record.message))}  ${fields.join(' ')}\n`,
      );
    },
  };
}

/** A logger that discards everything, for callers that report errors in another way. */
export const silentLog = (clock: LogOptions['clock']): Log =>
  createLog({ level: 'silent', format: 'json', clock, bindings: {} });

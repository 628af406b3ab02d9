/** An in-memory model of a log stream, without time or network, for tests and the simulator. */
import {
  failure,
  LIMITS,
  type LogRecord,
  type LogStore,
  type LogUsage,
  type Result,
  success,
} from '../../contracts/index.ts';

interface Stored {
  readonly sequence: number;
  readonly bytes: Uint8Array;
}

/** Holds logs in memory, with the semantics of a JetStream stream. */
export class LogStream {
  readonly #logs = new Map<string, Stored[]>();
  #sequence = 0;
  #bytes = 0;
  /** Appends that would exceed this size are rejected. */
  maxBytes: number;
  /** Larger records are rejected. */
  recordBytes: number = LIMITS.logRecordBytes;

  constructor(maxBytes: number = LIMITS.clusterStorageBytes) {
    this.maxBytes = maxBytes;
  }

  append(log: string, bytes: Uint8Array, expected: number): Result<number> {
    const records = this.#logs.get(log) ?? [];
    const current = records.at(-1)?.sequence ?? 0;
    if (current !== expected)
      return failure('JOURNAL_CONFLICT', { stream: log, expected, current });
    if (bytes.byteLength > this.recordBytes || this.#bytes + bytes.byteLength > this.maxBytes) {
      const details = { operation: 'append', key: log, mayHaveHappened: false };
      return failure('STATE_UNAVAILABLE', { ...details, reason: 'maximum bytes exceeded' });
    }
    records.push({ sequence: ++this.#sequence, bytes: new Uint8Array(bytes) });
    this.#logs.set(log, records);
    this.#bytes += bytes.byteLength;
    return success(this.#sequence);
  }

  last(log: string): LogRecord | undefined {
    return this.#logs.get(log)?.at(-1);
  }

  next(log: string, after: number): LogRecord | undefined {
    return this.#logs.get(log)?.find(({ sequence }) => sequence > after);
  }

  /** Deletes the records of a log whose sequence matches. */
  delete(log: string, matches: (sequence: number) => boolean): void {
    const kept: Stored[] = [];
    for (const record of this.#logs.get(log) ?? [])
      if (matches(record.sequence)) this.#bytes -= record.bytes.byteLength;
      else kept.push(record);
    if (kept.length > 0) this.#logs.set(log, kept);
    else this.#logs.delete(log);
  }

  /** Loses the latest appends, as a power failure does. Their sequences are used again. */
  rollBack(appends: number): number {
    const before = this.#sequence;
    this.#sequence = Math.max(0, before - appends);
    for (const log of this.names()) this.delete(log, (sequence) => sequence > this.#sequence);
    return before - this.#sequence;
  }

  /** Returns the names of the logs that have records. */
  names(): readonly string[] {
    return [...this.#logs.keys()];
  }

  usage(): LogUsage {
    return { identity: 'memory', bytes: this.#bytes, maxBytes: this.maxBytes };
  }
}

/** Carries one request to a log stream and returns its reply. */
export type LogTransport = <T>(
  operation: string,
  log: string,
  serve: () => Result<T>,
) => Promise<Result<T>>;

/** Presents an in-memory stream as a log store. By default, requests are served at once. */
export function memoryLogStore(
  stream: LogStream = new LogStream(),
  send: LogTransport = async (_operation, _log, serve) => serve(),
): LogStore {
  return {
    recordBytes: () => stream.recordBytes,
    append: (log, bytes, expected) =>
      send('append', log, () => stream.append(log, bytes, expected)),
    last: (log) => send('read', log, () => success(stream.last(log))),
    next: (log, after) => send('read', log, () => success(stream.next(log, after))),
    trim: (log, before) =>
      send('trim', log, () => success(stream.delete(log, (at) => at < before))),
    remove: (log, sequence) =>
      send('remove', log, () => success(stream.delete(log, (at) => at === sequence))),
    list: (prefix) =>
      send('list', prefix, () => success(stream.names().filter((log) => log.startsWith(prefix)))),
    usage: () => send('usage', '', () => success(stream.usage())),
  };
}

/**
 * Reads a range of a log. A store finds a record only from the one before it, so a long range is read
 * in several parts at once. Otherwise a failover would take one round trip for each record.
 */
import { type LogRecord, type LogStore, type Result, success } from '../../contracts/index.ts';

/** Selects the records after one sequence, up to and including another. */
export interface RecordRange {
  readonly log: string;
  readonly after: number;
  readonly upTo: number;
  /** Called after each read. It may throw to end the reading. */
  readonly onRead?: () => void;
}

interface Part {
  readonly records: readonly LogRecord[];
  /** `log` means that the store has no later record. */
  readonly endedBy: 'range' | 'log' | 'limit';
}

/** A short log is not worth the one extra read that each part costs. */
const READ_ALONE = 8;
const PARTS = 8;

/**
 * Returns the records in order, as far as the store has them without a gap. Fails with
 * STATE_UNAVAILABLE.
 */
export async function readRecords(
  store: LogStore,
  range: RecordRange,
): Promise<Result<readonly LogRecord[]>> {
  const first = await readPart(store, range, READ_ALONE);
  if (!first.ok) return first;
  const { records, endedBy } = first.value;
  if (endedBy !== 'limit') return success(records);
  const from = records.at(-1)?.sequence ?? range.after;
  const boundary = (at: number): number => from + Math.ceil(((range.upTo - from) * at) / PARTS);
  const parts = await Promise.all(
    Array.from({ length: PARTS }, (_, at) =>
      readPart(store, { ...range, after: boundary(at), upTo: boundary(at + 1) }),
    ),
  );
  const all = [records];
  for (const part of parts) {
    if (!part.ok) return part;
    all.push(part.value.records);
    // A stream leader that has just been elected may lack records that it has a moment later.
    if (part.value.endedBy === 'log') break;
  }
  return success(all.flat());
}

async function readPart(
  store: LogStore,
  { log, after, upTo, onRead }: RecordRange,
  limit = Number.POSITIVE_INFINITY,
): Promise<Result<Part>> {
  const records: LogRecord[] = [];
  for (let sequence = after; sequence < upTo;) {
    if (records.length >= limit) return success({ records, endedBy: 'limit' });
    const next = await store.next(log, sequence);
    if (!next.ok) return next;
    onRead?.();
    if (!next.value) return success({ records, endedBy: 'log' });
    ({ sequence } = next.value);
    if (sequence <= upTo) records.push(next.value);
  }
  return success({ records, endedBy: 'range' });
}

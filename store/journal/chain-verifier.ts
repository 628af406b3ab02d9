/**
 * Verifies stored journal rows against the hash chain when a journal is opened, scanned or read. It
 * trusts no row and does no I/O.
 */
import {
  failure,
  isTrimmable,
  type JournalPage,
  type RecordedEvent,
  type Result,
  success,
} from '../../contracts/index.ts';
import { recordedEvent, streamOf, tombstoneStart } from './event-codec.ts';
import { isStreamName } from './event-limits.ts';
import { type ChainHead, GENESIS, linkHash } from './hash-chain.ts';
import type { StreamIndex } from './stream-index.ts';

/**
 * A row as the storage returns it. The fields are `unknown` because a damaged file can contain
 * anything.
 */
export interface StoredRow {
  readonly sequence: unknown;
  readonly event: unknown;
  readonly hash: unknown;
  /** The hash is known to match, because this process has just computed it. */
  readonly isVerified?: true;
  /** Why the storage could not decode the event. */
  readonly damage?: string;
}

/** Describes corruption. `sequence` is the first event that cannot be trusted. */
export interface Damage {
  readonly sequence: number;
  readonly reason: string;
}

export interface ChainVerifier {
  /**
   * Verifies the next row. Returns the damage if the row is invalid, in which case the verifier
   * does not advance.
   */
  readonly accept: (row: StoredRow) => Damage | undefined;
  /** Call this after the last row. Returns damage if the chain ended before a known head. */
  readonly end: () => Damage | undefined;
  readonly head: () => ChainHead;
}

/**
 * Creates a verifier that checks rows one at a time, in sequence order.
 * @param index receives each accepted event and supplies the last sequence of its stream
 * @param knownHeads heads that the chain must reach, each with its recorded hash
 * @param start the head to continue from; the index must cover the events before it
 * @param hasDeleted tells whether events have been deleted since the verifier read its first row
 */
export function chainVerifier(
  index: StreamIndex,
  knownHeads: readonly ChainHead[],
  start = GENESIS,
  hasDeleted: () => boolean = () => false,
): ChainVerifier {
  let head = start;
  const refuse = (reason: string): Damage => ({ sequence: head.count + 1, reason });
  const contradicts = (count: unknown, hash: unknown): boolean =>
    knownHeads.some((known) => known.count === count && known.hash !== hash);

  return {
    accept: (row) => {
      const sequence = head.count + 1;
      const from = tombstoneStart(row.event) ?? Number.POSITIVE_INFINITY;
      // One tombstone row replaces a range of deleted events, and the start position may lie inside
      // that range.
      const follows = from === sequence || (from < sequence && (head === start || hasDeleted()));
      if (follows && Number(row.sequence) >= sequence) {
        if (contradicts(row.sequence, row.hash)) return refuse(HEAD_MISMATCH);
        head = { count: Number(row.sequence), hash: String(row.hash) };
        return undefined;
      }
      if (row.sequence !== sequence) return refuse(`found sequence ${row.sequence} instead`);
      const event = verifyRow(row, head.hash);
      if (typeof event === 'string') return refuse(event);
      // The audit log's own records account for its trimmed start, which its readers check.
      if (isTrimmable(event.stream) && (index.lastOf(event.stream) === 0 || hasDeleted()))
        index.startAfter(event.stream, event.streamSequence - 1);
      if (!isStreamName(event.stream) || event.streamSequence !== index.lastOf(event.stream) + 1)
        return refuse("the event's stream sequence is a duplicate or leaves a gap");
      if (contradicts(sequence, event.hash)) return refuse(HEAD_MISMATCH);
      head = { count: sequence, hash: event.hash };
      index.add(event.stream, sequence);
      return undefined;
    },
    end: () => {
      const countMax = Math.max(head.count, ...knownHeads.map((known) => known.count));
      return countMax === head.count
        ? undefined
        : refuse(`events ${head.count + 1} to ${countMax} are missing`);
    },
    head: () => head,
  };
}

const HEAD_MISMATCH = "the event's hash does not match the head record";

/**
 * Returns the row's event if its hash follows from `previousHash`, or else the reason why it is
 * invalid.
 */
function verifyRow(row: StoredRow, previousHash: string): RecordedEvent | string {
  if (row.damage !== undefined) return row.damage;
  if (typeof row.event !== 'string' || typeof row.hash !== 'string')
    return "the row's columns have the wrong type";
  if (!row.isVerified && linkHash(previousHash, row.event) !== row.hash)
    return "the event's hash does not match its content";
  const event = recordedEvent(row.event, row.hash);
  return event.sequence === row.sequence
    ? event
    : `the event was written as sequence ${event.sequence}`;
}

/** A row together with the hash of the preceding row. */
export interface LinkedRow extends StoredRow {
  readonly previousHash: unknown;
}

/**
 * Reads part of a stream through the index, and verifies the hash, position and stream of each
 * event.
 * @param rowAt fetches one row, or returns `undefined` if the row is missing
 * @param file the file name to report in JOURNAL_CORRUPT
 */
export function readVerified(options: {
  readonly stream: string;
  readonly sequences: readonly number[];
  readonly afterStreamSequence: number;
  readonly rowAt: (sequence: number) => LinkedRow | undefined;
  readonly file: string;
}): Result<readonly RecordedEvent[]> {
  const { stream, sequences, rowAt, file } = options;
  let streamSequence = options.afterStreamSequence;
  const events: RecordedEvent[] = [];
  for (const sequence of sequences) {
    streamSequence += 1;
    const event = readRow(rowAt(sequence), sequence);
    if (typeof event === 'string')
      return failure('JOURNAL_CORRUPT', { file, sequence, reason: event });
    if (event.stream !== stream || event.streamSequence !== streamSequence) {
      const reason = `found event ${event.streamSequence} of ${event.stream} instead`;
      return failure('JOURNAL_CORRUPT', { file, sequence, reason });
    }
    events.push(event);
  }
  return success(events);
}

function readRow(row: LinkedRow | undefined, sequence: number): RecordedEvent | string {
  if (row === undefined) return 'the event is missing';
  const previousHash = sequence === 1 ? GENESIS.hash : row.previousHash;
  if (typeof previousHash !== 'string') return 'the preceding event is missing';
  if (row.sequence !== sequence) return `found sequence ${row.sequence} instead`;
  return verifyRow(row, previousHash);
}

/**
 * Scans the journal in sequence order and returns the verified events of the streams that match
 * `prefix`.
 */
export function followVerified(options: {
  readonly prefixes: readonly string[];
  readonly containing?: readonly string[] | undefined;
  readonly afterSequence: number;
  readonly limit: number;
  readonly rowsAfter: (sequence: number) => Iterable<StoredRow>;
  readonly rowAt: (sequence: number) => LinkedRow | undefined;
  readonly file: string;
}): Result<JournalPage> {
  const { prefixes, containing, afterSequence, limit, rowsAfter, rowAt, file } = options;
  // Most rows may be of no interest, so they are selected without parsing the event.
  const isSelected = (text: unknown): boolean => {
    if (typeof text !== 'string') return true;
    if (tombstoneStart(text) !== undefined) return false;
    const stream = streamOf(text);
    const isInStream = prefixes.some((each) => stream.startsWith(each));
    return isInStream && (containing?.some((each) => text.includes(each)) ?? true);
  };
  const events: RecordedEvent[] = [];
  let sequence = afterSequence;
  let hash: unknown = rowAt(afterSequence)?.hash ?? GENESIS.hash;
  let scanned = 0;
  for (const row of rowsAfter(afterSequence)) {
    if (scanned++ === limit) break;
    if (isSelected(row.event)) {
      const event = readRow({ ...row, previousHash: hash }, sequence + 1);
      if (typeof event === 'string') {
        // Return the valid events first. The next call reports the damage.
        if (sequence > afterSequence) break;
        return failure('JOURNAL_CORRUPT', { file, sequence: sequence + 1, reason: event });
      }
      events.push(event);
    }
    sequence = Number(row.sequence);
    hash = row.hash;
  }
  return success({ events, sequence, hash: String(hash) });
}

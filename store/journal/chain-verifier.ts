/**
 * The reading end of a journal: judges stored rows, trusting none. Used when a journal is opened, walked and read.
 * Pure but for the place it has reached.
 */
import {
  failure,
  type JournalPage,
  type RecordedEvent,
  type Result,
  success,
} from '../../contracts/index.ts';
import { forgottenFrom, recordedEvent, streamOf } from './event-codec.ts';
import { isStreamName } from './event-limits.ts';
import { type ChainHead, GENESIS, linkHash } from './hash-chain.ts';
import type { StreamIndex } from './stream-index.ts';

/** A row as the storage gives it. A damaged file can give anything, so nothing is known of the types. */
export interface StoredRow {
  readonly sequence: unknown;
  readonly event: unknown;
  readonly hash: unknown;
}

/** Where trust ends: `sequence` is the first event that cannot be relied on. */
export interface Damage {
  readonly sequence: number;
  readonly reason: string;
}

export interface ChainVerifier {
  /** Takes the next row, or says why it cannot follow; after a refusal the verifier stays where it was. */
  readonly accept: (row: StoredRow) => Damage | undefined;
  /** After the last row: damage when a known head was not reached. */
  readonly end: () => Damage | undefined;
  readonly head: () => ChainHead;
}

/**
 * @param index receives each accepted event, and says where its stream stood
 * @param knownHeads places that the chain is known to have passed: it must reach each, with that hash
 * @param start where it goes on from; the index knows what came before
 */
export function chainVerifier(
  index: StreamIndex,
  knownHeads: readonly ChainHead[],
  start = GENESIS,
): ChainVerifier {
  let head = start;
  const refuse = (reason: string): Damage => ({ sequence: head.count + 1, reason });
  const contradicts = (count: unknown, hash: unknown): boolean =>
    knownHeads.some((known) => known.count === count && known.hash !== hash);

  return {
    accept: (row) => {
      const sequence = head.count + 1;
      const from = forgottenFrom(row.event) ?? Number.POSITIVE_INFINITY;
      // Forgotten events stand in one row, and where this goes on may be among them.
      const follows = from === sequence || (head === start && from < sequence);
      if (follows && Number(row.sequence) >= sequence) {
        if (contradicts(row.sequence, row.hash)) return refuse(NOT_THE_HEAD);
        head = { count: Number(row.sequence), hash: String(row.hash) };
        return undefined;
      }
      if (row.sequence !== sequence) return refuse(`found sequence ${row.sequence} in its place`);
      const event = verifyRow(row, head.hash);
      if (typeof event === 'string') return refuse(event);
      if (!isStreamName(event.stream) || event.streamSequence !== index.lastOf(event.stream) + 1)
        return refuse('its place in its stream is taken or missing');
      if (contradicts(sequence, event.hash)) return refuse(NOT_THE_HEAD);
      head = { count: sequence, hash: event.hash };
      index.add(event.stream, sequence);
      return undefined;
    },
    end: () => {
      const countMax = Math.max(head.count, ...knownHeads.map((known) => known.count));
      return countMax === head.count
        ? undefined
        : refuse(`the events ${head.count + 1} to ${countMax} are missing`);
    },
    head: () => head,
  };
}

const NOT_THE_HEAD = 'it is not the event that the head record speaks of';

/** The event of a row whose hash follows from `previousHash`, or a sentence saying what is wrong with it. */
function verifyRow(row: StoredRow, previousHash: string): RecordedEvent | string {
  if (typeof row.event !== 'string' || typeof row.hash !== 'string')
    return 'its columns have the wrong type';
  if (linkHash(previousHash, row.event) !== row.hash) return 'its hash does not fit its content';
  const event = recordedEvent(row.event, row.hash);
  return event.sequence === row.sequence ? event : `it was written as sequence ${event.sequence}`;
}

/** A row together with the hash of the row before it, as a reader fetches them. */
export interface LinkedRow extends StoredRow {
  readonly previousHash: unknown;
}

/**
 * Reads part of a stream through the index and verifies each event on the way: its hash, its place and its stream.
 * @param rowAt fetches one row; `undefined` when it is gone
 * @param file named in JOURNAL_CORRUPT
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
      const reason = `found event ${event.streamSequence} of ${event.stream} in its place`;
      return failure('JOURNAL_CORRUPT', { file, sequence, reason });
    }
    events.push(event);
  }
  return success(events);
}

function readRow(row: LinkedRow | undefined, sequence: number): RecordedEvent | string {
  if (row === undefined) return 'it is missing';
  const previousHash = sequence === 1 ? GENESIS.hash : row.previousHash;
  if (typeof previousHash !== 'string') return 'the event before it is missing';
  if (row.sequence !== sequence) return `found sequence ${row.sequence} in its place`;
  return verifyRow(row, previousHash);
}

/** A reader that follows the whole journal: each event that it gives is verified. */
export function followVerified(options: {
  readonly prefix: string;
  readonly afterSequence: number;
  readonly limit: number;
  readonly rowsAfter: (sequence: number) => Iterable<StoredRow>;
  readonly rowAt: (sequence: number) => LinkedRow | undefined;
  readonly file: string;
}): Result<JournalPage> {
  const { prefix, afterSequence, limit, rowsAfter, rowAt, file } = options;
  const events: RecordedEvent[] = [];
  let sequence = afterSequence;
  let hash: unknown = rowAt(afterSequence)?.hash ?? GENESIS.hash;
  let looked = 0;
  for (const row of rowsAfter(afterSequence)) {
    if (looked++ === limit) break;
    const isForgotten = forgottenFrom(row.event) !== undefined;
    // Most may be of other streams: their names are seen without reading them.
    const isMeant = typeof row.event !== 'string' || streamOf(row.event).startsWith(prefix);
    if (!isForgotten && isMeant) {
      const event = readRow({ ...row, previousHash: hash }, sequence + 1);
      if (typeof event === 'string') {
        // What comes before it is told first.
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

/**
 * Reads the files of a nats-server without the messages that it has deleted, as its own compaction
 * would leave them. The server compacts only a block that is full and mostly deleted. A block that
 * has an unknown layout, or disagrees with the stream's index, is left as it is.
 */
import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type IndexedBlock, readStreamIndex } from './stream-index.ts';

/** A record starts with its length and its sequence, whose highest bits are flags. */
const RECORD = { lengthMask: 0x7fff_ffff, sequenceAt: 4, timeAt: 12, bytesMin: 30 };
const SEQUENCE_BITS = 62;
const FLAGS = { message: 0, tombstone: 1 };
const TOMBSTONES_MAX = 4_000_000;

interface BlockRecord {
  readonly bytes: Buffer;
  readonly flags: number;
  readonly sequence: number;
  readonly atMs: number;
}

interface Deletions {
  readonly index: ReadonlyMap<string, IndexedBlock>;
  readonly tombstones: ReadonlySet<number>;
}

/** Returns whether a file of a nats-server holds messages. */
export const isMessageBlock = (file: string): boolean => file.endsWith('.blk');

const readOrEmpty = (file: string): Promise<Buffer> => readFile(file).catch(() => Buffer.of());

/**
 * Learns what has been deleted from these files by now, and returns a function that reads one without
 * that. The function throws file system errors.
 */
export async function liveMessageReader(
  files: Iterable<string>,
  nowMs: number,
): Promise<(file: string) => Promise<Buffer>> {
  const streams = new Map<string, Deletions>();
  for (const [folder, blocks] of Map.groupBy([...files].filter(isMessageBlock), dirname))
    streams.set(folder, await readDeletions(folder, blocks));
  return async (file) => {
    const bytes = await readFile(file);
    const deletions = isMessageBlock(file) && streams.get(dirname(file));
    if (!deletions) return bytes;
    const records = recordsIn(bytes);
    const messages = records.filter(({ flags }) => flags === FLAGS.message);
    const deleted = new Set(deletedAmong(messages, basename(file), deletions));
    // The server recovers a block's last sequence from its last message. A new message may be of a recreated stream.
    const kept = records.filter(
      (each) => !deleted.has(each) || each === messages.at(-1) || each.atMs >= nowMs,
    );
    return kept.length === records.length ? bytes : Buffer.concat(kept.map((each) => each.bytes));
  };
}

/** A purge can remove the index until it is next saved, but leaves a tombstone for each message. */
async function readDeletions(folder: string, blocks: readonly string[]): Promise<Deletions> {
  const index = await readOrEmpty(join(folder, 'index.db'));
  const tombstones = new Set<number>();
  for (const block of index.length === 0 ? blocks : [])
    for (const { flags, sequence } of recordsIn(await readOrEmpty(block)))
      if (flags === FLAGS.tombstone && tombstones.size < TOMBSTONES_MAX) tombstones.add(sequence);
  return { index: readStreamIndex(index), tombstones };
}

function deletedAmong(
  messages: readonly BlockRecord[],
  name: string,
  { index, tombstones }: Deletions,
): readonly BlockRecord[] {
  const block = index.get(name);
  if (!block) return messages.filter(({ sequence }) => tombstones.has(sequence));
  const { deleted = [], live = [] } = Object.groupBy(
    messages.filter(({ sequence }) => sequence <= block.lastSequence),
    ({ sequence }) => (block.isDeleted(sequence) ? 'deleted' : 'live'),
  );
  return live.reduce((sum, { bytes }) => sum + bytes.length, 0) === block.bytes ? deleted : [];
}

/** Returns none unless the block consists of whole records. */
function recordsIn(block: Buffer): readonly BlockRecord[] {
  const records: BlockRecord[] = [];
  for (let at = 0; at < block.length;) {
    if (at + RECORD.bytesMin > block.length) return [];
    const length = block.readUInt32LE(at) & RECORD.lengthMask;
    if (length < RECORD.bytesMin || at + length > block.length) return [];
    const bytes = block.subarray(at, at + length);
    const flagged = bytes.readBigUInt64LE(RECORD.sequenceAt);
    records.push({
      bytes,
      flags: Number(flagged >> BigInt(SEQUENCE_BITS)),
      sequence: Number(BigInt.asUintN(SEQUENCE_BITS, flagged)),
      atMs: Number(bytes.readBigUInt64LE(RECORD.timeAt)) / 1e6,
    });
    at += length;
  }
  return records;
}

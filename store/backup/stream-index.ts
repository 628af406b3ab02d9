/**
 * Reads `index.db`, in which nats-server 2.10 and later note every few minutes which messages of a
 * stream's block files exist. The layout is that of `writeFullState` in its `server/filestore.go`.
 */

/** What the index says of one block file. */
export interface IndexedBlock {
  /** The size of the messages that existed. */
  readonly bytes: number;
  /** The index knows nothing of later messages. */
  readonly lastSequence: number;
  readonly isDeleted: (sequence: number) => boolean;
}

const MAGIC = 11;
const VERSION_MAX = 4;
/** The magic number and the version of a set of sequences. */
const SET_MAGIC = 0x1602;
const BITMAP_BITS = 2_048;
const CHECKSUMS_BYTES = 16;

class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  take(length: number): Buffer {
    if (length > this.left) throw new RangeError('the index is truncated');
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  varint(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.#bytes.readUInt8(this.#at++);
      value += (byte % 128) * scale;
      if (byte < 128) return value;
    }
  }

  skipVarints(count: number): void {
    for (let at = 0; at < count; at++) this.varint();
  }
}

/** Returns the blocks by their file names, or none if the index is damaged or has an unknown layout. */
export function readStreamIndex(bytes: Buffer): ReadonlyMap<string, IndexedBlock> {
  try {
    return readBlocks(new Cursor(bytes));
  } catch (thrown) {
    if (thrown instanceof RangeError) return new Map();
    throw thrown;
  }
}

function readBlocks(cursor: Cursor): ReadonlyMap<string, IndexedBlock> {
  const [magic, version = 0] = cursor.take(2);
  if (magic !== MAGIC || version > VERSION_MAX) throw new RangeError('the index is unknown');
  // The stream's totals come first, and then each subject with its count and its first and last block.
  cursor.skipVarints(6);
  for (let subjects = cursor.varint(); subjects > 0; subjects--) {
    cursor.take(cursor.varint());
    cursor.skipVarints(cursor.varint() > 1 || version >= 4 ? 2 : 1);
  }
  const blocks = new Map<string, IndexedBlock>();
  for (let count = cursor.varint(); count > 0; count--)
    blocks.set(`${cursor.varint()}.blk`, readBlock(cursor, version));
  cursor.skipVarints(1);
  if (cursor.left !== CHECKSUMS_BYTES) throw new RangeError('the index has unknown fields');
  return blocks;
}

function readBlock(cursor: Cursor, version: number): IndexedBlock {
  const bytes = cursor.varint();
  // Each of the two sequences is followed by its time.
  const firstSequence = cursor.varint();
  cursor.skipVarints(1);
  const lastSequence = cursor.varint();
  cursor.skipVarints(1);
  const hasGaps = cursor.varint() > 0;
  // Versions 2 and 3 have each added a counter.
  cursor.skipVarints(Math.min(version, 3) - 1);
  const isGap = hasGaps ? readSet(cursor) : () => false;
  return {
    bytes,
    lastSequence,
    isDeleted: (sequence) => sequence < firstSequence || isGap(sequence),
  };
}

/** A set is a tree of bitmaps. Each is stored between its first sequence and its height. */
function readSet(cursor: Cursor): (sequence: number) => boolean {
  const header = cursor.take(10);
  if (header.readUInt16BE() !== SET_MAGIC) throw new RangeError('the set is unknown');
  const bitmaps = new Map<number, Buffer>();
  for (let count = header.readUInt32LE(2); count > 0; count--) {
    bitmaps.set(Number(cursor.take(8).readBigUInt64LE()), cursor.take(BITMAP_BITS / 8));
    cursor.take(2);
  }
  return (sequence) => {
    const bit = sequence % BITMAP_BITS;
    const byte = bitmaps.get(sequence - bit)?.[bit >> 3] ?? 0;
    return (byte & (1 << (bit % 8))) !== 0;
  };
}

/**
 * A pack stores consecutive events of one stream as one compressed row. It has the sequence and the hash of its last
 * event, and the hashes of the others follow from the chain. Readers therefore see the same events as without packs.
 */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { LinkedRow } from './chain-verifier.ts';
import { linkHash } from './hash-chain.ts';
import { PACK_DICTIONARY } from './pack-dictionary.ts';

/** The text of the row of a pack. No event and no tombstone is empty. */
export const PACK_TEXT = '';

/** Reading one event decodes its whole pack, so a pack takes no further event beyond this many characters. */
export const PACK_LENGTH = 32 * 1024;

/** JSON escapes every line break. */
const SEPARATOR = '\n';
/**
 * Each pack sets up a new compressor, whose default tables and output buffer cost more than compressing an ordinary
 * append does. The smaller ones make a pack 1 % larger.
 */
const COMPRESSION = {
  dictionary: PACK_DICTIONARY,
  chunkSize: 2_048,
  params: { [constants.ZSTD_c_hashLog]: 11, [constants.ZSTD_c_chainLog]: 11 },
};
/** A damaged frame may claim any size. */
const UNPACKED_BYTES_MAX = 64 * 1024 * 1024;

/** It replaces an event's format, sequences and stream if they follow from the event before. JSON escapes it too. */
const NEXT_POSITION = '\t';
const POSITION = /^,"format":(\d+),"sequence":(\d+),"stream":"([^"]*)","streamSequence":(\d+)/;

/** Returns a function that gives the text of the position of each event, if the pack has no gap. */
function positionsFrom(first: string): ((at: number) => string) | undefined {
  const found = POSITION.exec(first.slice(first.lastIndexOf(',"format":')));
  if (!found) return undefined;
  const [, format, sequence, stream, streamSequence] = found;
  return (at) =>
    `,"format":${format},"sequence":${Number(sequence) + at},"stream":"${stream}","streamSequence":${Number(streamSequence) + at}`;
}

function replaceLast(text: string, part: string, by: string): string {
  const from = text.lastIndexOf(part);
  return from < 0 ? text : text.slice(0, from) + by + text.slice(from + part.length);
}

export function pack(texts: readonly string[]): Uint8Array {
  const positionOf = texts.length > 1 ? positionsFrom(texts[0] ?? '') : undefined;
  const short = texts.map((text, at) =>
    positionOf && at > 0 ? replaceLast(text, positionOf(at), NEXT_POSITION) : text,
  );
  return zstdCompressSync(short.join(SEPARATOR), COMPRESSION);
}

/** Returns the texts of a pack's events, or undefined if it cannot be decoded. */
export function unpack(bytes: unknown): readonly string[] | undefined {
  if (!(bytes instanceof Uint8Array)) return undefined;
  try {
    const options = { dictionary: PACK_DICTIONARY, maxOutputLength: UNPACKED_BYTES_MAX };
    const short = zstdDecompressSync(bytes, options).toString().split(SEPARATOR);
    const positionOf = positionsFrom(short[0] ?? '');
    return short.map((text, at) => replaceLast(text, NEXT_POSITION, positionOf?.(at) ?? ''));
  } catch {
    return undefined;
  }
}

/** Returns a row for each event of a pack, or undefined unless the events lead from `previousHash` to `lastHash`. */
export function rowsOfPack(
  texts: readonly string[],
  first: number,
  previousHash: string,
  lastHash: unknown,
): readonly LinkedRow[] | undefined {
  let hash = previousHash;
  const rows = texts.map((event, at): LinkedRow => {
    const before = hash;
    hash = linkHash(before, event);
    return { sequence: first + at, event, hash, previousHash: before, isVerified: true };
  });
  return hash === lastHash ? rows : undefined;
}

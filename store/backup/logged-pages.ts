/**
 * Applies a write-ahead log in memory, for a node that has crashed or cannot freeze its databases.
 * https://sqlite.org/fileformat.html#the_write_ahead_log
 */
import { open } from 'node:fs/promises';
import { MIB } from '../../contracts/index.ts';

/** The committed content of a write-ahead log. */
export interface LoggedPages {
  /** The latest version of each page, by its position in the database. */
  readonly pages: ReadonlyMap<number, Buffer>;
  /** The size of the database, if the log has a commit. */
  readonly size?: number | undefined;
}

/** This magic number stands for little-endian checksums. */
const MAGIC = 0x377f0682;
const HEADER = { bytes: 32, pageSize: 8, salts: 16, checksum: 24 };
const FRAME = { bytes: 24, databasePages: 4, salts: 8, checksum: 16 };
const LOG_BYTES_MAX = 256 * MIB;

/**
 * Returns undefined if the log is too large, has an unknown header, or was restarted meanwhile.
 * @throws file system errors
 */
export async function readLoggedPages(database: string): Promise<LoggedPages | undefined> {
  await using file = await open(`${database}-wal`);
  if ((await file.stat()).size > LOG_BYTES_MAX) return undefined;
  const log = await file.readFile();
  if (log.length <= HEADER.bytes) return { pages: new Map() };
  const { buffer: header } = await file.read(Buffer.alloc(HEADER.bytes), { position: 0 });
  const isUsable = header.equals(log.subarray(0, HEADER.bytes)) && header.readUInt32BE() === MAGIC;
  return isUsable ? committedIn(log) : undefined;
}

function committedIn(log: Buffer): LoggedPages | undefined {
  const checksum = Buffer.alloc(8);
  addTo(checksum, log.subarray(0, HEADER.checksum));
  if (!checksum.equals(log.subarray(HEADER.checksum, HEADER.bytes))) return undefined;
  const salts = log.subarray(HEADER.salts, HEADER.checksum);
  const pageBytes = log.readUInt32BE(HEADER.pageSize);
  const frameBytes = FRAME.bytes + pageBytes;
  const pages = new Map<number, Buffer>();
  const uncommitted: (readonly [number, Buffer])[] = [];
  let size: number | undefined;
  for (let at = HEADER.bytes; at + frameBytes <= log.length; at += frameBytes) {
    const frame = log.subarray(at, at + frameBytes);
    if (!salts.equals(frame.subarray(FRAME.salts, FRAME.checksum))) break;
    addTo(checksum, frame.subarray(0, FRAME.salts));
    addTo(checksum, frame.subarray(FRAME.bytes));
    if (!checksum.equals(frame.subarray(FRAME.checksum, FRAME.bytes))) break;
    uncommitted.push([(frame.readUInt32BE() - 1) * pageBytes, frame.subarray(FRAME.bytes)]);
    // Only the last frame of a transaction has the size of the database.
    const databasePages = frame.readUInt32BE(FRAME.databasePages);
    if (databasePages === 0) continue;
    size = databasePages * pageBytes;
    for (const [position, page] of uncommitted.splice(0)) pages.set(position, page);
  }
  return { pages, size };
}

function addTo(checksum: Buffer, bytes: Buffer): void {
  let [first, second] = [checksum.readUInt32BE(0), checksum.readUInt32BE(4)];
  for (let at = 0; at < bytes.length; at += 8) {
    first = (first + bytes.readUInt32LE(at) + second) >>> 0;
    second = (second + bytes.readUInt32LE(at + 4) + first) >>> 0;
  }
  checksum.writeUInt32BE(first, 0);
  checksum.writeUInt32BE(second, 4);
}

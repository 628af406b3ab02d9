/**
 * Reads a SQLite file with zeros in place of its free pages and of the free space within pages, where
 * deleted rows remain. Whatever looks damaged is left as it is. https://sqlite.org/fileformat.html
 */
import type { FileHandle } from 'node:fs/promises';
import type { LoggedPages } from './logged-pages.ts';

const MAGIC = 'SQLite format 3\0';
const HEADER = {
  bytes: 100,
  pageSize: 16,
  reserved: 20,
  firstTrunk: 32,
  freePages: 36,
  largestRoot: 52,
};
const PAGE = { firstFreeBlock: 1, cells: 3, content: 5 };
/** The size of a b-tree page's header by its first byte: interior pages, and then leaves. */
const PAGE_HEADER_BYTES: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
const LOCK_BYTE = 2 ** 30;
const CHUNK_BYTES = 8 * 1024 * 1024;
const PAGE_BYTES_MIN = 512;

interface Source {
  readonly file: FileHandle;
  readonly logged: LoggedPages | undefined;
}

/** `position` is the start of a page. */
async function readAt({ file, logged }: Source, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  for (let done = 0; done < length;) {
    const { bytesRead } = await file.read(bytes, done, length - done, position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  for (let at = 0; logged && at < length; at += PAGE_BYTES_MIN)
    logged.pages.get(position + at)?.copy(bytes, at);
  return bytes;
}

/**
 * Yields the content of a database file that does not change meanwhile, with the pages of its log applied.
 * @throws file system errors
 */
export async function* livePagesOf(file: FileHandle, logged?: LoggedPages): AsyncGenerator<Buffer> {
  const source = { file, logged };
  const size = logged?.size ?? (await file.stat()).size;
  const header = await readAt(source, 0, HEADER.bytes);
  const pageBytes = header.readUInt16BE(HEADER.pageSize);
  const isKnown =
    header.toString('latin1', 0, MAGIC.length) === MAGIC &&
    header[HEADER.reserved] === 0 &&
    pageBytes >= PAGE_BYTES_MIN &&
    CHUNK_BYTES % pageBytes === 0;
  const pages = Math.floor(size / pageBytes);
  const free = isKnown ? await freeBytesOf(source, header, pageBytes, pages) : undefined;
  const hasPointerMap = header.readUInt32BE(HEADER.largestRoot) > 0;
  for (let position = 0; position < size; position += CHUNK_BYTES) {
    const chunk = await readAt(source, position, Math.min(CHUNK_BYTES, size - position));
    for (let at = 0; free && at + pageBytes <= chunk.length; at += pageBytes) {
      const page = chunk.subarray(at, at + pageBytes);
      const number = (position + at) / pageBytes + 1;
      if (free[number]) page.fill(0, pageBytes - free[number]);
      else if (!hasPointerMap || !isPointerMap(number, pageBytes)) eraseGaps(page, pages);
    }
    yield chunk;
  }
}

/** Returns how many bytes at the end of each page of the freelist are unused, or undefined if it is damaged. */
async function freeBytesOf(
  source: Source,
  header: Buffer,
  pageBytes: number,
  pages: number,
): Promise<Uint16Array | undefined> {
  const free = new Uint16Array(pages + 1);
  let left = header.readUInt32BE(HEADER.freePages);
  const mark = (number: number, bytes: number): boolean => {
    if (number < 2 || free[number] !== 0 || bytes <= 0) return false;
    free[number] = bytes;
    left--;
    return true;
  };
  for (let trunk = header.readUInt32BE(HEADER.firstTrunk); trunk !== 0;) {
    // A trunk page has the next trunk, a count, and that many page numbers.
    const page = await readAt(source, (trunk - 1) * pageBytes, pageBytes);
    const end = 8 + 4 * page.readUInt32BE(4);
    if (!mark(trunk, pageBytes - end)) return undefined;
    for (let at = 8; at < end; at += 4)
      if (!mark(page.readUInt32BE(at), pageBytes)) return undefined;
    trunk = page.readUInt32BE(0);
  }
  return left === 0 ? free : undefined;
}

function isPointerMap(number: number, pageBytes: number): boolean {
  const first = number - ((number - 2) % (Math.floor(pageBytes / 5) + 1));
  return number === (first === LOCK_BYTE / pageBytes + 1 ? first + 1 : first);
}

function eraseGaps(page: Buffer, pages: number): void {
  const headerBytes = PAGE_HEADER_BYTES[page.readUInt8(0)];
  // An overflow page starts with a page number, which in a huge file can look like a page type.
  if (headerBytes === undefined || page.readUInt32BE(0) <= pages) return;
  const pointersEnd = headerBytes + 2 * page.readUInt16BE(PAGE.cells);
  let end = page.readUInt16BE(PAGE.content);
  if (pointersEnd > end || end > page.length) return;
  const gaps: (readonly [number, number])[] = [[pointersEnd, end]];
  // A free block starts with the offset of the next and its own size.
  for (
    let block = page.readUInt16BE(PAGE.firstFreeBlock);
    block !== 0;
    block = page.readUInt16BE(block)
  ) {
    if (block < end || block + 4 > page.length) return;
    end = block + page.readUInt16BE(block + 2);
    if (end < block + 4 || end > page.length) return;
    gaps.push([block + 4, end]);
  }
  for (let at = headerBytes; at < pointersEnd; at += 2) {
    const cell = page.readUInt16BE(at);
    if (gaps.some(([from, to]) => cell >= from && cell < to)) return;
  }
  for (const [from, to] of gaps) page.fill(0, from, to);
}

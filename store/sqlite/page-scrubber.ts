/**
 * Overwrites the unallocated space in the leaf pages of a database file. `secure_delete` erases a row
 * where it is, but misses the copy that stays behind when SQLite moves a row between pages. That
 * leaves about one deleted row in a thousand readable. VACUUM would remove them, but blocks the
 * database for as long as it takes to copy.
 *
 * SQLite never reads this space, so neither a crash nor a cached page can make the file inconsistent.
 * https://sqlite.org/fileformat.html#b_tree_pages
 */
import fs from 'node:fs';

const [INDEX_LEAF, TABLE_LEAF] = [10, 13];
const [CELL_COUNT_AT, CONTENT_START_AT, HEADER_BYTES] = [3, 5, 8];
/** Overflow and freelist pages start with a page number, which from here on could look like a leaf's type. */
const PAGES_MAX = INDEX_LEAF * 2 ** 24;
const PAGES_AT_ONCE = 256;

/** Closing any descriptor of a file releases the process's locks on it, so close this after the database. */
export class PageScrubber {
  readonly #descriptor: number;
  readonly #pageBytes: number;
  readonly #zeros: Buffer;
  #position = 0;
  /** How often the last page has been reached. */
  laps = 0;

  /** @throws file system errors, as `step` does */
  constructor(file: string, pageBytes: number) {
    this.#descriptor = fs.openSync(file, 'r+');
    this.#pageBytes = pageBytes;
    this.#zeros = Buffer.alloc(pageBytes);
  }

  get isAtStart(): boolean {
    return this.#position === 0;
  }

  /** Goes back to the first page, and returns `laps`. */
  restart(): number {
    this.#position = 0;
    return this.laps;
  }

  /** Scrubs the next pages, and starts over after the last. Only this thread may write the database. */
  step(): void {
    const { size } = fs.fstatSync(this.#descriptor);
    if (size / this.#pageBytes >= PAGES_MAX) return void this.laps++;
    const pages = Buffer.allocUnsafe(PAGES_AT_ONCE * this.#pageBytes);
    const length = fs.readSync(this.#descriptor, pages, { position: this.#position });
    for (let at = 0; at + this.#pageBytes <= length; at += this.#pageBytes)
      this.#scrub(pages.subarray(at, at + this.#pageBytes), this.#position + at);
    this.#position = length < pages.length ? 0 : this.#position + length;
    if (this.isAtStart) this.laps++;
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }

  #scrub(page: Buffer, position: number): void {
    if (page[0] !== INDEX_LEAF && page[0] !== TABLE_LEAF) return;
    const start = HEADER_BYTES + 2 * page.readUInt16BE(CELL_COUNT_AT);
    const end = page.readUInt16BE(CONTENT_START_AT);
    if (start >= end || end > page.length) return;
    if (page.compare(this.#zeros, start, end, start, end) === 0) return;
    // A damaged header must not cost rows that could still be recovered.
    for (let at = HEADER_BYTES; at < start; at += 2) if (page.readUInt16BE(at) < end) return;
    fs.writeSync(this.#descriptor, this.#zeros, 0, end - start, position + start);
  }
}

/**
 * A transparency log of what a node has signed: a Merkle tree (RFC 6962) in files that any web server can hold (https://c2sp.org/tlog-tiles). Who has
 * seen one state of it can tell whether a later one has taken something back.
 */

import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { merkleNode, sha256, writeFileDurably } from '../../store/index.ts';
import { type NoteKey, signCheckpoint } from './checkpoints.ts';

export interface TransparencyLogOptions {
  readonly folder: string;
  /** Its name is that of the log: `skein.dev/n-…`. */
  readonly key: NoteKey;
}

interface Tile {
  readonly level: string;
  readonly tile: number;
  readonly width: number;
  readonly bytes: Buffer;
}

const HASH_BYTES = 32;
/** Hashes of a tile; each level has the roots of the tiles below it. */
const WIDTH = 256;
const LEAF = '\0';
/** The largest power of two below a number. */
const splitOf = (count: number): number => 2 ** Math.floor(Math.log2(count - 1));

/** The log of one node. Entries are hashes of what was signed, which tell nobody what it was. */
export class TransparencyLog {
  readonly #options: TransparencyLogOptions;
  #size = 0;
  /** That are not written yet. */
  readonly #fresh = new Map<string, Tile>();

  private constructor(options: TransparencyLogOptions) {
    this.#options = options;
  }

  /** Begins where the last checkpoint stands. Failures: FILE_UNREADABLE, FILE_UNWRITABLE. */
  static open(options: TransparencyLogOptions): Result<TransparencyLog> {
    const log = new TransparencyLog(options);
    const file = join(options.folder, 'checkpoint');
    try {
      makeFolder(options.folder);
      const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : undefined;
      log.#size = Number(text?.split('\n')[1] ?? 0);
      const isWhole = text === undefined || text === log.checkpoint();
      return isWhole
        ? success(log)
        : failure('FILE_UNREADABLE', {
            file,
            reason:
              'it does not fit the tiles beside it; take the folder away, and a new log begins',
          });
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
    }
  }

  get size(): number {
    return this.#size;
  }

  /** @returns the index of the first. Failure: FILE_UNWRITABLE. */
  add(...entries: readonly Uint8Array[]): Result<number> {
    const { folder } = this.#options;
    const before = this.#size;
    try {
      for (const entry of entries) this.#enter(entry);
      for (const { level, tile, width, bytes } of this.#fresh.values()) {
        const file = this.#file(level, tile, width);
        makeFolder(dirname(file));
        writeFileDurably(file, bytes);
      }
      // From here on they are there, and of a tile that is whole nobody needs the parts.
      if (this.#size > before) writeFileDurably(join(folder, 'checkpoint'), this.checkpoint());
      for (const { level, tile, width } of this.#fresh.values())
        if (width === WIDTH)
          fs.rmSync(`${this.#file(level, tile, width)}.p`, { recursive: true, force: true });
      return success(before);
    } catch (thrown) {
      this.#size = before;
      return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
    } finally {
      this.#fresh.clear();
    }
  }

  /** That it is in the log, where it is entered unless it is there: https://c2sp.org/tlog-proof. Failures: FILE_UNREADABLE, FILE_UNWRITABLE. */
  prove(entry: Uint8Array): Result<string> {
    try {
      const known = this.find(entry);
      const index = known === undefined ? this.add(entry) : success(known);
      return index.ok ? success(this.proofOf(index.value)) : index;
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file: this.#options.folder, reason: reasonOf(thrown) });
    }
  }

  #enter(entry: Uint8Array): void {
    const index = this.#size++;
    const length = Buffer.from([entry.length >> 8, entry.length & 255]);
    this.#extend('entries', index, Buffer.concat([length, entry]));
    for (let [level, at, hash] = [0, index, sha256(LEAF, entry)]; ; level++) {
      const hashes = this.#extend(String(level), at, hash);
      if ((at + 1) % WIDTH !== 0) return;
      [at, hash] = [Math.floor(at / WIDTH), rootOf(hashesIn(hashes))];
    }
  }

  /** Where it is, if it is there. The last are looked at first. */
  find(entry: Uint8Array): number | undefined {
    const leaf = sha256(LEAF, entry);
    for (let tile = Math.ceil(this.#size / WIDTH) - 1; tile >= 0; tile--) {
      const hashes = this.#tile(0, tile);
      let at = hashes.indexOf(leaf);
      while (at % HASH_BYTES > 0) at = hashes.indexOf(leaf, at + 1);
      if (at >= 0) return tile * WIDTH + at / HASH_BYTES;
    }
    return undefined;
  }

  /** The signed state of the log: https://c2sp.org/tlog-checkpoint */
  checkpoint(): string {
    const { key } = this.#options;
    const root = this.#size === 0 ? sha256() : this.#range(0, this.#size);
    return signCheckpoint(`${key.name}\n${this.#size}\n${root.toString('base64')}\n`, key);
  }

  /** Of an entry, in the log as it stands. */
  proofOf(index: number): string {
    const path = this.#path(index, 0, this.#size).map((hash) => `${hash.toString('base64')}\n`);
    return `c2sp.org/tlog-proof@v1\nindex ${index}\n${path.join('')}\n${this.checkpoint()}`;
  }

  /** What it takes to see that the log has grown out of its first `size` entries. */
  grownFrom(size: number): readonly Buffer[] {
    return size === 0 || size === this.#size ? [] : this.#between(size, 0, this.#size, true);
  }

  /** RFC 6962, 2.1.2. */
  #between(size: number, start: number, end: number, isWhole: boolean): readonly Buffer[] {
    if (size === end - start) return isWhole ? [] : [this.#range(start, end)];
    const middle = start + splitOf(end - start);
    return start + size <= middle
      ? [...this.#between(size, start, middle, isWhole), this.#range(middle, end)]
      : [...this.#between(start + size - middle, middle, end, false), this.#range(start, middle)];
  }

  /** Adds to the last tile of a level, or begins the next. @returns the tile */
  #extend(level: string, at: number, part: Uint8Array): Buffer {
    const [tile, place] = [Math.floor(at / WIDTH), at % WIDTH];
    const before = place === 0 ? Buffer.alloc(0) : this.#read(level, tile, place);
    const bytes = Buffer.concat([before, part]);
    this.#fresh.set(`${level}/${tile}`, { level, tile, width: place + 1, bytes });
    return bytes;
  }

  #read(level: string, tile: number, width: number): Buffer {
    const fresh = this.#fresh.get(`${level}/${tile}`);
    if (fresh) return fresh.bytes;
    const file = this.#file(level, tile, width);
    if (fs.existsSync(file)) return fs.readFileSync(file);
    // Its parts are gone as soon as it is whole: who was killed then, or copied meanwhile, has an older checkpoint.
    const whole = fs.readFileSync(this.#file(level, tile, WIDTH));
    let end = 0;
    for (let at = 0; at < width; at++)
      end += level === 'entries' ? 2 + whole.readUInt16BE(end) : HASH_BYTES;
    return whole.subarray(0, end);
  }

  #file(level: string, tile: number, width: number): string {
    const digits = String(tile).padStart(3 * Math.ceil(String(tile).length / 3), '0');
    const parts = digits.match(/.../g) ?? [];
    const name = `${parts.at(-1)}${width < WIDTH ? `.p/${width}` : ''}`;
    const above = parts.slice(0, -1).map((part) => `x${part}`);
    return join(this.#options.folder, 'tile', level, ...above, name);
  }

  /** The hashes of a tile, as far as the log goes. */
  #tile(level: number, tile: number): Buffer {
    const there = Math.floor(this.#size / WIDTH ** level) - tile * WIDTH;
    return this.#read(String(level), tile, Math.min(there, WIDTH));
  }

  /** The root of the entries from `start` to `end`. */
  #range(start: number, end: number): Buffer {
    const count = end - start;
    const split = splitOf(count);
    if (count !== 1 && split * 2 !== count)
      return merkleNode(this.#range(start, start + split), this.#range(start + split, end));
    const level = Math.floor(Math.log2(count) / 8);
    const first = start / WIDTH ** level;
    const place = first % WIDTH;
    const tile = hashesIn(this.#tile(level, Math.floor(first / WIDTH)));
    return rootOf(tile.slice(place, place + count / WIDTH ** level));
  }

  /** What stands beside an entry on its way to the root, from below. */
  #path(index: number, start: number, end: number): readonly Buffer[] {
    if (end - start === 1) return [];
    const middle = start + splitOf(end - start);
    return index < middle
      ? [...this.#path(index, start, middle), this.#range(middle, end)]
      : [...this.#path(index, middle, end), this.#range(start, middle)];
  }
}

const hashesIn = (tile: Buffer): readonly Buffer[] =>
  Array.from({ length: tile.length / HASH_BYTES }, (_, at) =>
    tile.subarray(at * HASH_BYTES, (at + 1) * HASH_BYTES),
  );

/** Of as many hashes as a power of two. */
function rootOf(hashes: readonly Buffer[]): Buffer {
  const [first, second] = hashes;
  if (!first || !second) return first ?? sha256();
  const half = hashes.length / 2;
  return merkleNode(rootOf(hashes.slice(0, half)), rootOf(hashes.slice(half)));
}

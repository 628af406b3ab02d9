/**
 * A transparency log of what a node has signed: a Merkle tree (RFC 6962) stored as static files
 * that any web server can serve (https://c2sp.org/tlog-tiles). Anyone who has seen one checkpoint
 * can detect whether a later one removed or changed an entry.
 */

import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { merkleNode, sha256, writeFileDurably } from '../../store/index.ts';
import { type NoteKey, signCheckpoint } from './checkpoints.ts';

export interface TransparencyLogOptions {
  readonly folder: string;
  /** The key's name is the log's name, `skein.dev/n-…`. */
  readonly key: NoteKey;
}

interface Tile {
  readonly level: string;
  readonly tile: number;
  readonly width: number;
  readonly bytes: Buffer;
}

const HASH_BYTES = 32;
/** The number of hashes per tile. Each level holds the roots of the tiles in the level below. */
const WIDTH = 256;
const LEAF = '\0';
/** Returns the largest power of two below `count`. */
const splitOf = (count: number): number => 2 ** Math.floor(Math.log2(count - 1));

/** One node's transparency log. Entries are hashes, which do not reveal what was signed. */
export class TransparencyLog {
  readonly #options: TransparencyLogOptions;
  #size = 0;
  /** The tiles that are not written yet. */
  readonly #unwritten = new Map<string, Tile>();

  private constructor(options: TransparencyLogOptions) {
    this.#options = options;
  }

  /** Opens the log at its last checkpoint. Fails with FILE_UNREADABLE or FILE_UNWRITABLE. */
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
              "the checkpoint does not match the log's tiles; move the folder away to start a new log",
          });
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
    }
  }

  get size(): number {
    return this.#size;
  }

  /** Appends entries and returns the index of the first. Fails with FILE_UNWRITABLE. */
  add(...entries: readonly Uint8Array[]): Result<number> {
    const { folder } = this.#options;
    const before = this.#size;
    try {
      for (const entry of entries) this.#append(entry);
      for (const { level, tile, width, bytes } of this.#unwritten.values()) {
        const file = this.#file(level, tile, width);
        makeFolder(dirname(file));
        writeFileDurably(file, bytes);
      }
      // Writing the checkpoint commits the entries. After that, the partial files of a full tile
      // are obsolete.
      if (this.#size > before) writeFileDurably(join(folder, 'checkpoint'), this.checkpoint());
      for (const { level, tile, width } of this.#unwritten.values())
        if (width === WIDTH)
          fs.rmSync(`${this.#file(level, tile, width)}.p`, { recursive: true, force: true });
      return success(before);
    } catch (thrown) {
      this.#size = before;
      return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
    } finally {
      this.#unwritten.clear();
    }
  }

  /**
   * Returns an inclusion proof (https://c2sp.org/tlog-proof), and first appends the entry if it is
   * missing. Fails with FILE_UNREADABLE or FILE_UNWRITABLE.
   */
  prove(entry: Uint8Array): Result<string> {
    try {
      const known = this.find(entry);
      const index = known === undefined ? this.add(entry) : success(known);
      return index.ok ? success(this.proofOf(index.value)) : index;
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file: this.#options.folder, reason: reasonOf(thrown) });
    }
  }

  #append(entry: Uint8Array): void {
    const index = this.#size++;
    const length = Buffer.from([entry.length >> 8, entry.length & 255]);
    this.#extend('entries', index, Buffer.concat([length, entry]));
    for (let [level, at, hash] = [0, index, sha256(LEAF, entry)]; ; level++) {
      const hashes = this.#extend(String(level), at, hash);
      if ((at + 1) % WIDTH !== 0) return;
      [at, hash] = [Math.floor(at / WIDTH), rootOf(hashesIn(hashes))];
    }
  }

  /** Returns the index of an entry, searching the newest tiles first. */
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

  /** Returns the signed checkpoint: https://c2sp.org/tlog-checkpoint */
  checkpoint(): string {
    const { key } = this.#options;
    const root = this.#size === 0 ? sha256() : this.#range(0, this.#size);
    return signCheckpoint(`${key.name}\n${this.#size}\n${root.toString('base64')}\n`, key);
  }

  /** Returns the inclusion proof of an entry against the current checkpoint. */
  proofOf(index: number): string {
    const path = this.#path(index, 0, this.#size).map((hash) => `${hash.toString('base64')}\n`);
    return `c2sp.org/tlog-proof@v1\nindex ${index}\n${path.join('')}\n${this.checkpoint()}`;
  }

  /** Returns the consistency proof from the first `size` entries to the current log. */
  consistencyProof(size: number): readonly Buffer[] {
    return size === 0 || size === this.#size ? [] : this.#subproof(size, 0, this.#size, true);
  }

  /** RFC 6962, 2.1.2. */
  #subproof(size: number, start: number, end: number, isWhole: boolean): readonly Buffer[] {
    if (size === end - start) return isWhole ? [] : [this.#range(start, end)];
    const middle = start + splitOf(end - start);
    return start + size <= middle
      ? [...this.#subproof(size, start, middle, isWhole), this.#range(middle, end)]
      : [...this.#subproof(start + size - middle, middle, end, false), this.#range(start, middle)];
  }

  /** Appends to the last tile of a level, or starts a new one, and returns the tile. */
  #extend(level: string, at: number, part: Uint8Array): Buffer {
    const [tile, place] = [Math.floor(at / WIDTH), at % WIDTH];
    const before = place === 0 ? Buffer.alloc(0) : this.#read(level, tile, place);
    const bytes = Buffer.concat([before, part]);
    this.#unwritten.set(`${level}/${tile}`, { level, tile, width: place + 1, bytes });
    return bytes;
  }

  #read(level: string, tile: number, width: number): Buffer {
    const fresh = this.#unwritten.get(`${level}/${tile}`);
    if (fresh) return fresh.bytes;
    const file = this.#file(level, tile, width);
    if (fs.existsSync(file)) return fs.readFileSync(file);
    // Partial files are deleted once a tile is full. A crash or a backup at that moment leaves an
    // older checkpoint, so the full tile is cut to size.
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

  /** Returns the hashes of a tile, up to the size of the log. */
  #tile(level: number, tile: number): Buffer {
    const there = Math.floor(this.#size / WIDTH ** level) - tile * WIDTH;
    return this.#read(String(level), tile, Math.min(there, WIDTH));
  }

  /** Returns the Merkle root of the entries from `start` to `end`. */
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

  /** Returns the sibling hashes from an entry up to the root. */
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

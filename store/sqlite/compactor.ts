/** Removes the traces of deleted rows from a folder's open databases, and returns their space to the file system. */

import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { isFrozen } from '../backup/frozen-databases.ts';
import { INCREMENTAL_VACUUM, pragmaValue, sizeOf, writersIn } from './open-databases.ts';
import { PageScrubber } from './page-scrubber.ts';

const MIB = 1_048_576;
/** A file that `rewriteDatabases` had to leave cannot shrink. A rewrite blocks the node, so only a small one gets it here. */
const REWRITE_BYTES_MAX = 64 * MIB;
/** Free space below this share of a file is left for new rows. */
const SPARE_SHARE = 0.1;
const PAGES_AT_ONCE = 256;
/** Bounds the work on one file in one pass. A step handles about 1 MiB. */
const STEPS_MAX = 32;

interface FileState {
  readonly scrubber: PageScrubber;
  /** The connection's count of changes when the scrubber last started from the first page. */
  changes?: unknown;
}

/** Compacts the databases of one data directory, a little in each pass. */
export class Compactor {
  readonly #folder: string;
  readonly #pause: () => Promise<void>;
  /** The key is the inode, because a cache that is rebuilt keeps its name. */
  readonly #files = new Map<bigint, FileState>();
  #isClosed = false;

  /** `pause` yields to the event loop. */
  constructor(folder: string, pause: () => Promise<void>) {
    this.#folder = folder;
    this.#pause = pause;
  }

  /** @throws the first SQLite or file system error, after it has tried every file */
  async compact(): Promise<void> {
    const errors: unknown[] = [];
    for (const [file, database] of writersIn(this.#folder))
      await this.#compact(file, database).catch((thrown: unknown) => errors.push(thrown));
    const open = new Set(writersIn(this.#folder).map(([file]) => inodeOf(file)));
    for (const inode of this.#files.keys()) if (!open.has(inode)) this.#release(inode);
    if (errors.length > 0) throw errors[0];
  }

  /**
   * Resolves once no file has a trace of the rows that were deleted before the call.
   * @throws SQLite or file system errors
   */
  async scrub(): Promise<void> {
    for (const [file, database] of writersIn(this.#folder)) {
      if (!(await this.#awaitTurn(database))) continue;
      if (database.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()?.busy)
        throw new Error(`${file} is being read`);
      database.exec('PRAGMA shrink_memory');
      const { scrubber } = this.#stateOf(file, database);
      const lap = scrubber.restart();
      while (scrubber.laps === lap && (await this.#awaitTurn(database))) scrubber.step();
    }
    if (this.#isClosed) throw new Error('the databases are closed');
  }

  /** Call this right after the databases have been closed. */
  close(): void {
    this.#isClosed = true;
    for (const inode of this.#files.keys()) this.#release(inode);
  }

  #release(inode: bigint): void {
    this.#files.get(inode)?.scrubber.close();
    this.#files.delete(inode);
  }

  /** Yields, and returns whether the database can then be worked on. */
  async #turnOf(database: DatabaseSync): Promise<boolean> {
    await this.#pause();
    return !this.#isClosed && database.isOpen && !database.isTransaction && !isFrozen(database);
  }

  /** Waits until the database can be worked on. Returns false if it has been closed. */
  async #awaitTurn(database: DatabaseSync): Promise<boolean> {
    while (!this.#isClosed && database.isOpen)
      if ((await this.#turnOf(database)) && !database.isTransaction) return true;
    return false;
  }

  async #compact(file: string, database: DatabaseSync): Promise<void> {
    for (let step = 0; step < STEPS_MAX; step++) {
      if (!(await this.#turnOf(database))) return;
      if (!shrink(database)) break;
    }
    // The write-ahead log holds earlier versions of pages.
    database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
    const state = this.#stateOf(file, database);
    if (state.scrubber.isAtStart) {
      const changes = database.prepare('SELECT total_changes() AS count').get()?.count;
      if (changes === state.changes) return;
      state.changes = changes;
      // A cached page would bring back what the scrubber has erased.
      database.exec('PRAGMA shrink_memory');
    }
    for (let step = 0; step < STEPS_MAX; step++) {
      state.scrubber.step();
      if (state.scrubber.isAtStart || !(await this.#turnOf(database))) return;
    }
  }

  #stateOf(file: string, database: DatabaseSync): FileState {
    const inode = inodeOf(file);
    const state = this.#files.get(inode) ?? {
      scrubber: new PageScrubber(file, Number(pragmaValue(database, 'page_size'))),
    };
    this.#files.set(inode, state);
    return state;
  }
}

const inodeOf = (file: string): bigint => fs.statSync(file, { bigint: true }).ino;

/** Frees some pages, and returns whether there may be more. */
function shrink(database: DatabaseSync): boolean {
  const { used, free } = sizeOf(database);
  if (pragmaValue(database, 'auto_vacuum') === 0) {
    if (used <= REWRITE_BYTES_MAX) database.exec(`${INCREMENTAL_VACUUM}; VACUUM`);
    return false;
  }
  if (free <= used * SPARE_SHARE) return false;
  database.exec(`PRAGMA incremental_vacuum(${PAGES_AT_ONCE})`);
  return true;
}

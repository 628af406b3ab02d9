/** The databases that this process has open for writing, and the settings that they share. */
import path from 'node:path';
import type { DatabaseSync } from 'node:sqlite';

/** Lets a file shrink. It applies to a database without tables, or with the next VACUUM. */
export const INCREMENTAL_VACUUM = 'PRAGMA auto_vacuum = INCREMENTAL';

const writers = new Map<string, DatabaseSync>();

/** Makes the connection overwrite what it deletes, and lists it for backups and compaction. */
export function addWriter(file: string, database: DatabaseSync): void {
  database.exec('PRAGMA secure_delete = ON');
  for (const [other, { isOpen }] of writers) if (!isOpen) writers.delete(other);
  writers.set(path.resolve(file), database);
}

/** Returns this process's open write connection to a file, if it has one. */
export function writerOf(file: string): DatabaseSync | undefined {
  const writer = writers.get(path.resolve(file));
  return writer?.isOpen ? writer : undefined;
}

/** Returns all open write connections, with their files. */
export const allWriters = (): readonly (readonly [string, DatabaseSync])[] =>
  [...writers].filter(([, { isOpen }]) => isOpen);

/** Returns the write connections to the files of a folder. */
export const writersIn = (folder: string): readonly (readonly [string, DatabaseSync])[] =>
  [...writers].filter(
    ([file, { isOpen }]) => isOpen && path.dirname(file) === path.resolve(folder),
  );

export function pragmaValue(database: DatabaseSync, pragma: string): unknown {
  return Object.values(database.prepare(`PRAGMA ${pragma}`).get() ?? {})[0];
}

/** Returns the size of a database's pages that are in use, and of those that are free. */
export function sizeOf(database: DatabaseSync): { readonly used: number; readonly free: number } {
  const [pages = 0, free = 0, size = 0] = ['page_count', 'freelist_count', 'page_size'].map(
    (pragma) => Number(pragmaValue(database, pragma)),
  );
  return { used: (pages - free) * size, free: free * size };
}

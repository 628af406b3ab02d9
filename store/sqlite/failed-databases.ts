/** The open databases that accept no more writes, because a disk error has left their content unknown. */
import path from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { reasonOf } from '../../contracts/index.ts';
import { writersIn } from './open-databases.ts';

const reasons = new WeakMap<DatabaseSync, string>();

export function markFailed(database: DatabaseSync | undefined, thrown: unknown): void {
  if (database && !reasons.has(database)) reasons.set(database, reasonOf(thrown));
}

/** Describes a database in a folder that stays unwritable until the node restarts, if there is one. */
export function failedDatabaseIn(folder: string): string | undefined {
  const [file, database] = writersIn(folder).find(([, each]) => reasons.has(each)) ?? [];
  if (!file || !database) return undefined;
  return `${path.basename(file)}: ${reasons.get(database)}; restart the node to reopen the database`;
}

/** When the last backup was taken. A data directory has it in a file, and a cluster in its storage record. */
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import { checker } from '../../contracts/index.ts';
import { writeFileDurably } from '../sqlite/database-file.ts';

const FILE = 'last-backup.json';

export const LastBackupSchema = Type.Object({
  atMs: Type.Number(),
  /** The age from which an alert fires, or 0 for none. */
  maxAgeMs: Type.Number(),
});
/** The time of a backup, and when the next is overdue. */
export type LastBackup = Static<typeof LastBackupSchema>;
const check = checker(LastBackupSchema);

/** Returns the latest backup that any of these directories knows of. */
export function readLastBackup(
  ...dataDirs: readonly (string | undefined)[]
): LastBackup | undefined {
  const known = dataDirs.flatMap((dataDir) => {
    if (dataDir === undefined || dataDir === 'memory') return [];
    try {
      const checked = check(JSON.parse(readFileSync(join(dataDir, FILE), 'utf8')));
      return checked.ok ? [checked.value] : [];
    } catch {
      return [];
    }
  });
  return known.toSorted((a, b) => b.atMs - a.atMs)[0];
}

/** @throws file system errors */
export function writeLastBackup(dataDir: string, backup: LastBackup): void {
  writeFileDurably(join(dataDir, FILE), `${JSON.stringify(backup)}\n`);
  // The node must be able to read it, even if root has taken the backup.
  chmodSync(join(dataDir, FILE), 0o644);
}

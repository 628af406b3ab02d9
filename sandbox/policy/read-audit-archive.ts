/**
 * Reads the archived part of an audit log. The live log names its latest archive files with their
 * digests, and the records in those name the earlier ones, so every file is verified.
 */
import { type AuditTrim, type Result, resultOf } from '../../contracts/index.ts';
import type { AuditArchive } from '../../store/index.ts';
import {
  type AuditEntry,
  type AuditFilter,
  isWanted,
  newestEntries,
  trimIn,
} from './read-audit-log.ts';

export interface ArchivedAudit {
  readonly entries: readonly AuditEntry[];
  /** The number of files that were verified. */
  readonly files: number;
  /** The number of records that are known to have been deleted without an archive. */
  readonly unarchived: number;
}

/** `trims` are those of the live log. Fails with FILE_UNREADABLE. */
export function readAuditArchive(
  archive: Pick<AuditArchive, 'read'>,
  trims: readonly AuditTrim[],
  filter: AuditFilter,
  onFile?: (count: number) => void,
): Promise<Result<ArchivedAudit>> {
  return resultOf(async () => {
    const pending = [...trims];
    const files = new Set<string>();
    let entries: readonly AuditEntry[] = [];
    let unarchived = 0;
    for (const { file, sha256, hash, from, upTo, untilMs = Infinity } of pending) {
      if (untilMs < (filter.sinceMs ?? 0)) continue;
      if (!file && hash) unarchived += upTo - from + 1;
      if (!file || !sha256 || files.has(file)) continue;
      const records = await archive.read({ file, sha256 });
      files.add(file);
      onFile?.(files.size);
      pending.push(...records.flatMap((record) => trimIn(record) ?? []));
      // A crash can leave a record in two files.
      const known = new Set(entries.map((entry) => entry.hash));
      const found = records.filter((each) => isWanted(each, filter) && !known.has(each.hash));
      entries = newestEntries([found, entries], filter.limit);
    }
    return { entries, files: files.size, unarchived };
  });
}

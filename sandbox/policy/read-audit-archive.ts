/**
 * Reads the archived part of an audit log. The live log names its latest archive files with their
 * digests, and the records in those name the earlier ones, which verifies each file.
 */
import { type AuditTrim, type Result, resultOf } from '../../contracts/index.ts';
import type { ArchivedFile, AuditArchive } from '../../store/index.ts';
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
  /** The number of further files, to which the live log does not lead. */
  readonly unlinked: number;
  /** The number of records that are known to have been deleted without an archive. */
  readonly unarchived: number;
}

/** `trims` are those of the live log. Fails with FILE_UNREADABLE. */
export function readAuditArchive(
  archive: Pick<AuditArchive, 'read' | 'list'>,
  trims: readonly AuditTrim[],
  filter: AuditFilter,
  onFile?: (count: number) => void,
): Promise<Result<ArchivedAudit>> {
  return resultOf(async () => {
    const seen = new Set<string>();
    let entries: readonly AuditEntry[] = [];
    let unarchived = 0;
    const follow = async (first: readonly (AuditTrim | ArchivedFile)[]): Promise<void> => {
      const pending = [...first];
      for (const next of pending) {
        const { file, sha256, untilMs } = next;
        if (untilMs === undefined || untilMs < (filter.sinceMs ?? 0)) continue;
        if (!file && 'upTo' in next) unarchived += next.upTo - next.from + 1;
        if (!file || !sha256 || seen.has(file)) continue;
        const records = await archive.read({ file, sha256, untilMs });
        seen.add(file);
        onFile?.(seen.size);
        pending.push(...records.flatMap((record) => trimIn(record) ?? []));
        // A crash or a restore can leave a record in two files.
        const known = new Set(entries.map(identityOf));
        const found = records.filter(
          (each) => isWanted(each, filter) && !known.has(identityOf(each)),
        );
        entries = newestEntries([found, entries], filter.limit);
      }
    };
    await follow(trims);
    const files = seen.size;
    for (const file of await archive.list()) await follow([file]);
    return { entries, files, unlinked: seen.size - files, unarchived };
  });
}

const identityOf = ({ node, sequence, atMs }: AuditEntry): string => `${node} ${sequence} ${atMs}`;

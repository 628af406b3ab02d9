/** Finds the entries of `skein audit --archive`. */
import { counted, type Result, success } from '../../contracts/index.ts';
import type { AuditEntry, AuditFilter } from '../../sandbox/index.ts';
import { readAuditArchive } from '../../sandbox/index.ts';
import { AuditArchive } from '../../store/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { printNote } from '../shared/output.ts';

const FILES_PER_NOTE = 500;

export async function archivedEntries(
  dataDir: string,
  address: string,
  filter: AuditFilter & { readonly isHere?: boolean },
): Promise<Result<readonly AuditEntry[]>> {
  const { isHere } = filter;
  const live = await askJournals(dataDir, { kind: 'audit-summary', withTrims: true, isHere });
  if (!live.ok) return live;
  const showProgress = (count: number): void => {
    if (count % FILES_PER_NOTE === 0) printNote(`Read ${count} archive files…`);
  };
  const { trims = [] } = live.value;
  const read = await readAuditArchive(new AuditArchive(address), trims, filter, showProgress);
  if (!read.ok) return read;
  const { entries, files, unlinked, unarchived } = read.value;
  printNote(`Archive files verified against the audit log: ${files}.`);
  if (unlinked > 0)
    printNote(
      `warning: also read ${counted(unlinked, 'file')} that the audit log cannot vouch for, as after a restore.`,
    );
  if (unarchived > 0) printNote(`Entries deleted without an archive: at least ${unarchived}.`);
  return success(entries);
}

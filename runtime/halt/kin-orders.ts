/**
 * Halt orders bind a data directory and all that runs on it, whoever was there to hear them. So a node begins under those of its group
 * and of the group's other nodes, and a node by itself under those of a group that ran there before it.
 */
import { join } from 'node:path';
import { type Result, success } from '../../contracts/index.ts';
import { HaltFolder, type HaltRecord, type HaltRecords, withRecord } from '../../sandbox/index.ts';
import { groupDirOf, nodeDirsIn } from '../data-directory/last-start.ts';

/** Keeps what others know and this directory does not. Orders for one node alone stay where they are. Failure: FILE_UNREADABLE. */
export function inheritOrders(dataDir: string): Result<void> {
  const group = groupDirOf(dataDir);
  const own = new HaltFolder(dataDir);
  let known: HaltRecords = new Map();
  for (const record of own.read().records) known = withRecord(known, record);
  for (const kin of group === undefined ? nodeDirsIn(dataDir) : nodeDirsIn(group)) {
    if (join(kin) === join(dataDir)) continue;
    const isOfAll = kin === group;
    for (const record of new HaltFolder(kin).read().records) {
      if (!isOfAll && record.order?.reach === 'local') continue;
      const merged = withRecord(known, record);
      if (merged === known || isOver(record, known)) continue;
      const kept = own.keep(record);
      if (!kept.ok) return kept;
      known = merged;
    }
  }
  return success(undefined);
}

/** Its end is of no use to who never heard its beginning. */
const isOver = ({ id, release }: HaltRecord, known: HaltRecords): boolean =>
  release !== null && !known.has(id);

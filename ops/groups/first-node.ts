/** Converts the data directory of a single node into that of a group. */
import fs from 'node:fs';
import { join } from 'node:path';
import { readClusterPlace } from '../../cluster/index.ts';
import { DATA_FORMAT, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import {
  makeDataDir,
  markedFormat,
  readLastStart,
  writeMarker,
} from '../../runtime/data-directory/index.ts';

/**
 * The files that belong to the node. Skills, rules, halt orders and signers stay in place, where
 * the group expects them.
 */
const NODE_FILES =
  /^((accounts|actors|journal|kv|memories|runs|state)\.db(-\w+)?|node\.key|cluster-config\.json|receipts|workspaces)$/;

/**
 * Makes the single node in `dataDir` the first node of the group that is about to start there. It
 * keeps its runs, key, actors and skill data. A node that has joined another cluster is left
 * unchanged, so that it stays a member under its known key.
 *
 * An interrupted conversion is completed by the next start. Returns the node's new name, or
 * undefined if no node was converted. Fails with CONFIG_INVALID, FILE_UNREADABLE or
 * FILE_UNWRITABLE.
 */
export function makeFirstOfGroup(
  dataDir: string,
  names: readonly string[],
): Result<string | undefined> {
  const [last, place] = [readLastStart(dataDir), readClusterPlace(dataDir)];
  if (!last.ok) return last;
  if (!place.ok) return place;
  const [first] = names;
  const { nats, invitation } = place.value ?? {};
  const hasJoinedElsewhere = nats !== undefined || invitation !== undefined;
  const hasNode = last.value?.nodes === undefined && fs.existsSync(join(dataDir, 'node.key'));
  if (first === undefined || !hasNode || hasJoinedElsewhere) return success(undefined);
  try {
    const folder = join(dataDir, 'nodes', first);
    // In format 1 a group and a single node could share a directory. Their files must not be mixed.
    if (fs.existsSync(join(folder, 'node.key'))) return success(undefined);
    makeDataDir(folder);
    writeMarker(folder, { format: markedFormat(dataDir) ?? DATA_FORMAT });
    // Each database moves before its write-ahead log, because a database left behind without its
    // log would look complete. The key moves last, because it marks the move as finished.
    const files = fs.readdirSync(dataDir).filter((file) => file !== 'node.key');
    for (const file of [...files.sort(), 'node.key']) {
      const target = join(folder, file);
      if (NODE_FILES.test(file) && !fs.existsSync(target))
        fs.renameSync(join(dataDir, file), target);
    }
    return success(first);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
}

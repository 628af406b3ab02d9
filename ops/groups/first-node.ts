/** A directory that one node had to itself becomes that of a group. */
import fs from 'node:fs';
import { join } from 'node:path';
import { readClusterJson } from '../../cluster/index.ts';
import { DATA_FORMAT, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeDataDir, readLastStart, writeMarker } from '../../runtime/index.ts';

/** What is a node's own. Skills, rules, halts and signers stay where a group looks for them. */
const OF_NODE =
  /^((accounts|journal|kv|memories|runs|state)\.db(-\w+)?|node\.key|receipts|workspaces)$/;

/**
 * Makes the node that had `dataDir` to itself the first of the group that is about to start there: its runs go on, and its key, its actors and
 * what its skills remember come along. Whoever was let into a cluster of others stays in it under the key that they know, and is left alone.
 * A start that broke off in here is made up for by the next. Success gives its name, undefined where there was none. Failures: CONFIG_INVALID,
 * FILE_UNREADABLE, FILE_UNWRITABLE.
 */
export function makeFirstOfGroup(
  dataDir: string,
  names: readonly string[],
): Result<string | undefined> {
  const [last, place] = [readLastStart(dataDir), readClusterJson(dataDir)];
  if (!last.ok) return last;
  if (!place.ok) return place;
  const [first] = names;
  const { nats, invitation } = place.value ?? {};
  const isOfOthers = nats !== undefined || invitation !== undefined;
  const hasNode = last.value?.nodes === undefined && fs.existsSync(join(dataDir, 'node.key'));
  if (first === undefined || !hasNode || isOfOthers) return success(undefined);
  try {
    const folder = join(dataDir, 'nodes', first);
    // In format 1 a group and a single node could share a directory. Their files must not be mixed.
    if (fs.existsSync(join(folder, 'node.key'))) return success(undefined);
    makeDataDir(folder);
    writeMarker(folder, { format: DATA_FORMAT });
    // Each database before its log: one without a log would pass for whole.
    // The key moves last, because it marks the move as finished.
    const files = fs.readdirSync(dataDir).filter((file) => file !== 'node.key');
    for (const file of [...files.sort(), 'node.key']) {
      const target = join(folder, file);
      if (OF_NODE.test(file) && !fs.existsSync(target)) fs.renameSync(join(dataDir, file), target);
    }
    return success(first);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
}

/**
 * The migration from format 3 (commit 028dcbf6) to format 4, in which virtual actors are stored in
 * partitions. A node imports the earlier records of an actor type when it first hosts the type, so
 * the migration only has to keep the nodes of older releases away from them.
 */
import { success } from '../../../contracts/index.ts';
import { HaltFolder, OLDER_RELEASES_ORDER } from '../../../sandbox/index.ts';
import { nodeDirsIn } from '../../last-start.ts';
import type { DiskContext, Migration } from '../migration.ts';
import { fenceOlderReleases } from './fence-older-releases.ts';

export const fromFormat3: Migration = {
  from: 3,
  diskSteps: [{ name: 'remove the halt order for older releases', run: removeFence }],
  clusterSteps: [{ name: 'halt the nodes of older releases', run: fenceOlderReleases }],
};

/** A node that was started with its old release in an upgraded cluster has stored the order. */
async function removeFence({ dataDir }: DiskContext) {
  for (const dir of nodeDirsIn(dataDir)) new HaltFolder(dir).forget(OLDER_RELEASES_ORDER);
  return success(undefined);
}

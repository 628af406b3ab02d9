/** A node's data directory: its stores, its key, how it was last started, and format migrations. */

export { IGNORE_TEXT, makeDataDir } from './create-directory.ts';
export { type FailedStarts, StartAttempt } from './failed-starts.ts';
export {
  FINALISED_KEY,
  isInterimFormat,
  readClusterFormat,
  readReleases,
} from './formats/cluster-format.ts';
export { describeFormat } from './formats/describe.ts';
export { detectFormat } from './formats/detect.ts';
export { isClaimedWith } from './formats/format-1/claim.ts';
export { withAdoptedSpaces } from './formats/format-1/folder-values.ts';
export { readOwnNames, unmigratedRegistry } from './formats/format-1/registries.ts';
export {
  FORMAT_FILE,
  markedFormat,
  pendingFormat,
  readMarker,
  refuseNewerData,
  writeMarker,
} from './formats/marker.ts';
export { isUpgrading, prepareDataDir, underLock, undoMigration } from './formats/migrate.ts';
export {
  checkClusterFormat,
  commitClusterFormat,
  prepareClusterState,
} from './formats/migrate-cluster.ts';
export { dropRollbackCopy } from './formats/rollback-copy.ts';
export { nodeIdIn, upcasting } from './formats/upcast.ts';
export type { LastStart } from './last-start.ts';
export {
  groupDirOf,
  LAST_START_FILE,
  nodeDirsIn,
  persistentSettingsOf,
  readLastStart,
  skillsFolderOf,
  writeLastStart,
} from './last-start.ts';
export type { NodeSecret } from './node-key-file.ts';
export { inspectNodeKey, KEY_FILE, keySeedOf, openNodeKey, writeNodeKey } from './node-key-file.ts';
export type { Stores } from './stores.ts';
export { closeStores, openStores } from './stores.ts';

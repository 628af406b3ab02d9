/** The nats-server versions that matter to Skein. Numbers such as #4212 are issues of nats-io/nats-server. */

/** The first version with each property. */
export const NATS_VERSIONS = {
  /** Earlier servers replay a filtered purge without its filter after a crash, and so erase their replica (#4212). */
  safePurge: '2.9.18',
  /** Earlier servers can accept two competing conditional writes to a replicated stream (#4320). */
  atomicWrites: '2.9.21',
  /** Earlier servers misread the files of 2.10 and newer, and so corrupt their streams. */
  readsNewerStorage: '2.9.22',
  /** Has the setting `sync_interval`. */
  syncInterval: '2.10.0',
  /** Can start a replicated stream at a given sequence, as a restore does. */
  startSequence: '2.10.0',
  /** Earlier servers can diverge when they catch up on a log that has been trimmed (#6194). */
  safeCatchUp: '2.12.0',
  /** The oldest version on which replicated streams are tested. */
  supported: '2.10.27',
} as const;

/** What to do about servers that are too old for replicated streams. */
export const NATS_UPGRADE_ADVICE = `Install nats-server ${NATS_VERSIONS.supported} or newer on every server, and restart them one at a time`;

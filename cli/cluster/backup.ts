/** `skein backup`: copies a data directory and its cluster's streams, whether or not nodes are running. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { readClusterPlace } from '../../cluster/index.ts';
import {
  failure,
  type Settings,
  shownStore,
  timeSpanOrNone,
  valueIn,
} from '../../contracts/index.ts';
import {
  archiveAt,
  type BackupSummary,
  createBackup,
  encrypting,
  readBackupKey,
} from '../../ops/index.ts';
import { groupDirOf, readLastStart } from '../../runtime/data-directory/index.ts';
import { settingFlags } from '../shared/flags.ts';
import { shellWord } from '../shared/hints.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { abortOnStopSignal } from '../shared/stop-signals.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';
import { openBlobObjects } from './backup-blobs.ts';
import { nodeAccess } from './backup-directory.ts';
import { noteBackup } from './backup-record.ts';
import { describeContents, progressPrinter } from './backup-report.ts';
import { dialCluster, type NatsFlags } from './cluster-access.ts';

export interface BackupOptions extends GlobalOptions, NatsFlags, Pick<Settings, 'store'> {
  readonly withBlobs?: boolean;
  readonly encryptionKeyFile?: string;
  readonly alertAfter: string;
}

export async function backupCommand(target: string, options: BackupOptions): Promise<number> {
  const { data, json } = options;
  const maxAgeMs = maxAgeOf(options.alertAfter);
  const key = valueIn(readBackupKey(options.encryptionKeyFile));
  const interruption = new AbortController();
  const plain = valueIn(archiveAt(target, interruption.signal));
  const archive = key ? encrypting(plain, key) : plain;
  const groupDir = groupDirOf(data);
  if (groupDir !== undefined)
    printNote(
      `warning: ${data} is one node of a group. For its runs and actors, back up ${groupDir}.`,
    );
  const store = options.store ?? lastStoreOf(groupDir ?? data);
  if (options.withBlobs && store === undefined) {
    const expected = "the blob store's address, because no data directory names one";
    valueIn(failure('ARGUMENT_INVALID', { argument: '--store', found: 'nothing', expected }));
  }
  await using objects = options.withBlobs && store ? await openBlobObjects(store) : undefined;
  const place = valueIn(readClusterPlace(data));
  // The data of a managed nats-server is part of the directory.
  const isManaged = place !== undefined && place.nats === undefined;
  const source = isManaged ? undefined : valueIn(await dialCluster(data, options));
  const hasDirectory = existsSync(data);
  if (!hasDirectory && !source) {
    const expected = 'a data directory, or --nats and --cluster to back up only the streams';
    const found = `${data}, which does not exist`;
    return reportError(
      failure('ARGUMENT_INVALID', { argument: '--data', found, expected }).error,
      json,
    );
  }
  if (!source) {
    const flags = settingFlags('cluster', 'nats', 'natsCreds', 'natsCa');
    const managed = `because ${data} contains the data of its own NATS server`;
    warnIfTyped(options, flags, isManaged ? managed : 'without --nats');
  }
  const [stop, printProgress] = [abortOnStopSignal(), progressPrinter()];
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => source?.nats.close());
  cleanup.defer(stop.release);
  stop.signal.addEventListener('abort', () => interruption.abort(new Error('it was interrupted')));
  const onProgress = (text: string): void => {
    interruption.signal.throwIfAborted();
    printProgress(text);
  };
  const dataDir = hasDirectory ? resolve(data) : undefined;
  const created = await createBackup({
    archive,
    source,
    dataDir,
    maxAgeMs,
    nodes: nodeAccess(),
    ...(store !== undefined && { blobStore: { address: shownStore(store), objects } }),
    onProgress,
  });
  if (!created.ok) return reportError(created.error, json);
  // The directory of one node is no backup of its group.
  if (source || groupDir === undefined)
    await noteBackup({ atMs: created.value.atMs, maxAgeMs }, { dataDir, source }, onProgress);
  if (json) printJson({ folder: archive.folder ?? null, ...created.value });
  else describe(created.value, place !== undefined);
  if (created.value.blobs === 0) printNote(`warning: the blob store ${objects?.shown} is empty`);
  if (store !== undefined && !objects)
    printNote(
      `warning: the backup refers to the blob store ${shownStore(store)}; add --with-blobs to copy its objects`,
    );
  return 0;
}

function maxAgeOf(found: string): number {
  const { read, takes: expected } = timeSpanOrNone;
  return (
    read(found) ??
    valueIn<number>(failure('ARGUMENT_INVALID', { argument: '--alert-after', found, expected }))
  );
}

/** A directory whose settings are damaged can still be backed up. */
function lastStoreOf(data: string): string | undefined {
  const last = readLastStart(data);
  return last.ok ? last.value?.store : undefined;
}

function describe(summary: BackupSummary, hasSecret: boolean): void {
  const { location, files, cluster, blobs, isEncrypted } = summary;
  printLine(`Backed up ${describeContents(summary)}, to ${location}`);
  if (isEncrypted) printLine('The backup is encrypted, and cannot be restored without its key.');
  else if (files > 0)
    printLine(
      'The backup contains keys and secrets. Anyone who can read it can impersonate this node.',
    );
  if (cluster !== null && !hasSecret)
    printLine(
      "The streams are encrypted. To use them you need the join secret, or a member's data directory.",
    );
  const flags = [
    cluster !== null && '--nats URL',
    files > 0 && '--into DIR',
    blobs !== null && '--store URL',
    isEncrypted && '--encryption-key-file FILE',
  ].filter(Boolean);
  printLine(
    `To restore, stop the original permanently and run: skein restore ${shellWord(location)} ${flags.join(' ')}`,
  );
}

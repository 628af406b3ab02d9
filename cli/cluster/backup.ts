/** `skein backup`: copies a data directory and its cluster's streams, whether or not nodes are running. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { readClusterJson } from '../../cluster/index.ts';
import { failure, type Settings, shownStore, valueIn } from '../../contracts/index.ts';
import { groupDirOf, readLastStart } from '../../data-directory/index.ts';
import { archiveAt, type BackupSummary, createBackup } from '../../ops/index.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { abortOnStopSignal } from '../shared/stop-signals.ts';
import { openBlobObjects } from './backup-blobs.ts';
import { copyDirectory } from './backup-directory.ts';
import { describeContents, progressPrinter, shellWord } from './backup-report.ts';
import { dialCluster, type NatsFlags } from './cluster-access.ts';

export interface BackupOptions extends GlobalOptions, NatsFlags, Pick<Settings, 'store'> {
  readonly withBlobs?: boolean;
}

export async function backupCommand(target: string, options: BackupOptions): Promise<number> {
  const { data, json } = options;
  const archive = valueIn(archiveAt(target));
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
  const place = valueIn(readClusterJson(data));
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
  const [stop, printProgress] = [abortOnStopSignal(), progressPrinter()];
  const created = await createBackup({
    archive,
    source,
    copyDirectory: hasDirectory ? (folder) => copyDirectory(resolve(data), folder) : undefined,
    ...(store !== undefined && { blobStore: { address: shownStore(store), objects } }),
    onProgress: (text) => {
      if (stop.signal.aborted) throw new Error('it was interrupted');
      printProgress(text);
    },
  }).finally(() => {
    stop.release();
    return source?.nats.close();
  });
  if (!created.ok) return reportError(created.error, json);
  if (json) printJson({ folder: archive.folder ?? null, ...created.value });
  else describe(created.value, place !== undefined);
  if (created.value.blobs === 0) printNote(`warning: the blob store ${objects?.shown} is empty`);
  if (store !== undefined && !objects)
    printNote(
      `warning: the backup refers to the blob store ${shownStore(store)}; add --with-blobs to copy its objects`,
    );
  return 0;
}

/** A directory whose settings are damaged can still be backed up. */
function lastStoreOf(data: string): string | undefined {
  const last = readLastStart(data);
  return last.ok ? last.value?.store : undefined;
}

function describe(summary: BackupSummary, hasSecret: boolean): void {
  const { location, files, cluster, blobs } = summary;
  printLine(`Backed up ${describeContents(summary)}, to ${location}`);
  if (files > 0)
    printLine(
      'The backup contains keys and secrets. Anyone who can read it can impersonate this node.',
    );
  if (cluster !== null && !hasSecret)
    printLine(
      "The streams are encrypted. To use them you need the join secret, or a member's cluster.json.",
    );
  const flags = [
    cluster !== null && '--nats URL',
    files > 0 && '--into DIR',
    blobs !== null && '--store URL',
  ].filter(Boolean);
  printLine(
    `To restore, stop the original permanently and run: skein restore ${shellWord(location)} ${flags.join(' ')}`,
  );
}

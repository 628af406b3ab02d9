/** `skein restore`: checks a backup, and restores it into an empty NATS, a new data directory and a blob store. */

import { resolve } from 'node:path';
import { readClusterPlace, writeClusterJson } from '../../cluster/index.ts';
import { failure, type Result, type Settings, success, valueIn } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import {
  archiveAt,
  Backup,
  type BackupSummary,
  readBackupKey,
  refuseUsedFolder,
} from '../../ops/index.ts';
import { readLastStart, writeLastStart } from '../../runtime/data-directory/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { dialNats, withoutUserInfo } from '../../transport/index.ts';
import { shellWord } from '../shared/hints.ts';
import { type GlobalOptions, printJson, printLine, printNote } from '../shared/output.ts';
import { openBlobObjects } from './backup-blobs.ts';
import { noteBackup } from './backup-record.ts';
import { describeContents, progressPrinter } from './backup-report.ts';

export interface RestoreOptions
  extends GlobalOptions,
    Pick<Settings, 'nats' | 'natsCreds' | 'natsCa' | 'replicas' | 'store'> {
  readonly encryptionKeyFile?: string;
  readonly into?: string;
  readonly replace?: boolean;
  readonly check?: boolean;
}

/** @throws SkeinException, which the command line reports. */
export async function restoreCommand(source: string, options: RestoreOptions): Promise<number> {
  const { into, json, check = false } = options;
  const onProgress = progressPrinter();
  const key = valueIn(readBackupKey(options.encryptionKeyFile));
  const backup = valueIn(await Backup.open(valueIn(archiveAt(source)), key));
  const chosen = check ? backup.summary : valueIn(chosenParts(backup.summary, options));
  // Nothing is changed, least of all by --replace, before the whole backup has proved readable.
  valueIn(await backup.check(onProgress));
  if (!check) await restoreParts(backup, chosen, { ...options, onProgress });
  if (json) printJson({ ...backup.summary, isRestored: !check });
  else if (check) printLine(`The backup is intact: ${describeContents(chosen)}`);
  else describe(chosen, into);
  if (!check) noteOmissions(backup.summary, chosen);
  if (!check && options.store !== undefined && backup.summary.blobStore === null)
    printNote('warning: --store has no effect, because the backup has no blob store');
  return 0;
}

/** Returns the summary of those parts of the backup for which the flags name a target. */
function chosenParts(
  all: BackupSummary,
  { nats, into, store }: RestoreOptions,
): Result<BackupSummary> {
  const refuse = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  const cluster = nats === undefined ? null : all.cluster;
  const blobs = store === undefined ? null : all.blobs;
  if (into !== undefined) {
    if (all.files === 0)
      return refuse('--into', into, 'no directory, because this backup has no files');
    const accepted = refuseUsedFolder(resolve(into));
    return accepted.ok ? success({ ...all, cluster, blobs }) : accepted;
  }
  if (cluster !== null || blobs !== null) return success({ ...all, cluster, blobs, files: 0 });
  return all.cluster === null
    ? refuse('--into', 'no directory', 'a new data directory, because this backup has no streams')
    : refuse('--nats', 'no URL', `the NATS into which cluster ${all.cluster} is restored`);
}

/** The streams come first, because NATS is the likeliest to refuse. */
async function restoreParts(
  backup: Backup,
  { cluster, blobs }: BackupSummary,
  { onProgress, ...options }: RestoreOptions & { readonly onProgress: (text: string) => void },
): Promise<void> {
  const { into } = options;
  const store = blobs === null ? undefined : options.store;
  if (cluster !== null) await restoreStreams(backup, cluster, options, onProgress);
  if (store !== undefined) {
    await using objects = await openBlobObjects(store);
    printNote(`Restoring the blob store to ${objects.shown}.`);
    valueIn(await backup.restoreBlobs(objects, onProgress));
  }
  if (into === undefined) return;
  valueIn(await backup.restoreFiles(resolve(into), onProgress));
  await noteBackup(backup.age, { dataDir: into }, onProgress);
  if (cluster !== null) valueIn(pointAtNats(into, options));
  // Otherwise the restored node would delete expired values from the store of the original.
  if (store !== undefined)
    valueIn(writeLastStart(into, { ...valueIn(readLastStart(into)), store }));
}

async function restoreStreams(
  backup: Backup,
  cluster: string,
  { nats: url = '', natsCreds, natsCa, replicas, replace = false }: RestoreOptions,
  onProgress: (text: string) => void,
): Promise<void> {
  const access = { url, credsFile: natsCreds, caFile: natsCa };
  const nats = valueIn(
    await dialNats({ ...access, name: 'skein restore', log: silentLog(realClock) }),
  );
  const request = { nats, replicas, replaces: replace, onProgress, onNotice: printNote };
  try {
    valueIn(await backup.restoreStreams(request));
    await noteBackup(backup.age, { source: { nats, cluster } }, onProgress);
  } finally {
    await nats.close();
  }
}

/** Otherwise the restored node would connect to the NATS of the original. */
function pointAtNats(
  dataDir: string,
  { nats = '', natsCreds, natsCa }: RestoreOptions,
): Result<void> {
  const stored = readClusterPlace(dataDir);
  if (!stored.ok) return stored;
  if (!stored.value) return success(undefined);
  return writeClusterJson(dataDir, {
    ...stored.value,
    nats: withoutUserInfo(nats),
    natsCreds,
    natsCa,
  });
}

function describe(restored: BackupSummary, into: string | undefined): void {
  printLine(`Restored and verified ${describeContents(restored)}`);
  if (restored.cluster === null && into === undefined) return;
  printLine('Steps that ran after that moment run again, with their external effects.');
  printLine(
    into === undefined
      ? 'Start the nodes with their join secret, or from their data directories.'
      : `To start the node, run: skein up --data ${shellWord(into)}`,
  );
}

function noteOmissions(all: BackupSummary, restored: BackupSummary): void {
  if (restored.cluster !== all.cluster)
    printNote(`warning: the streams of cluster ${all.cluster} were not restored without --nats`);
  if (all.blobStore === null || restored.blobs !== null) return;
  printNote(
    all.blobs === null
      ? `warning: the backup refers to the blob store ${all.blobStore}, and does not contain its objects`
      : `The blob store ${all.blobStore} was not restored. If it is lost, restore it with --store.`,
  );
}

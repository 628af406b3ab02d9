/** Writes a backup: a copy of a data directory, the streams of an external NATS, and the objects of a blob store. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { failure, type Result, SkeinException, success, valueIn } from '../../contracts/index.ts';
import { makeFolder, realClock, VERSION } from '../../host/index.ts';
import {
  copyStreams,
  describeLoss,
  isDataLost,
  readStorageRecord,
  StreamReader,
} from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import type { Archive } from './archive-location.ts';
import { type BlobObjects, storeBlobs } from './blobs.ts';
import { refuseInside } from './data-directory.ts';
import { FileUploads } from './file-uploads.ts';
import {
  BACKUP_FORMAT,
  type BackupSummary,
  causeOf,
  MANIFEST_FILE,
  type Manifest,
  summaryOf,
} from './manifest.ts';
import { listFiles, StreamParts } from './parts.ts';
import type { NodeAccess } from './upload-databases.ts';
import { uploadDirectory } from './upload-directory.ts';

/** What to back up, and where. */
export interface BackupRequest {
  readonly archive: Archive;
  /** The absolute path of the data directory, if there is one. */
  readonly dataDir: string | undefined;
  readonly nodes: NodeAccess;
  /** The cluster whose streams are copied. */
  readonly source: { readonly nats: Nats; readonly cluster: string } | undefined;
  /** The blob store that the nodes use, without credentials, and its objects if they are to be copied. */
  readonly blobStore?: { readonly address: string; readonly objects?: BlobObjects | undefined };
  /** The age from which an alert asks for the next backup. */
  readonly maxAgeMs?: number;
  /** Throws to cancel the backup. */
  readonly onProgress: (text: string) => void;
}

/**
 * The directory, the streams and the blob store are copied in that order, so that each has everything
 * that the earlier ones refer to. Fails with BACKUP_FAILED, FILE_UNWRITABLE or as `nodes.copy`
 * does, and then leaves no backup.
 */
export async function createBackup(request: BackupRequest): Promise<Result<BackupSummary>> {
  const { archive, dataDir, nodes, source, blobStore, onProgress } = request;
  const startedAtMs = realClock.wallMs();
  const exists = (detail = '') =>
    failure('FILE_UNWRITABLE', {
      file: archive.shown,
      reason: `the target already exists${detail}`,
    });
  // An unencrypted backup in a folder is itself a data directory.
  const copy = archive.isEncrypted ? undefined : dataDir && archive.folder;
  let isOurs = false;
  try {
    if (dataDir && archive.folder) valueIn(refuseInside(dataDir, archive.folder));
    if (source) await refuseLoss(source, onProgress);
    if (archive.folder === undefined) {
      if (await archive.get(MANIFEST_FILE)) return exists();
    } else if (copy ? existsSync(archive.folder) : !makeFolder(archive.folder)) {
      const isComplete = existsSync(join(archive.folder, MANIFEST_FILE));
      return exists(isComplete ? '' : ', and is not a complete backup; name a new folder');
    }
    if (dataDir && copy) valueIn(await nodes.copy(dataDir, copy));
    isOurs = true;
    const uploads = new FileUploads(archive, onProgress);
    if (dataDir && !copy) await uploadDirectory(dataDir, uploads, nodes);
    const files = copy ? await listFiles(copy, onProgress) : [...uploads.files.values()];
    const streams = source && (await storeStreams(source, request));
    const parts = blobStore?.objects && (await storeBlobs(blobStore.objects, archive, onProgress));
    const manifest: Manifest = {
      format: BACKUP_FORMAT,
      release: VERSION,
      atMs: startedAtMs,
      maxAgeMs: request.maxAgeMs,
      files,
      ...streams,
      ...(blobStore && { blobStore: { address: blobStore.address, ...(parts && { parts }) } }),
    };
    onProgress(`writing ${MANIFEST_FILE}`);
    if (!(await archive.commit(MANIFEST_FILE, Buffer.from(`${JSON.stringify(manifest)}\n`)))) {
      await archive.discard();
      return exists(', because another backup to it has finished first');
    }
    return success(summaryOf(manifest, archive));
  } catch (thrown) {
    if (isOurs) await archive.discard();
    // The errors of the data directory keep their codes.
    if (thrown instanceof SkeinException && thrown.error.code !== 'NATS_FAILED')
      return { ok: false, error: thrown.error };
    return failure('BACKUP_FAILED', { target: archive.shown, reason: causeOf(thrown) });
  }
}

async function refuseLoss(
  { nats, cluster }: NonNullable<BackupRequest['source']>,
  onProgress: BackupRequest['onProgress'],
): Promise<void> {
  const reader = new StreamReader(nats.connection, realClock, onProgress);
  const { loss } = (await reader.ask((jsm) => readStorageRecord({ jsm, cluster }))).record;
  if (isDataLost(loss))
    throw new Error(`the cluster has lost data (${loss}); restore it or accept the loss first`);
  if (loss !== undefined) throw new Error(describeLoss(loss));
}

async function storeStreams(
  { nats, cluster }: NonNullable<BackupRequest['source']>,
  { archive, onProgress }: BackupRequest,
): Promise<Pick<Manifest, 'atMs' | 'jetStream'>> {
  const writers = new Map<string, StreamParts>();
  let count = 0;
  const copied = await copyStreams({
    nats,
    cluster,
    clock: realClock,
    onWait: onProgress,
    write: (stream, message) => {
      const writer = writers.getOrInsertComputed(stream, () => new StreamParts(archive, stream));
      onProgress(`copying ${stream}; ${++count} messages so far`);
      return writer.write(message);
    },
  });
  if (copied.streams.length === 0)
    throw new Error(`NATS at ${nats.url} has no stream of the cluster ${cluster}`);
  const streams = [];
  for (const stream of copied.streams) {
    const parts = (await writers.get(stream.config.name)?.flush()) ?? [];
    streams.push({ ...stream, obsolete: [...stream.obsolete], parts });
  }
  return { atMs: copied.atMs, jetStream: { cluster, streams } };
}

/** Writes a backup: a copy of a data directory, the streams of an external NATS, or both. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder, realClock, VERSION } from '../../host/index.ts';
import { copyStreams, readLoss } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import type { Archive } from './archive.ts';
import {
  BACKUP_FORMAT,
  type BackupSummary,
  MANIFEST_FILE,
  type Manifest,
  summaryOf,
} from './manifest.ts';
import { StreamParts, storeFiles } from './parts.ts';

/** What to back up, and where. */
export interface BackupRequest {
  readonly archive: Archive;
  /** Copies the data directory to a new folder, and removes that on failure. */
  readonly copyDirectory: ((folder: string) => Promise<Result<unknown>>) | undefined;
  /** The cluster whose streams are copied. */
  readonly source: { readonly nats: Nats; readonly cluster: string } | undefined;
  readonly onProgress: (text: string) => void;
}

/**
 * The directory is copied first, so that the streams have everything that its journals have. Fails
 * with BACKUP_FAILED, FILE_UNWRITABLE or as `copyDirectory` does, and then leaves no backup.
 */
export async function createBackup(request: BackupRequest): Promise<Result<BackupSummary>> {
  const { archive, copyDirectory, source, onProgress } = request;
  const startedAtMs = realClock.wallMs();
  const exists = failure('FILE_UNWRITABLE', {
    file: archive.shown,
    reason: 'the target already exists',
  });
  let staging: string | undefined;
  let isOurs = false;
  try {
    const loss = source && (await readLoss(source.nats, source.cluster));
    if (loss !== undefined)
      throw new Error(`the cluster has lost data (${loss}); restore it or accept the loss first`);
    if (archive.folder === undefined) {
      if (await archive.get(MANIFEST_FILE)) return exists;
      if (copyDirectory) staging = await mkdtemp(join(tmpdir(), 'skein-backup-'));
    } else if (!copyDirectory && !makeFolder(archive.folder)) return exists;
    const copy = archive.folder ?? join(staging ?? '', 'data');
    const copied = await copyDirectory?.(copy);
    if (copied?.ok === false) return copied;
    isOurs = true;
    const files = copied ? await storeFiles(copy, archive, onProgress) : [];
    const manifest: Manifest = {
      format: BACKUP_FORMAT,
      release: VERSION,
      atMs: startedAtMs,
      files,
      ...(source && (await storeStreams(source, request))),
    };
    await archive.put(MANIFEST_FILE, Buffer.from(`${JSON.stringify(manifest)}\n`));
    return success(summaryOf(manifest, archive));
  } catch (thrown) {
    if (isOurs) await archive.discard();
    return failure('BACKUP_FAILED', { target: archive.shown, reason: reasonOf(thrown) });
  } finally {
    if (staging !== undefined) await rm(staging, { recursive: true, force: true });
  }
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
    write: (stream, message) => {
      const writer = writers.get(stream) ?? new StreamParts(archive, stream);
      writers.set(stream, writer);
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

/** Checks a backup, and restores its streams and its data directory. */
import { existsSync, readdirSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { errors } from '@nats-io/transport-node';
import { gossipSubject } from '../../cluster/index.ts';
import { DATA_FORMAT, failure, type Result, success } from '../../contracts/index.ts';
import { makeFolder, realClock } from '../../host/index.ts';
import { FORMAT_FILE } from '../../runtime/data-directory/index.ts';
import { FORMAT_ORDER_PREFIX } from '../../sandbox/index.ts';
import {
  type LastBackup,
  type RestoreStreamsOptions,
  restoreStreams,
  type StreamSource,
} from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import type { Archive } from './archive-location.ts';
import { type BlobObjects, restoreBlobs } from './blobs.ts';
import { unlock } from './encryption.ts';
import {
  type BackupSummary,
  causeOf,
  type Manifest,
  partsOf,
  sizeOf,
  summaryOf,
} from './manifest.ts';
import { contentOf, messagesIn, readPart } from './parts.ts';

const LISTENERS_MS = 3_000;

type OnProgress = (text: string) => void;

/** A backup whose manifest has been read. */
export class Backup {
  readonly summary: BackupSummary;
  readonly #archive: Archive;
  readonly #manifest: Manifest;

  /** Fails with BACKUP_UNUSABLE. */
  static async open(archive: Archive, key?: Buffer): Promise<Result<Backup>> {
    try {
      const unlocked = await unlock(archive, key);
      return success(new Backup(unlocked.archive, unlocked.manifest));
    } catch (thrown) {
      return failure('BACKUP_UNUSABLE', { source: archive.shown, reason: causeOf(thrown) });
    }
  }

  private constructor(archive: Archive, manifest: Manifest) {
    this.#archive = archive;
    this.#manifest = manifest;
    this.summary = summaryOf(manifest, archive);
  }

  /** What restored nodes know as their last backup. */
  get age(): LastBackup {
    const { atMs, maxAgeMs = 0 } = this.#manifest;
    return { atMs, maxAgeMs };
  }

  /** Reads everything and compares it with its checksum. Fails with BACKUP_UNUSABLE or DATA_TOO_NEW. */
  async check(onProgress: OnProgress): Promise<Result<void>> {
    try {
      const format = await this.#dataFormat();
      if (format > DATA_FORMAT)
        return failure('DATA_TOO_NEW', { file: this.#archive.shown, format, known: DATA_FORMAT });
      for (const file of this.#manifest.files)
        for await (const _ of contentOf(this.#archive, file)) onProgress(`checking ${file.path}`);
      const parts = partsOf(this.#manifest);
      for (const [at, part] of parts.entries()) {
        onProgress(`checking part ${at + 1} of ${parts.length}`);
        await readPart(this.#archive, part);
      }
      return success(undefined);
    } catch (thrown) {
      return failure('BACKUP_UNUSABLE', { source: this.#archive.shown, reason: causeOf(thrown) });
    }
  }

  /** Returns the newest format that the data directory or the cluster's halt orders name, or 0. */
  async #dataFormat(): Promise<number> {
    const { files, jetStream } = this.#manifest;
    const marker = files.find(({ path }) => path === FORMAT_FILE);
    let format = marker ? Number(Object(await json(contentOf(this.#archive, marker))).format) : 0;
    const halts = jetStream?.streams.find(({ config }) => config.name.endsWith('_HALTS'));
    for await (const { subject } of messagesIn(this.#archive, halts?.parts ?? []))
      format = Math.max(format, Number(subject.split(FORMAT_ORDER_PREFIX)[1] ?? 0));
    return format;
  }

  /** Restores the streams, if there are any, and reads each back. Fails with RESTORE_FAILED. */
  async restoreStreams(
    options: Omit<RestoreStreamsOptions, 'cluster' | 'streams' | 'clock'>,
  ): Promise<Result<void>> {
    if (!this.#manifest.jetStream) return success(undefined);
    const { cluster } = this.#manifest.jetStream;
    const streams = this.#manifest.jetStream.streams.map(
      ({ config, parts, ...copied }): StreamSource => ({
        ...copied,
        config: config as StreamSource['config'],
        bytes: sizeOf(parts),
        read: () => messagesIn(this.#archive, parts),
      }),
    );
    try {
      if (await hasRunningNodes(options.nats, cluster))
        throw new Error(
          `its nodes are running on the NATS at ${options.nats.url}, which was not changed`,
        );
      await restoreStreams({ ...options, cluster, streams, clock: realClock });
      return success(undefined);
    } catch (thrown) {
      return failure('RESTORE_FAILED', { cluster, reason: causeOf(thrown) });
    }
  }

  /** Writes the objects of the blob store, and reads each back. Fails with STORE_UNAVAILABLE. */
  async restoreBlobs(store: BlobObjects, onProgress: OnProgress): Promise<Result<void>> {
    const parts = this.#manifest.blobStore?.parts ?? [];
    try {
      return success(await restoreBlobs(parts, { archive: this.#archive, store }, onProgress));
    } catch (thrown) {
      return failure('STORE_UNAVAILABLE', { store: store.shown, reason: causeOf(thrown) });
    }
  }

  /** Writes the data directory to a new or empty folder, which is empty after a failure. Fails with FILE_UNWRITABLE. */
  async restoreFiles(dataDir: string, onProgress: OnProgress): Promise<Result<void>> {
    const accepted = refuseUsedFolder(dataDir);
    if (!accepted.ok) return accepted;
    try {
      for (const file of this.#manifest.files) {
        onProgress(`restoring ${file.path}`);
        const path = join(dataDir, file.path);
        makeFolder(dirname(path));
        const options = { mode: file.mode, flag: 'wx', flush: true };
        await writeFile(path, contentOf(this.#archive, file), options);
      }
      return success(undefined);
    } catch (thrown) {
      for (const name of existsSync(dataDir) ? readdirSync(dataDir) : [])
        await rm(join(dataDir, name), { recursive: true, force: true });
      return failure('FILE_UNWRITABLE', { file: dataDir, reason: causeOf(thrown) });
    }
  }
}

/** Nodes listen to gossip even while they refuse the streams. They do not answer, but NATS reports if nobody listens. */
const hasRunningNodes = ({ connection }: Nats, cluster: string): Promise<boolean> =>
  connection.request(gossipSubject(cluster, 'all'), '', { timeout: LISTENERS_MS }).then(
    () => true,
    (thrown: unknown) => thrown instanceof errors.TimeoutError,
  );

/** Fails with FILE_UNWRITABLE unless the folder is missing or empty. */
export function refuseUsedFolder(folder: string): Result<void> {
  try {
    if (!existsSync(folder) || readdirSync(folder).length === 0) return success(undefined);
    return failure('FILE_UNWRITABLE', {
      file: folder,
      reason: 'the target already exists and is not empty',
    });
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: folder, reason: causeOf(thrown) });
  }
}

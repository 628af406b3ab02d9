/** Stores files in an archive part by part, and lists them for the manifest. Methods throw on failure. */
import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import type { Archive } from './archive-location.ts';
import type { BackedUpFile, Part } from './manifest.ts';
import { PART_BYTES, writePart } from './parts.ts';

type Chunks = AsyncIterable<Buffer> | Iterable<Buffer>;

/** Runs and the NATS server delete files during a backup. */
export function ignoreMissing(thrown: NodeJS.ErrnoException): undefined {
  if (thrown.code !== 'ENOENT') throw thrown;
}

const plainContent = (file: FileHandle, size: number): Chunks =>
  file.createReadStream({ highWaterMark: Math.min(PART_BYTES, size + 65_536), autoClose: false });

export class FileUploads {
  /** The stored files by their path in the backup. Storing a path again replaces its entry. */
  readonly files = new Map<string, BackedUpFile>();
  /** Throws to cancel the backup. */
  readonly onProgress: (text: string) => void;
  readonly #archive: Archive;
  #count = 0;

  constructor(archive: Archive, onProgress: (text: string) => void) {
    this.#archive = archive;
    this.onProgress = onProgress;
  }

  get isEncrypted(): boolean {
    return this.#archive.isEncrypted === true;
  }

  /** Skips a file that no longer exists. */
  async addFile(path: string, source: string, read = plainContent): Promise<void> {
    await using file = await open(source).catch(ignoreMissing);
    if (!file) return;
    const { mode, size } = await file.stat();
    await this.add(path, read(file, size), mode & 0o777);
  }

  async add(path: string, chunks: Chunks, mode = 0o600): Promise<void> {
    const folder = `files/${this.#count++}`;
    const digest = createHash('sha256');
    const parts: Part[] = [];
    let bytes = 0;
    for await (const chunk of chunks) {
      if (chunk.length === 0) continue;
      this.onProgress(`storing ${path}`);
      digest.update(chunk);
      bytes += chunk.length;
      parts.push(await writePart(this.#archive, `${folder}/${parts.length}`, chunk));
    }
    this.files.set(path, { path, mode, bytes, sha256: digest.digest('hex'), parts });
  }
}

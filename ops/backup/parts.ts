/** Splits the messages of streams and the files of a data directory into objects with checksums. Functions throw on failure. */
import { createHash, hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { Packr } from 'msgpackr';
import type { StreamMessage } from '../../store/index.ts';
import type { Archive } from './archive-location.ts';
import { type BackedUpFile, type Part, READ_ATTEMPTS, STREAMS_FOLDER } from './manifest.ts';

export const PART_BYTES = 8 * 1024 * 1024;
const packr = new Packr({ useRecords: false });

export async function writePart(archive: Archive, name: string, bytes: Uint8Array): Promise<Part> {
  const path = await archive.put(name, bytes);
  return { name: path, bytes: bytes.byteLength, sha256: hash('sha256', bytes) };
}

export async function readPart(archive: Archive, { name, sha256 }: Part): Promise<Buffer> {
  for (let attempt = 1; attempt <= READ_ATTEMPTS; attempt++) {
    const bytes = await archive.get(name);
    if (!bytes) throw new Error(`${name} is missing`);
    if (hash('sha256', bytes) === sha256) return bytes;
  }
  throw new Error(`${name} does not match its checksum`);
}

/** Writes the messages of one stream as MessagePack arrays. */
export class StreamParts {
  readonly #archive: Archive;
  readonly #stream: string;
  readonly #parts: Part[] = [];
  #pending: StreamMessage[] = [];
  #pendingBytes = 0;

  constructor(archive: Archive, stream: string) {
    this.#archive = archive;
    this.#stream = stream;
  }

  async write(message: StreamMessage): Promise<void> {
    this.#pending.push(message);
    this.#pendingBytes += message.subject.length + message.data.byteLength;
    if (this.#pendingBytes >= PART_BYTES) await this.flush();
  }

  /** Writes the pending messages, and returns all parts so far. */
  async flush(): Promise<Part[]> {
    if (this.#pending.length === 0) return this.#parts;
    const name = `${STREAMS_FOLDER}/${this.#stream}/${this.#parts.length}`;
    const bytes = Buffer.from(packr.pack(this.#pending));
    [this.#pending, this.#pendingBytes] = [[], 0];
    this.#parts.push(await writePart(this.#archive, name, bytes));
    return this.#parts;
  }
}

export async function* messagesIn(
  archive: Archive,
  parts: readonly Part[],
): AsyncGenerator<StreamMessage> {
  for (const part of parts) yield* packr.unpack(await readPart(archive, part)) as StreamMessage[];
}

/** Lists the files of a copied data directory with their checksums, and syncs them. */
export async function listFiles(
  copy: string,
  onProgress: (text: string) => void,
): Promise<BackedUpFile[]> {
  const files: BackedUpFile[] = [];
  for (const entry of await readdir(copy, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = join(entry.parentPath, entry.name);
    const path = relative(copy, file);
    const digest = createHash('sha256');
    for await (const chunk of createReadStream(file, { highWaterMark: PART_BYTES })) {
      onProgress(`storing ${path}`);
      digest.update(chunk);
    }
    await using opened = await open(file);
    await opened.sync();
    const { mode, size: bytes } = await opened.stat();
    files.push({ path, mode: mode & 0o777, bytes, sha256: digest.digest('hex') });
  }
  return files;
}

/** Yields the content of a file, and throws at the end if it does not match its checksum. */
export async function* contentOf(archive: Archive, file: BackedUpFile): AsyncGenerator<Buffer> {
  const digest = createHash('sha256');
  for await (const chunk of chunksOf(archive, file)) {
    digest.update(chunk);
    yield chunk;
  }
  if (digest.digest('hex') !== file.sha256)
    throw new Error(`${file.path} does not match its checksum`);
}

async function* chunksOf(archive: Archive, file: BackedUpFile): AsyncGenerator<Buffer> {
  if (!file.parts && archive.folder !== undefined)
    return yield* createReadStream(join(archive.folder, file.path));
  // A backup that was written to a folder and then uploaded has each file as one object.
  for (const part of file.parts ?? [{ ...file, name: file.path }])
    yield await readPart(archive, part);
}

/** Stores audit records that retention deletes, as files of gzipped JSON lines in a folder or in S3. */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import {
  type AuditTrim,
  failure,
  type RecordedEvent,
  reasonOf,
  valueIn,
} from '../../contracts/index.ts';
import { makeFolder, S3Client } from '../../host/index.ts';
import { syncFolder, writeFileDurably } from '../sqlite/database-file.ts';

/** One line of a file, in the form that `skein audit --json` prints. `sequence` is the position in the node's audit log. */
type ArchivedRecord = Pick<RecordedEvent, 'sequence' | 'atMs' | 'type' | 'body' | 'hash'> & {
  readonly node: string;
};

type ArchivedFile = Required<Pick<AuditTrim, 'file' | 'sha256'>>;

const REQUEST_MS = 120_000;
const FILE_BYTES_MAX = 64 * 1024 * 1024;
const FILE_NAME = /^[\w-]+\/[\w-]+\.jsonl\.gz$/;

/** An audit archive. Its files never change, so it may be on write-once storage. */
export class AuditArchive {
  readonly #address: string;
  readonly #s3: S3Client | undefined;

  /** `address` is a folder or `s3+https://HOST/BUCKET/PREFIX`. */
  constructor(address: string) {
    this.#address = address;
    this.#s3 = address.startsWith('s3+') ? new S3Client(address) : undefined;
  }

  /** @throws SkeinException with FILE_UNWRITABLE */
  async write(node: string, events: readonly RecordedEvent[]): Promise<ArchivedFile> {
    const lines = events.map(({ streamSequence: sequence, atMs, type, body, hash }) => {
      const record: ArchivedRecord = { sequence, atMs, type, body, hash, node };
      return `${JSON.stringify(record)}\n`;
    });
    const bytes = await promisify(gzip)(lines.join(''));
    const sha256 = hash('sha256', bytes);
    const from = String(events[0]?.streamSequence).padStart(12, '0');
    const file = `${node}/${from}-${sha256.slice(0, 12)}.jsonl.gz`;
    await this.#put(file, bytes).catch((thrown: unknown) =>
      valueIn(failure('FILE_UNWRITABLE', { file: this.#address, reason: reasonOf(thrown) })),
    );
    return { file, sha256 };
  }

  /** @throws SkeinException with FILE_UNREADABLE if the file is missing or has been changed */
  async read({ file, sha256 }: ArchivedFile): Promise<readonly ArchivedRecord[]> {
    try {
      if (!FILE_NAME.test(file)) throw new Error('it is not the name of an archive file');
      const bytes = await (this.#s3?.get(file, FILE_BYTES_MAX, AbortSignal.timeout(REQUEST_MS)) ??
        readFile(join(this.#address, file)));
      if (!bytes) throw new Error('it does not exist');
      if (hash('sha256', bytes) !== sha256)
        throw new Error('it has been changed: its SHA-256 is not the one in the audit log');
      const lines = `${await promisify(gunzip)(bytes)}`.trimEnd().split('\n');
      return lines.map((line) => JSON.parse(line) as ArchivedRecord);
    } catch (thrown) {
      const details = { file: `${this.#address}/${file}`, reason: reasonOf(thrown) };
      return valueIn(failure('FILE_UNREADABLE', details));
    }
  }

  async #put(file: string, bytes: Buffer): Promise<void> {
    if (this.#s3) return this.#s3.put(file, bytes, AbortSignal.timeout(REQUEST_MS));
    const path = join(this.#address, file);
    if (makeFolder(dirname(path))) syncFolder(dirname(path));
    writeFileDurably(path, bytes);
  }
}

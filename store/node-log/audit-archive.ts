/** Stores audit records that retention deletes, as files of gzipped JSON lines in a folder or in S3. */
import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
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

/** `sha256` may be only the start of the digest. No record is later than `untilMs`. */
export type ArchivedFile = Required<Pick<AuditTrim, 'file' | 'sha256' | 'untilMs'>>;

const REQUEST_MS = 120_000;
const FILE_BYTES_MAX = 64 * 1024 * 1024;
const FOLDER = 'audit';
/** A name has the node, the time of the last record in UTC, the first sequence, and the start of the SHA-256. */
const FILE_NAME = /^audit\/[\w-]+\/([\d-]{10})T(\d\d)(\d\d)(\d\d)-\d+-([0-9a-f]{12})\.jsonl\.gz$/;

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
    const untilMs = events.at(-1)?.atMs ?? 0;
    const time = new Date(Math.ceil(untilMs / 1_000) * 1_000)
      .toISOString()
      .slice(0, 19)
      .replaceAll(':', '');
    const file = `${FOLDER}/${node}/${time}-${from}-${sha256.slice(0, 12)}.jsonl.gz`;
    await this.#put(file, bytes);
    return { file, sha256, untilMs };
  }

  /**
   * Writes a small file, so that a wrong address shows long before the first records expire.
   * @throws SkeinException with FILE_UNWRITABLE
   */
  probe(node: string): Promise<void> {
    return this.#put(
      `${FOLDER}/${node}/README`,
      Buffer.from('Read these files with: skein audit --archive\n'),
    );
  }

  /**
   * Returns what the names of the files tell, newest first.
   * @throws SkeinException with FILE_UNREADABLE
   */
  async list(): Promise<readonly ArchivedFile[]> {
    const listing =
      this.#s3?.list(FOLDER, AbortSignal.timeout(REQUEST_MS)) ??
      readdir(join(this.#address, FOLDER), { recursive: true }).then((names) =>
        names.map((name) => `${FOLDER}/${name}`),
      );
    const names = await listing.catch((thrown: unknown) =>
      valueIn<never>(failure('FILE_UNREADABLE', { file: this.#address, reason: reasonOf(thrown) })),
    );
    const files = names.flatMap((file) => {
      const [, day, hours, minutes, seconds, sha256] = FILE_NAME.exec(file) ?? [];
      return sha256
        ? { file, sha256, untilMs: Date.parse(`${day}T${hours}:${minutes}:${seconds}Z`) }
        : [];
    });
    return files.sort((a, b) => b.untilMs - a.untilMs);
  }

  /** @throws SkeinException with FILE_UNREADABLE if the file is missing or has been changed */
  async read({ file, sha256 }: ArchivedFile): Promise<readonly ArchivedRecord[]> {
    try {
      if (!FILE_NAME.test(file)) throw new Error('it is not the name of an archive file');
      const bytes = await (this.#s3?.get(file, FILE_BYTES_MAX, AbortSignal.timeout(REQUEST_MS)) ??
        readFile(join(this.#address, file)));
      if (!bytes) throw new Error('it does not exist');
      if (!hash('sha256', bytes).startsWith(sha256))
        throw new Error('it has been changed: its SHA-256 is not the recorded one');
      const lines = `${await promisify(gunzip)(bytes)}`.trimEnd().split('\n');
      return lines.map((line) => JSON.parse(line) as ArchivedRecord);
    } catch (thrown) {
      const details = { file: `${this.#address}/${file}`, reason: reasonOf(thrown) };
      return valueIn(failure('FILE_UNREADABLE', details));
    }
  }

  async #put(file: string, bytes: Buffer): Promise<void> {
    try {
      if (this.#s3) return await this.#s3.put(file, bytes, AbortSignal.timeout(REQUEST_MS));
      const path = join(this.#address, file);
      if (makeFolder(dirname(path))) syncFolder(dirname(path));
      writeFileDurably(path, bytes);
    } catch (thrown) {
      valueIn(failure('FILE_UNWRITABLE', { file: this.#address, reason: reasonOf(thrown) }));
    }
  }
}

/** `backup.json` lists everything in a backup with its checksum. It is written last, so a backup without it is incomplete. */
import Type, { type Static } from 'typebox';
import { checker, reasonOf } from '../../contracts/index.ts';
import type { Archive } from './archive-location.ts';

export const MANIFEST_FILE = 'backup.json';
/** The folder of a backup that holds the messages of its streams, and the objects of its blob store. */
export const STREAMS_FOLDER = 'streams';
export const BACKUP_FORMAT = 1;
/** The format of a file that holds an encrypted manifest. */
export const ENCRYPTED_FORMAT = 2;
/** A proxy can end a response early without an error, so what looks damaged is read again. */
export const READ_ATTEMPTS = 3;

const count = Type.Integer({ minimum: 0 });
/** A relative path that cannot leave the backup or the restored directory. */
const path = Type.String({ minLength: 1, pattern: '^(?!/)(?!(?:[^]*/)?\\.\\.(?:/|$))' });

const PartSchema = Type.Object({ name: path, bytes: count, sha256: Type.String() });
/** One object of the archive. */
export type Part = Static<typeof PartSchema>;

const BLOB_PATTERN = '^(packages|values/[\\w-]+)/[0-9a-f]+$';
/** The names of the objects that Skein keeps in a blob store. */
export const BLOB_NAME = new RegExp(BLOB_PATTERN);
const BlobPartSchema = Type.Object({
  ...PartSchema.properties,
  object: Type.String({ pattern: BLOB_PATTERN }),
});
/** One object of the blob store. */
export type BlobPart = Static<typeof BlobPartSchema>;

const FileSchema = Type.Object({
  path,
  mode: Type.Integer({ minimum: 0, maximum: 0o777 }),
  bytes: count,
  sha256: Type.String(),
  /** The objects that hold the file. In an unencrypted folder there are none, because the file is at its path. */
  parts: Type.Optional(Type.Array(PartSchema)),
});
/** One file of the data directory. */
export type BackedUpFile = Static<typeof FileSchema>;

const StreamSchema = Type.Object({
  /** The configuration as the server reported it. */
  config: Type.Object({ name: Type.String(), subjects: Type.Array(Type.String()) }),
  lastSequence: count,
  messages: count,
  obsolete: Type.Array(count),
  parts: Type.Array(PartSchema),
});

const ManifestSchema = Type.Object({
  format: Type.Literal(BACKUP_FORMAT),
  release: Type.String(),
  atMs: Type.Number(),
  /** The age from which an alert asks for the next backup, also after a restore. */
  maxAgeMs: Type.Optional(Type.Number()),
  files: Type.Array(FileSchema),
  /** Absent for a standalone node, and for a managed nats-server, whose data is among the files. */
  jetStream: Type.Optional(
    Type.Object({ cluster: Type.String(), streams: Type.Array(StreamSchema) }),
  ),
  /** The blob store that the nodes use, without credentials, and its objects if they were copied. */
  blobStore: Type.Optional(
    Type.Object({ address: Type.String(), parts: Type.Optional(Type.Array(BlobPartSchema)) }),
  ),
});
export type Manifest = Static<typeof ManifestSchema>;
const check = checker(ManifestSchema);

/** @throws an Error that says why the backup cannot be used, or the error of the archive. */
export async function readManifestFile(
  archive: Archive,
  attempt = 1,
): Promise<{ readonly bytes: Buffer; readonly parsed: unknown }> {
  const bytes = await archive.get(MANIFEST_FILE);
  if (!bytes) throw new Error(`it has no ${MANIFEST_FILE}, so it is incomplete or not a backup`);
  const parsed = parse(bytes);
  if (!parsed && attempt < READ_ATTEMPTS) return readManifestFile(archive, attempt + 1);
  if (typeof parsed?.format === 'number' && parsed.format > ENCRYPTED_FORMAT)
    throw new Error(
      `a newer release wrote it in format ${parsed.format}, and this release reads formats up to ${ENCRYPTED_FORMAT}`,
    );
  return { bytes, parsed };
}

/** @throws an Error if the manifest is damaged. */
export function manifestIn(bytes: Buffer): Manifest {
  const checked = check(parse(bytes));
  if (!checked.ok) throw new Error(`${MANIFEST_FILE} is damaged`);
  return checked.value;
}

function parse(bytes: Buffer): { readonly format?: unknown } | undefined {
  try {
    return JSON.parse(`${bytes}`);
  } catch {
    return undefined;
  }
}

/** Describes what a backup or a restore has thrown. */
export const causeOf = (thrown: unknown): string => reasonOf(thrown).replace(/^Error: /, '');

export const sizeOf = (items: readonly { readonly bytes: number }[]): number =>
  items.reduce((sum, { bytes }) => sum + bytes, 0);

/** The size and the contents of a backup. */
export interface BackupSummary {
  /** The address without credentials. */
  readonly location: string;
  /** Every write that was acknowledged before this time is in the backup. */
  readonly atMs: number;
  readonly isEncrypted: boolean;
  readonly files: number;
  readonly bytes: number;
  /** Null unless the backup has the streams of an external NATS. */
  readonly cluster: string | null;
  readonly streams: readonly { readonly name: string; readonly messages: number }[];
  /** The blob store that the nodes use. Null if they have none, or if the command did not know of it. */
  readonly blobStore: string | null;
  /** The number of its objects. Null if they were not copied. */
  readonly blobs: number | null;
}

/** Returns the parts of the streams and of the blob store. */
export const partsOf = ({ jetStream, blobStore }: Manifest): readonly Part[] => [
  ...(jetStream?.streams.flatMap(({ parts }) => parts) ?? []),
  ...(blobStore?.parts ?? []),
];

export function summaryOf(manifest: Manifest, archive: Archive): BackupSummary {
  const { atMs, files, jetStream, blobStore } = manifest;
  const streams = jetStream?.streams ?? [];
  return {
    location: archive.shown,
    atMs,
    isEncrypted: archive.isEncrypted ?? false,
    files: files.length,
    bytes: sizeOf(files) + sizeOf(partsOf(manifest)),
    cluster: jetStream?.cluster ?? null,
    streams: streams.map(({ config, messages }) => ({ name: config.name, messages })),
    blobStore: blobStore?.address ?? null,
    blobs: blobStore?.parts?.length ?? null,
  };
}

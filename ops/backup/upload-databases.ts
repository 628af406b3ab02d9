/** Stores the databases of one node as of one moment, straight from their files. Functions throw on failure. */
import { statSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Result, sleep, type TimerHandle, valueIn } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  FREEZE_MS,
  headOfSnapshot,
  type LoggedPages,
  livePagesOf,
  readLoggedPages,
} from '../../store/index.ts';
import { stagingFolderIn } from './data-directory.ts';
import { type FileUploads, ignoreMissing } from './file-uploads.ts';

/** Reaches the node that runs on a data directory, if one does. */
export interface NodeAccess {
  /** Starts or renews a freeze, and returns the inodes of its files. Null while another backup has one. */
  readonly freeze: (dataDir: string) => Promise<readonly string[] | null>;
  readonly thaw: (dataDir: string) => Promise<unknown>;
  /** Copies the data directory to a new folder, and removes that on failure. */
  readonly copy: (dataDir: string, folder: string) => Promise<Result<unknown>>;
}

interface Databases {
  readonly dataDir: string;
  /** The place of the directory within the backup. */
  readonly path: string;
  readonly names: readonly string[];
  readonly uploads: FileUploads;
  readonly nodes: NodeAccess;
}

const ATTEMPTS = 3;
const WAIT_MS = 500;

/** Calls `uploadOthers` right after that moment, so that the node's other files fit its databases. */
export async function uploadDatabases(
  databases: Databases,
  uploadOthers: () => Promise<void>,
): Promise<void> {
  const { dataDir, names } = databases;
  if (names.length === 0) return uploadOthers();
  const files = names.map((name) => join(dataDir, name));
  // A node that starts or stops meanwhile changes its files.
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    await using freeze = await frozen(databases);
    const before = versionOf(files);
    const logs = await readLogs(files.filter((file) => !isSnapshot(file, freeze.inodes)));
    if (!logs) continue;
    await uploadOthers();
    await uploadFrom(dataDir, databases, logs);
    if (versionOf(files) === before) return;
  }
  // A busy node that cannot freeze has to make a copy. Data that is to be encrypted must not leave its directory for that.
  const { isEncrypted } = databases.uploads;
  const staging = stagingFolderIn(isEncrypted ? dataDir : tmpdir());
  try {
    const copied = await databases.nodes.copy(dataDir, staging);
    if (!copied.ok && isEncrypted)
      throw new Error(
        `the databases can be neither read in place nor copied (${copied.error.message}). Stop the node, and retry`,
      );
    valueIn(copied);
    await uploadOthers();
    await uploadFrom(staging, databases, new Map());
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

type Logs = ReadonlyMap<string, LoggedPages & { readonly head: string | undefined }>;

async function readLogs(files: readonly string[]): Promise<Logs | undefined> {
  const logs = [];
  for (const file of files) {
    // A journal's head file is read first, because it must not be ahead of the log.
    const head = await readFile(`${file}-head`, 'utf8').catch(ignoreMissing);
    const logged = await readLoggedPages(file).catch(ignoreMissing);
    if (!logged) return undefined;
    logs.push([file, { ...logged, head }] as const);
  }
  return new Map(logs);
}

const statOf = (file: string) => statSync(file, { bigint: true, throwIfNoEntry: false });

const versionOf = (files: readonly string[]): string =>
  files
    .map(statOf)
    .map((found) => `${found?.ino} ${found?.size} ${found?.mtimeNs}`)
    .join();

const isSnapshot = (file: string, frozenInodes: readonly string[]): boolean =>
  frozenInodes.includes(`${statOf(file)?.ino}`) || !statOf(`${file}-wal`)?.size;

async function uploadFrom(
  folder: string,
  { path, names, uploads }: Databases,
  logs: Logs,
): Promise<void> {
  for (const name of names) {
    const logged = logs.get(join(folder, name));
    const head = logged ? logged.head : headOfSnapshot(join(folder, name));
    if (head !== undefined) await uploads.add(join(path, `${name}-head`), [Buffer.from(head)]);
    await uploads.addFile(join(path, name), join(folder, name), (file) =>
      livePagesOf(file, logged),
    );
  }
}

/** Keeps the node's databases frozen until it is disposed of. */
async function frozen({ dataDir, nodes, uploads }: Databases) {
  let inodes = await nodes.freeze(dataDir);
  while (inodes === null) {
    uploads.onProgress('waiting for another backup of this node');
    await sleep(realTimers, WAIT_MS);
    inodes = await nodes.freeze(dataDir);
  }
  let renewal: Promise<unknown> | undefined;
  const renewLater = (): TimerHandle =>
    realTimers.after(FREEZE_MS / 6, () => {
      renewal = nodes.freeze(dataDir);
      timer = renewLater();
    });
  let timer = renewLater();
  return {
    inodes,
    [Symbol.asyncDispose]: async () => {
      timer.cancel();
      await renewal;
      await nodes.thaw(dataDir);
    },
  };
}

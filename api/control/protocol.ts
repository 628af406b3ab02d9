/** Where a node's control endpoint is, and what goes over it: HTTP on a Unix socket that its owner alone can open. */
import { createHash } from 'node:crypto';
import { lstat } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { type Failure, failure, type StructuredOutcome } from '../../contracts/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import type { RolloutReport, RolloutStep } from '../../supervisor/index.ts';

/** Answered at once by whatever listens. */
export const ALIVE_PATH = '/v1/alive';

/** By an `Upgrade` a node's next supervisor gets a stream to it there, as the first had a pipe. */
export const SUPERVISE_PATH = '/v1/supervisor';

/** The working directory of the command, as base64 of UTF-8. It is a header because older nodes refuse unknown body fields. */
export const WORKING_DIR_HEADER = 'skein-working-dir';

/** On top of the time that receipts of a release have: sandbox hosts begin anew, and a node may be long busy with them. */
export const RELEASE_GRACE_MS = 8_000;

/** One line each of the answer to POST /v1/runs, and to whoever follows a run. */
export type RunLine = { readonly event: RunEvent } | { readonly outcome: StructuredOutcome };

/** One line each of the answer to POST /v1/redeploy. */
export type RedeployLine = { readonly step: RolloutStep } | { readonly done: RolloutReport };

/** Of a path: `sun_path` has 108. https://man7.org/linux/man-pages/man7/unix.7.html */
const PATH_BYTES_MAX = 100;

export interface ControlSocket {
  readonly folder: string;
  readonly path: string;
  /** Whoever can write to the data directory is the node already. Anywhere else the folder has to be looked at. */
  readonly isInDataDir: boolean;
}

/**
 * In the data directory, where nobody else can make one. Below a longer path it has to be in the folder for temporary files, with a hash
 * for its name: there another user may be first, and then no node starts.
 */
export function controlSocket(dataDir: string): ControlSocket {
  const own = resolve(dataDir);
  const path = join(own, 'control.sock');
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX) return { folder: own, path, isInDataDir: true };
  const folder = join(tmpdir(), `skein-${userInfo().uid}`);
  const name = createHash('sha256').update(own).digest('hex').slice(0, 16);
  return { folder, path: join(folder, `${name}.sock`), isInDataDir: false };
}

/**
 * Why the folder of a socket is not to be used: others can reach what is in it, and could answer in the node's name. Undefined: it is
 * right, or not there. Failure: CONFIG_INVALID.
 */
export async function folderProblem({
  folder,
  isInDataDir,
}: ControlSocket): Promise<Failure | undefined> {
  if (isInDataDir) return undefined;
  const found = await lstat(folder).catch(() => undefined);
  if (!found) return undefined;
  const isOwn =
    found.isDirectory() && found.uid === process.getuid?.() && (found.mode & 0o077) === 0;
  if (isOwn) return undefined;
  return failure('CONFIG_INVALID', {
    file: folder,
    found: 'a folder that others can open, or have made',
    expected: 'one of yours with mode 700, or a shorter path for the data directory',
  });
}

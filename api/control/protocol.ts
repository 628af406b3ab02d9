/**
 * The location and protocol of the control socket: HTTP over a Unix socket that only its owner can
 * open.
 */
import { createHash } from 'node:crypto';
import { readlinkSync } from 'node:fs';
import { lstat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { Duplex } from 'node:stream';
import {
  type Failure,
  failure,
  type Result,
  type SkeinError,
  type StructuredOutcome,
} from '../../contracts/index.ts';
import { isPrivateFolder, operatingSystem, userId } from '../../host/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import type { RolloutReport, RolloutStep } from '../../supervisor/index.ts';

/** The liveness probe, which any listening process answers immediately. */
export const ALIVE_PATH = '/v1/alive';

/**
 * A new supervisor upgrades a request to this path into a stream, which replaces the first
 * supervisor's pipe.
 */
export const SUPERVISE_PATH = '/v1/supervisor';

/** A client upgrades a request to this path into a channel for many requests; see `channel.ts`. */
export const CHANNEL_PATH = '/v1/channel';
/** Upgrades a connection so that it carries many HTTP connections. */
export const MULTIPLEX_PATH = '/v1/multiplex';

/** A gateway upgrades a request to this path into the connection of a worker. Its query says whose it is. */
export const WORKER_STREAM_PATH = '/v1/worker-stream';
/** The same for a replica of an application. */
export const REPLICA_STREAM_PATH = '/v1/replica-stream';

/** Checks the policy for a client of the HTTP API, and then sends its message to an actor. */
export const ACTOR_CALLS_PATH = '/v1/actor-calls';

/** Takes a gateway's report of the connections that it holds. */
export const CONNECTIONS_PATH = '/v1/actor-connections';

/** Takes the transient events that a client has sent on its connection. */
export const CLIENT_EVENTS_PATH = '/v1/actor-client-events';

/** Checks the policy for a client of the HTTP API, starts its run, and reports on it. */
export const RUN_STARTS_PATH = '/v1/run-starts';

/** Lists the nodes that a process answers for, with their partitions. */
export const RUN_OWNERS_PATH = '/v1/run-owners';

/** What a client uses in place of the socket if the node is in its own process. */
export interface DirectLink {
  /** Passes the body and the answer by reference, and never rejects. */
  readonly request: (
    path: string,
    body: unknown,
    options?: {
      readonly write?: (line: object) => void;
      readonly signal?: AbortSignal | undefined;
      readonly isFrequent?: true | undefined;
    },
  ) => Promise<Result<unknown>>;
  readonly openStream: (path: string, origin: URLSearchParams) => Duplex;
}

/** Returns what the socket would make of a value. */
export const copyAsJson = <T>(value: T): T =>
  value === undefined ? value : JSON.parse(JSON.stringify(value));

/** Shared, because `abort()` without a reason captures a stack trace each time. */
export const DISCONNECTED: Error = new Error('the client disconnected');

export const isDisconnection = ({ code }: SkeinError): boolean =>
  code === 'NODE_UNREACHABLE' || code === 'API_UNREACHABLE';

/** The route of the HTTP API that carries control requests from another machine. */
export const REMOTE_CONTROL_PATH = '/v1/control';

/** The working directory of the command, as base64 of UTF-8. It is a header because older nodes refuse unknown body fields. */
export const WORKING_DIR_HEADER = 'skein-working-dir';

/**
 * Added to the acknowledgement timeout of a release. Releasing restarts the sandbox hosts, which
 * can keep a node busy for long.
 */
export const RELEASE_GRACE_MS = 8_000;

const KNOWN_ROUTE = 'a route of the control socket';

export const unknownRoute = (method: string | undefined, path: string): Failure =>
  failure('ARGUMENT_INVALID', {
    argument: 'path',
    found: `${method} ${path.slice(0, 100)}`,
    expected: KNOWN_ROUTE,
  });

/** Returns whether a request was refused unread, because the node's release lacks its route. */
export const isUnknownRoute = ({ code, details }: SkeinError): boolean =>
  code === 'ARGUMENT_INVALID' && Object(details).expected === KNOWN_ROUTE;

/** Returns whether a node has refused a request because its schema lacks a field. */
export function isUnknownToNode(answer: Result<unknown>): boolean {
  if (answer.ok || answer.error.code !== 'ARGUMENT_INVALID') return false;
  const { details } = answer.error;
  return 'found' in details && /^unknown field \w+$/.test(String(details.found));
}

/** One line of the response to starting or following a run. */
export type RunLine =
  | { readonly event: RunEvent }
  | { readonly outcome: StructuredOutcome; readonly isProvisional?: true };

/** One line of the response to `POST /v1/redeploy`. */
export type RedeployLine = { readonly step: RolloutStep } | { readonly done: RolloutReport };

/** `sun_path` holds 104 bytes on macOS, and 108 on Linux: https://man7.org/linux/man-pages/man7/unix.7.html */
const PATH_BYTES_MAX = 100;

export interface ControlSocket {
  readonly folder: string;
  readonly path: string;
  /**
   * Anyone who can write to the data directory already controls the node. Any other folder needs a
   * permission check.
   */
  readonly isInDataDir: boolean;
}

/** The name of the socket in the data directory, or of the link to it. */
export const SOCKET_FILE = 'control.sock';

/** Returns the socket of the node that runs on a directory. That node may have another temporary folder than this process. */
export function controlSocket(dataDir: string): ControlSocket {
  const socket = newControlSocket(dataDir);
  if (socket.isInDataDir) return socket;
  try {
    const path = readlinkSync(join(dataDir, SOCKET_FILE));
    // A copy of the directory has the link of the original.
    const isOwn = basename(path) === basename(socket.path);
    return isOwn ? { folder: dirname(path), path, isInDataDir: false } : socket;
  } catch {
    return socket;
  }
}

/**
 * Returns where this process would create the socket. That is normally the data directory, where no other
 * user can create one. If that path is too long, it is the temporary folder, under a hashed name;
 * another user could claim that folder first, and the node then refuses to start.
 */
export function newControlSocket(dataDir: string): ControlSocket {
  const own = operatingSystem.sharedPath(dataDir);
  const path = join(own, SOCKET_FILE);
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX) return { folder: own, path, isInDataDir: true };
  const folder = join(tmpdir(), `skein-${userId()}`);
  const name = createHash('sha256').update(own).digest('hex').slice(0, 16);
  return { folder, path: join(folder, `${name}.sock`), isInDataDir: false };
}

/**
 * Fails with CONFIG_INVALID if other users can access the socket's folder, because they could
 * impersonate the node. Returns undefined if the folder is safe or does not exist.
 */
export async function folderProblem({
  folder,
  isInDataDir,
}: ControlSocket): Promise<Failure | undefined> {
  if (isInDataDir) return undefined;
  const found = await lstat(folder).catch(() => undefined);
  if (!found || isPrivateFolder(found)) return undefined;
  return failure('CONFIG_INVALID', {
    file: folder,
    found: 'a folder that another user owns or can open',
    expected: 'a folder that you own with mode 700, or a shorter data directory path',
  });
}

/** The route that answers a `StreamPoll`. */
export const RUN_STREAM_PATH = '/v1/run-streams';

/** A gateway posts the spans of its requests here, at most this many at a time. */
export const REQUEST_SPANS_PATH = '/v1/request-spans';
export const REQUEST_SPANS_MAX = 200;

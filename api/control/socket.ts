/**
 * HTTP on a data directory's Unix socket: listening, reading request bodies and writing responses.
 */

import { existsSync } from 'node:fs';
import { chmod, symlink, unlink } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import {
  type ByteStream,
  type Checked,
  decodeText,
  ERROR_TABLE,
  errorOf,
  type Failure,
  failure,
  INVALID_JSON,
  jsonArgumentError,
  LIMITS,
  parseJson,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { makeFolder, streamOver } from '../../host/index.ts';
import { batchedStreamOver } from './batch-writes.ts';
import { type ChannelHandler, serveChannel } from './channel.ts';
import { Multiplexer } from './multiplexer.ts';
import {
  ALIVE_PATH,
  CHANNEL_PATH,
  controlSocket,
  folderProblem,
  MULTIPLEX_PATH,
  newControlSocket,
  SOCKET_FILE,
  SUPERVISE_PATH,
} from './protocol.ts';

const UPGRADED = 'Connection: Upgrade\r\nUpgrade: skein';

export interface ControlServer {
  readonly path: string;
  readonly close: () => Promise<void>;
}

/**
 * Returns the receiver of a new supervisor's stream, or undefined while the node still has a
 * supervisor.
 */
export type NextSupervisor = () => ((stream: ByteStream) => void) | undefined;

/**
 * Listens on the control socket, replacing a stale socket file. Fails with NODE_RUNNING if a live
 * process answers there, or with CONFIG_INVALID or FILE_UNWRITABLE. By default no supervisor may
 * attach, and no channel or relayed stream is served.
 */
export async function listenForControl(
  dataDir: string,
  serve: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
  nextSupervisor: NextSupervisor = () => undefined,
  onChannelRequest?: ChannelHandler,
  streams: ReadonlyMap<string, (stream: ByteStream, origin: URLSearchParams) => void> = new Map(),
): Promise<Result<ControlServer>> {
  const socket = newControlSocket(dataDir);
  const { folder, path } = socket;
  const unusable = (thrown: unknown): Failure =>
    failure('FILE_UNWRITABLE', { file: path, reason: reasonOf(thrown) });
  try {
    makeFolder(folder);
  } catch (thrown) {
    return unusable(thrown);
  }
  const problem = await folderProblem(socket);
  if (problem) return problem;
  if (await isListening(controlSocket(dataDir).path))
    return failure('NODE_RUNNING', { dataDir, pid: 0 });
  await unlink(path).catch(() => undefined);
  // Only clients close idle connections. A timeout here would reset a request that arrived while either process was busy.
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    if (request.url === ALIVE_PATH) return sendValue(response, null);
    serve(request, response).catch((thrown: unknown) => sendError(response, errorOf(thrown)));
  });
  const upgraded = new Set<Duplex>();
  const receiverOf = (url = ''): ((socket: Socket) => void) | undefined => {
    const [route = '', query] = url.split('?');
    if (route === MULTIPLEX_PATH)
      return (socket) => new Multiplexer(socket, (each) => server.emit('connection', each));
    if (route === CHANNEL_PATH && onChannelRequest)
      return (socket) => serveChannel(socket, onChannelRequest);
    const onStream = streams.get(route);
    if (onStream)
      return (socket) => {
        // The sockets of an HTTP server stay half open when the other side closes.
        socket.once('end', () => socket.destroy());
        onStream(batchedStreamOver(socket), new URLSearchParams(query));
      };
    const attach = route === SUPERVISE_PATH ? nextSupervisor() : undefined;
    return attach && ((socket) => attach(streamOver(socket)));
  };
  server.on('upgrade', ({ url }, socket) => {
    const take = receiverOf(url);
    if (!take) return void socket.end('HTTP/1.1 409 Conflict\r\nConnection: close\r\n\r\n');
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${UPGRADED}\r\n\r\n`);
    upgraded.add(socket);
    socket.once('close', () => upgraded.delete(socket));
    take(socket as Socket);
  });
  try {
    await new Promise<void>((listening, failed) => {
      server.once('error', failed);
      server.listen(path, listening);
    });
    await chmod(path, 0o600);
  } catch (thrown) {
    await closeServer(server, upgraded);
    return unusable(thrown);
  }
  const removeLink = socket.isInDataDir ? undefined : await linkTo(path, dataDir);
  const close = async (): Promise<void> => {
    await removeLink?.();
    await closeServer(server, upgraded);
  };
  return success({ path, close });
}

/** Returns the function that removes the link. Without one, commands that have the same temporary folder still find the socket. */
async function linkTo(path: string, dataDir: string): Promise<() => Promise<void>> {
  const link = join(dataDir, SOCKET_FILE);
  const remove = (): Promise<void> => unlink(link).catch(() => undefined);
  await remove();
  await symlink(path, link).catch(() => undefined);
  return remove;
}

/** Opens and closes the control socket, to learn whether a node could. Fails as `listenForControl` does. */
export async function tryControlSocket(dataDir: string): Promise<Result<void>> {
  // A new directory has no previous release to return to.
  if (!existsSync(dataDir)) return success(undefined);
  const server = await listenForControl(
    dataDir,
    async (_request, response) => void response.destroy(),
  );
  return server.ok ? success(await server.value.close()) : server;
}

const isListening = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });

/** Also closes the upgraded connections, which the server no longer manages but would wait for. */
const closeServer = (server: Server, upgraded: ReadonlySet<Duplex>): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
    for (const socket of upgraded) socket.destroy();
  });

export async function readChecked(
  request: IncomingMessage,
  { method, check }: { readonly method: string; check(body: unknown): Checked<unknown> },
  limit: BodyLimit = DEFAULT_LIMIT,
): Promise<Result<unknown>> {
  const body = method === 'GET' ? success(undefined) : await readBody(request, limit);
  return body.ok ? checkBody(body.value, check) : body;
}

/** Fails with ARGUMENT_INVALID. */
export function checkBody(
  body: unknown,
  check: (body: unknown) => Checked<unknown>,
): Result<unknown> {
  const checked = check(body);
  if (checked.ok) return success(checked.value);
  const { pointer = '/', ...mismatch } = checked.mismatch;
  const argument = `body${pointer === '/' ? '' : pointer}`;
  return failure('ARGUMENT_INVALID', { argument, ...mismatch });
}

/** The size limit and the accounting for one request body. */
export interface BodyLimit {
  readonly mostBytes: number;
  /** What the error for a larger body suggests. */
  readonly advice?: string | undefined;
  /** Called for each chunk. Returning a failure stops the read. */
  readonly take: (bytes: number) => Failure | undefined;
}
const DEFAULT_LIMIT: BodyLimit = { mostBytes: LIMITS.httpBodyBytes, take: () => undefined };

const DEFAULT_ADVICE =
  'a smaller body: send large data in parts, or let a plan read a file with `forEach` and `chunkBytes`';

/** Fails as `take` does, or with ARGUMENT_INVALID if the body is too large. */
export async function readBytes(
  request: IncomingMessage,
  { mostBytes, take, advice: expected = DEFAULT_ADVICE }: BodyLimit,
): Promise<Result<Buffer>> {
  const tooLarge = (): Failure => {
    const found = `more than ${mostBytes} bytes in one request`;
    return failure('ARGUMENT_INVALID', { argument: 'body', found, expected });
  };
  const chunks: Buffer[] = [];
  // A declared length over the limit is rejected at once. Only bytes that have arrived are counted
  // by `take`.
  if (Number(request.headers['content-length'] ?? 0) > mostBytes) return tooLarge();
  if (request.destroyed) throw request.errored ?? new Error('the request was aborted');
  return new Promise((resolve, reject) => {
    let receivedBytes = 0;
    const onData = (chunk: Buffer): void => {
      receivedBytes += chunk.length;
      const refused = receivedBytes > mostBytes ? tooLarge() : take(chunk.length);
      if (!refused) return void chunks.push(chunk);
      request.off('data', onData).pause();
      resolve(refused);
    };
    request.on('data', onData);
    request.on('error', reject);
    request.on('end', () => resolve(success(Buffer.concat(chunks))));
  });
}

async function readBody(request: IncomingMessage, limit: BodyLimit): Promise<Result<unknown>> {
  const bytes = await readBytes(request, limit);
  if (!bytes.ok) return bytes;
  // An empty body is treated as `{}`.
  if (bytes.value.length === 0) return success({});
  const decoded = decodeText(bytes.value);
  if (!decoded.ok) {
    const found = `${UNDECODABLE} (${decoded.reason})`;
    return failure('ARGUMENT_INVALID', { argument: 'body', found, expected: 'JSON in UTF-8' });
  }
  return parseBodyText(decoded.text);
}

/** Fails with ARGUMENT_INVALID. */
export function parseBodyText(text: string): Result<unknown> {
  const parsed = parseJson(text);
  return parsed.ok ? parsed : failure('ARGUMENT_INVALID', jsonArgumentError('body', parsed.error));
}

const UNDECODABLE = 'text that cannot be decoded';

/** Whether a body was refused because it is not JSON, rather than for its size or its values. */
export function isMalformedBody({ details }: SkeinError): boolean {
  const { argument, found } = details as { readonly argument?: string; readonly found?: string };
  return argument === 'body' && [UNDECODABLE, INVALID_JSON].some((text) => found?.startsWith(text));
}

/**
 * Responses are `{ value }` or `{ error }`, so a value with an `error` field is not mistaken for a
 * failure.
 */
function send(response: ServerResponse, status: number, body: unknown): void {
  const text = JSON.stringify(body);
  // Without a length the response would be chunked.
  const length = { 'content-length': Buffer.byteLength(text) };
  response.writeHead(status, { 'content-type': 'application/json', ...length });
  response.end(text);
}

export const sendResult = (response: ServerResponse, result: Result<unknown>): void =>
  result.ok ? sendValue(response, result.value) : sendError(response, result.error);

const sendValue = (response: ServerResponse, value: unknown): void =>
  send(response, 200, { value: value ?? null });

function sendError(response: ServerResponse, error: SkeinError): void {
  if (response.headersSent) response.destroy();
  else send(response, ERROR_TABLE[error.code].httpStatus, { error });
}

/**
 * Starts a newline-delimited JSON response. The headers are flushed at once, so the client knows
 * that the request arrived. Later writes are dropped if the connection has closed.
 */
export function startLines(response: ServerResponse): (line: object) => void {
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  response.flushHeaders();
  return (line) => {
    if (!response.writableEnded && !response.destroyed) response.write(`${JSON.stringify(line)}\n`);
  };
}

/** HTTP on the Unix socket of a data directory: who may listen there, what a request holds, how it is answered. */

import { isUtf8 } from 'node:buffer';
import { chmod, unlink } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import {
  type ByteStream,
  type Checked,
  ERROR_TABLE,
  errorOf,
  type Failure,
  failure,
  LIMITS,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { makeFolder, streamOver } from '../../host/index.ts';
import { ALIVE_PATH, controlSocket, folderProblem, SUPERVISE_PATH } from './protocol.ts';

const UPGRADED = 'Connection: Upgrade\r\nUpgrade: skein';

export interface ControlServer {
  readonly path: string;
  readonly close: () => Promise<void>;
}

/** What takes the stream to a node's next supervisor; undefined while the node has one. */
export type NextSupervisor = () => ((stream: ByteStream) => void) | undefined;

/**
 * Refuses with NODE_RUNNING when somebody living answers there; what a dead one left behind is removed. Also: CONFIG_INVALID. Default: nobody
 * may supervise.
 */
export async function listenForControl(
  dataDir: string,
  serve: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
  nextSupervisor: NextSupervisor = () => undefined,
): Promise<Result<ControlServer>> {
  const socket = controlSocket(dataDir);
  const { folder, path } = socket;
  makeFolder(folder);
  const problem = await folderProblem(socket);
  if (problem) return problem;
  if (await answers(path)) return failure('NODE_RUNNING', { dataDir, pid: 0 });
  await unlink(path).catch(() => undefined);
  const server = createServer((request, response) => {
    if (request.url === ALIVE_PATH) return sendValue(response, null);
    serve(request, response).catch((thrown: unknown) => sendError(response, errorOf(thrown)));
  });
  const upgraded: ByteStream[] = [];
  server.on('upgrade', ({ url }, socket) => {
    const take = url === SUPERVISE_PATH ? nextSupervisor() : undefined;
    if (!take) return void socket.end('HTTP/1.1 409 Conflict\r\nConnection: close\r\n\r\n');
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${UPGRADED}\r\n\r\n`);
    const stream = streamOver(socket as Socket);
    upgraded.push(stream);
    take(stream);
  });
  await new Promise<void>((listening, failed) => {
    server.once('error', failed);
    server.listen(path, listening);
  });
  await chmod(path, 0o600);
  return success({ path, close: () => closeServer(server, upgraded) });
}

const answers = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });

/** `upgraded`: connections that are none of the server's any more, and that it would wait for. */
const closeServer = (server: Server, upgraded: readonly ByteStream[]): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
    for (const stream of upgraded) stream.close();
  });

export async function readChecked(
  request: IncomingMessage,
  { method, check }: { readonly method: string; check(body: unknown): Checked<unknown> },
  bound: BodyBound = BOUND,
): Promise<Result<unknown>> {
  const body = method === 'GET' ? success(undefined) : await readBody(request, bound);
  if (!body.ok) return body;
  const checked = check(body.value);
  if (checked.ok) return success(checked.value);
  const { pointer = '/', ...mismatch } = checked.mismatch;
  const argument = `body${pointer === '/' ? '' : pointer}`;
  return failure('ARGUMENT_INVALID', { argument, ...mismatch });
}

/** How much of a body may come, and who counts it. */
export interface BodyBound {
  readonly mostBytes: number;
  /** Told of each piece that has come; whoever is told no waits for no more. */
  readonly take: (bytes: number) => Failure | undefined;
}
const BOUND: BodyBound = { mostBytes: LIMITS.httpBodyBytes, take: () => undefined };

const tooLarge = (mostBytes: number): Failure =>
  failure('ARGUMENT_INVALID', {
    argument: 'body',
    found: `more than ${mostBytes} bytes in one request`,
    expected: 'less; long files are read in pieces by `forEach` with `chunkBytes`',
  });

async function readBody(
  request: IncomingMessage,
  { mostBytes, take }: BodyBound,
): Promise<Result<unknown>> {
  const chunks: Buffer[] = [];
  // One that says how long it is is not heard to its end first; what it says takes no room yet.
  if (Number(request.headers['content-length'] ?? 0) > mostBytes) return tooLarge(mostBytes);
  let heardBytes = 0;
  for await (const chunk of request) {
    const { length } = chunk as Buffer;
    heardBytes += length;
    const refused = heardBytes > mostBytes ? tooLarge(mostBytes) : take(length);
    if (refused) return refused;
    chunks.push(chunk as Buffer);
  }
  try {
    const text = Buffer.concat(chunks);
    if (!isUtf8(text)) throw new TypeError('it is not UTF-8');
    // Who says nothing more than the path says no less than `{}`.
    return success(text.length === 0 ? {} : JSON.parse(text.toString('utf8')));
  } catch (thrown) {
    return failure('ARGUMENT_INVALID', {
      argument: 'body',
      found: `no JSON: ${reasonOf(thrown)}`,
      expected: 'one JSON document',
    });
  }
}

/** Answers are `{ value }` or `{ error }`, so that a value with a field `error` is still a value. */
function send(response: ServerResponse, status: number, body: unknown): void {
  const text = JSON.stringify(body);
  // Without its length it would go out in pieces.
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
 * Begins an answer of JSON lines; its headers go at once: a client that waits for the first line knows that it was heard. Whoever asked
 * may be gone by the next line, and a node that ends closes the connections of the others.
 */
export function startLines(response: ServerResponse): (line: object) => void {
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  response.flushHeaders();
  return (line) => {
    if (!response.writableEnded && !response.destroyed) response.write(`${JSON.stringify(line)}\n`);
  };
}

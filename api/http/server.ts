/**
 * The front door: what programs on other machines, and in other languages, ask of a node or a group. It is a process of its own, so that nobody who comes in
 * by it holds up a run: it asks over the control socket, as commands do.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { Server as TlsServer } from 'node:tls';
import Type from 'typebox';
import {
  checker,
  ERROR_TABLE,
  errorOf,
  type Failure,
  failure,
  invariant,
  KeyedMutex,
  type Ports,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { answerAgent } from '../../features/ai/http/mcp.ts';
import { EventData, openAiError } from '../../features/ai/http/openai-routes.ts';
import { CARD_PATH } from '../../features/federation/http/agent-card.ts';
import { PeerDoor } from '../../features/federation/http/peer-gateway.ts';
import { PEER_BODY_BYTES, PEER_PATH } from '../../features/federation/messages.ts';
import { realPorts } from '../../host/index.ts';
import {
  CONSOLE_HEADERS,
  type ConsoleFile,
  consoleFile,
  packedFile,
} from '../console/serve-console.ts';
import { ControlClient } from '../control/client.ts';
import { type BodyBound, readChecked } from '../control/socket.ts';
import { type ApiKeys, ROLES } from './api-keys.ts';
import { Crowd, callerIn, LOOPBACK, permit, refuseMany, strangerIn } from './auth.ts';
import { EventStreams } from './event-stream.ts';
import { healthOf } from './health.ts';
import { openApi } from './openapi.ts';
import type { Asked, Operation } from './operation.ts';
import { INPUT_BYTES, OPERATIONS } from './operations.ts';
import { Quotas } from './quotas.ts';
import { detailOf } from './run-views.ts';

/** PEM. */
export interface HttpTls {
  readonly cert: string;
  readonly key: string;
  /** Whoever comes in has a certificate of it, beside their key. */
  readonly clientCa?: string;
}

/** Where the door is, and who may come in. */
export interface HttpServerOptions {
  readonly dataDir: string;
  readonly keys: Pick<ApiKeys, 'callerOf'>;
  readonly host: string;
  /** 0: any that is free. */
  readonly port: number;
  /** Elsewhere than on loopback there has to be one. */
  readonly tls?: HttpTls;
  /** Names that it is asked by, beside `host` and those of loopback. */
  readonly names?: readonly string[];
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly version: string;
  /** What an operator has to mend while it goes on. */
  readonly onTrouble?: (error: SkeinError) => void;
}

/** A server that listens. */
export interface HttpServer {
  readonly url: string;
  /** Shows whoever comes in from now on another certificate. Failure: ARGUMENT_INVALID; then the one before holds. */
  readonly renew: (tls: HttpTls) => Result<void>;
  readonly close: () => Promise<void>;
}

const LIMITS = {
  headersTimeout: 10_000,
  requestTimeout: 60_000,
  keepAliveTimeout: 5_000,
  connectionsCheckingInterval: 2_000,
  maxHeaderSize: 16_384,
} as const;
const CONNECTIONS_MAX = 4_000;
/** Of the body of a request that brings no input. */
const MESSAGE_BYTES = 64 * 1024;
/** Made once: by itself each would make an error with its stack. */
const GONE = new Error('whoever asked is gone');
const IDEMPOTENCY_KEY = /^[\x21-\x7e]{1,255}$/;

interface Route {
  readonly operation: Operation;
  readonly pattern: RegExp;
  readonly checkQuery: ReturnType<typeof checker>;
  readonly checkBody: ReturnType<typeof checker>;
}
const ROUTES: readonly Route[] = OPERATIONS.map((operation) => ({
  operation,
  pattern: new RegExp(`^${operation.path.replace('{id}', '([^/]{1,200})')}$`),
  checkQuery: checker(operation.query ?? Type.Object({}, { additionalProperties: false })),
  checkBody: operation.body ? checker(operation.body) : () => ({ ok: true, value: undefined }),
}));

/** Failures: ARGUMENT_INVALID, PORT_UNAVAILABLE. */
export async function startHttpServer(options: HttpServerOptions): Promise<Result<HttpServer>> {
  const { host, port, tls } = options;
  if (!tls && !LOOPBACK.has(host)) {
    const found = `${host}, which others can reach, without TLS`;
    return failure('ARGUMENT_INVALID', {
      argument: 'host',
      found,
      expected: '--tls-cert and --tls-key',
    });
  }
  const node = new ControlClient(options.dataDir, () => undefined);
  const events = new EventStreams(node, options.ports.timers);
  const crowd = new Crowd();
  const quotas = new Quotas(options.dataDir, options.ports, options.onTrouble);
  // Whatever is wrong there is told now; others may look at their runs all the same.
  quotas.termsOf('');
  const { onTrouble = () => undefined } = options;
  const peers = new PeerDoor({ ...options, node, quotas, onTrouble });
  const door: Door = { ...options, node, quotas, events, crowd, peers, costly: new KeyedMutex() };
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    answer(request, response, door).catch((thrown: unknown) =>
      sendProblem(response, errorOf(thrown)),
    );
  };
  const made = secured(() =>
    tls
      ? createTlsServer(
          { ...LIMITS, ...contextOf(tls), requestCert: tls.clientCa !== undefined },
          serve,
        )
      : createServer(LIMITS, serve),
  );
  if (!made.ok) return made;
  const server: Server = made.value;
  server.maxConnections = CONNECTIONS_MAX;
  const listening = await new Promise<Error | undefined>((resolve) => {
    server.once('error', resolve);
    server.listen(port, host, () => resolve(undefined));
  });
  if (listening) return failure('PORT_UNAVAILABLE', { host, port, reason: listening.message });
  peers.open();
  const { port: own } = server.address() as AddressInfo;
  const name = host.includes(':') ? `[${host}]` : host;
  return success({
    url: `${tls ? 'https' : 'http'}://${name}:${own}`,
    renew: (renewed) =>
      secured(() => {
        if (server instanceof TlsServer) server.setSecureContext(contextOf(renewed));
        Object.assign(door, { tls: renewed });
      }),
    close: () => peers.close().then(() => closed(server)),
  });
}

const contextOf = ({ cert, key, clientCa }: HttpTls) =>
  clientCa === undefined ? { cert, key } : { cert, key, ca: clientCa };

/** Failure: ARGUMENT_INVALID. */
function secured<T>(does: () => T): Result<T> {
  try {
    return success(does());
  } catch (thrown) {
    const expected = 'PEM of a certificate, and of the key that belongs to it';
    return failure('ARGUMENT_INVALID', { argument: 'tls', found: reasonOf(thrown), expected });
  }
}

const closed = (server: Server): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });

interface Door extends HttpServerOptions {
  readonly node: ControlClient;
  readonly quotas: Quotas;
  readonly events: EventStreams;
  readonly crowd: Crowd;
  readonly peers: PeerDoor;
  /** Each tenant has one of them at a time. */
  readonly costly: KeyedMutex;
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  door: Door,
): Promise<void> {
  const { method = '', headers } = request;
  const url = URL.parse(request.url ?? '/', 'http://skein');
  const problem = (error: SkeinError): void => sendProblem(response, error);
  const stranger = strangerIn(headers, door);
  if (stranger) return problem(stranger);
  if (url?.pathname === '/v1/health' && /^(GET|HEAD)$/.test(method)) return health(response, door);
  if (url?.pathname === PEER_PATH && method === 'POST') return peer(request, response, door);
  if (url?.pathname === CARD_PATH && method === 'GET') return card(request, response, door);
  // The page itself holds nothing: whoever looks brings their key.
  const file = method === 'GET' && url ? await consoleFile(url.pathname) : undefined;
  if (file) return sendFile(response, file, /\bgzip\b/.test(`${headers['accept-encoding']}`));
  const caller = callerIn(headers, door);
  if (!caller.ok) return problem(caller.error);
  if (url?.pathname === '/v1/openapi.json' && method === 'GET')
    return send(response, 200, openApi(door.version));
  const full = door.crowd.enter(caller.value, response);
  if (full) return problem(full.error);
  const left = new AbortController();
  response.once('close', () => left.abort(GONE));
  const own = {
    caller: caller.value,
    node: door.node,
    quotas: door.quotas,
    left: left.signal,
    dataDir: door.dataDir,
  };
  const bound = (mostBytes = MESSAGE_BYTES) => door.crowd.bound(caller.value, response, mostBytes);
  if (url?.pathname === '/mcp' && method !== 'POST') {
    // Clients ask for a stream of what happens beside the answers: there is none.
    response.setHeader('allow', 'POST');
    return problem(failure('METHOD_REFUSED', { found: `${method} /mcp`, expected: 'POST' }).error);
  }
  if (url?.pathname === '/mcp')
    return agent(request, response, {
      door: own,
      version: door.version,
      bound: bound(INPUT_BYTES),
    });
  const asked = url && ROUTES.map((route) => ({ route, found: route.pattern.exec(url.pathname) }));
  const known = asked?.filter(({ found }) => found) ?? [];
  const { route, found } = known.find((each) => each.route.operation.method === method) ?? {};
  if (!url || !route || !found) {
    const path = `${method} ${url?.pathname.slice(0, 100)}`;
    const methods = known.map((each) => each.route.operation.method);
    if (methods.length === 0)
      return problem(
        failure('PATH_UNKNOWN', { found: path, expected: 'a path of /v1/openapi.json' }).error,
      );
    response.setHeader('allow', methods.join(', '));
    return problem(
      failure('METHOD_REFUSED', { found: path, expected: methods.join(' or ') }).error,
    );
  }
  const { operation } = route;
  if (ROLES.indexOf(caller.value.role) < ROLES.indexOf(operation.role))
    return problem(failure('ROLE_MISSING', { role: operation.role, has: caller.value.role }).error);
  const checked = await read(request, url, { ...route, bound: bound(operation.mostBytes) });
  if (!checked.ok) return problem(checked.error);
  let isJudged = method !== 'POST' || operation.isQuestion === true;
  const judge = (on = ''): Promise<Result<unknown>> => {
    isJudged = true;
    return permit(own, operation.id, on);
  };
  const ask = { ...checked.value, ...own, permit: judge, name: nameIn(found[1]) };
  const act = () => operation.does(ask as Asked<never, never>);
  const result = await (operation.isCostly ? door.costly.take(caller.value.tenant, act) : act());
  if (!result.ok) return problem(result.error);
  invariant(isJudged, `${operation.id} asks the policy before it changes anything`);
  if (result.value instanceof EventData) return sendData(response, result.value);
  if (operation.answer !== null) return send(response, operation.status, result.value);
  const told = Number.parseInt(String(headers['last-event-id'] ?? 0), 10) || 0;
  const isWelcome = (): boolean => callerIn(headers, door).ok;
  const { run, version } = result.value as { run: string; version: number | null };
  await door.events.send(response, run, { version, told, isWelcome });
}

/** Nothing of its body is read before its head has shown whose it is. */
async function peer(request: IncomingMessage, response: ServerResponse, { peers, crowd }: Door) {
  const knock = peers.admit((request.headers.authorization ?? '').replace(/^Skein-Peer /, ''));
  if (!knock.ok) return sendProblem(response, knock.error);
  const { caller } = knock.value;
  const check = (value: unknown) => ({ ok: true, value }) as const;
  const bound = crowd.bound(caller, response, PEER_BODY_BYTES + 2);
  const body =
    crowd.enter(caller, response) ?? (await readChecked(request, { method: 'POST', check }, bound));
  if (!body.ok) return sendProblem(response, body.error);
  const left = new AbortController();
  response.once('close', () => left.abort(GONE));
  const way = { left: left.signal, bytesMax: PEER_BODY_BYTES - 2 };
  send(response, 200, await peers.answer(knock.value, body.value, way));
}

/** Anybody may ask for it, so the node is asked for one at a time. */
async function card({ headers }: IncomingMessage, response: ServerResponse, door: Door) {
  const url = `${door.tls ? 'https' : 'http'}://${headers.host}${PEER_PATH}`;
  const made = await door.costly.take(CARD_PATH, () => door.peers.card(url));
  return made.ok ? send(response, 200, made.value) : sendProblem(response, made.error);
}

/** As fast as it is read. */
async function sendData(response: ServerResponse, { lines }: EventData): Promise<void> {
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  const events = async function* () {
    for await (const data of lines) yield `data: ${data}\n\n`;
  };
  await pipeline(events, response);
}

/** Tools are called: that takes who may run something. */
async function agent(
  request: IncomingMessage,
  response: ServerResponse,
  {
    bound,
    ...asked
  }: Omit<Parameters<typeof answerAgent>[2], 'body'> & { readonly bound: BodyBound },
): Promise<void> {
  const { role } = asked.door.caller;
  if (role === 'reader') {
    const { error } = failure('ROLE_MISSING', { role: 'runner', has: role });
    return sendProblem(response, error);
  }
  const check = (value: unknown) => ({ ok: true, value }) as const;
  const body = await readChecked(request, { method: 'POST', check }, bound);
  if (!body.ok) return sendProblem(response, body.error);
  const refused = refuseMany(body.value);
  if (refused) return sendProblem(response, refused.error);
  return answerAgent(request, response, { ...asked, body: body.value });
}

/** As it came, where it was no text of a URL: then nothing is called so. */
function nameIn(part = ''): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Failures: ARGUMENT_INVALID. */
async function read(
  request: IncomingMessage,
  url: URL,
  { operation, checkQuery, checkBody, bound }: Route & { readonly bound: BodyBound },
) {
  const { 'idempotency-key': key } = request.headers;
  const wrong = (argument: string, mismatch: { found: string; expected: string }) =>
    failure('ARGUMENT_INVALID', { argument, ...mismatch });
  if (key !== undefined && !IDEMPOTENCY_KEY.test(String(key)))
    return wrong('Idempotency-Key', {
      found: `${String(key).length} characters`,
      expected: '1 to 255 without spaces',
    });
  const properties = operation.query?.properties ?? {};
  const query = Object.fromEntries(
    [...url.searchParams].map(([name, text]) => {
      const isNumber = Object(properties[name]).type === 'integer' && /^\d+$/.test(text);
      return [name, isNumber ? Number(text) : text];
    }),
  );
  const [twice] = [...url.searchParams.keys()].filter((name, at, all) => all.indexOf(name) < at);
  if (twice !== undefined)
    return wrong(`query/${twice}`, { found: 'it twice', expected: 'it once' });
  const asked = checkQuery(query);
  if (!asked.ok) return wrong(`query${asked.mismatch.pointer}`, asked.mismatch);
  let tooMany: Failure | undefined;
  const check = (body: unknown) => {
    // Whoever checks it goes as deep as it does.
    tooMany = refuseMany(body);
    return tooMany ? { ok: true as const, value: body } : checkBody(body);
  };
  const body = await readChecked(request, { method: operation.method, check }, bound);
  if (!body.ok) return body;
  return tooMany ?? success({ query, body: body.value, idempotencyKey: key });
}

function sendFile(response: ServerResponse, file: ConsoleFile, isPacked: boolean): void {
  const body = isPacked ? packedFile(file) : Buffer.from(file.text);
  response.writeHead(200, {
    ...CONSOLE_HEADERS,
    vary: 'accept-encoding',
    'content-type': `${file.type}; charset=utf-8`,
    'content-length': body.length,
    ...(isPacked ? { 'content-encoding': 'gzip' } : {}),
  });
  response.end(body);
}

async function health(response: ServerResponse, { node, version }: Door): Promise<void> {
  const found = await healthOf(node);
  send(response, found.ready ? 200 : 503, { ...found, version });
}

function send(
  response: ServerResponse,
  status: number,
  body: unknown,
  type = 'application/json',
): void {
  const text = JSON.stringify(body);
  const length = { 'content-length': Buffer.byteLength(text) };
  response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store', ...length });
  response.end(text);
}

/** RFC 9457. Of what is wrong inside nobody outside is told more than what to do. */
function sendProblem(response: ServerResponse, error: SkeinError): void {
  if (response.headersSent) return void response.destroy();
  const { code, retryable } = error;
  const { httpStatus: status } = ERROR_TABLE[code];
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  const { untilMs = 0 } = error.details as { readonly untilMs?: number };
  const waitS = Math.ceil((untilMs - realPorts.clock.wallMs()) / 1_000);
  if (retryable) response.setHeader('retry-after', String(Math.max(1, waitS)));
  // What comes yet of a request that was refused is not waited for.
  if (response.req.method === 'POST' && !response.req.complete)
    response.setHeader('connection', 'close');
  const problem = {
    type: `https://skein.dev/errors/${code}`,
    title: TITLES[status] ?? 'Failed',
    status,
    code,
    detail: detailOf(error),
    retryable,
  };
  const isOfModels = /^\/v1\/(chat|models|embeddings)\b/.test(response.req.url ?? '');
  const more = isOfModels ? openAiError(problem) : {};
  send(response, status, { ...problem, ...more }, 'application/problem+json');
}

const TITLES: Readonly<Record<number, string>> = {
  400: 'Bad request',
  401: 'No valid key',
  403: 'Not allowed',
  404: 'Not found',
  405: 'Method not allowed',
  409: 'Conflict',
  422: 'Cannot be done',
  429: 'Too many',
  500: 'Failed inside',
  502: 'A service failed',
  503: 'Not ready',
  504: 'No answer in time',
};

/**
 * Serves request sockets. An HTTP exchange costs a client and a gateway more than a short run's own messages do,
 * so an application sends its starts and waits over one WebSocket, where those of one turn share a frame.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import Type from 'typebox';
import type { WebSocket } from 'ws';
import {
  checker,
  failure,
  type Ports,
  parseLeniently,
  type Result,
  success,
  type TenantId,
  type TimerHandle,
} from '../../contracts/index.ts';
import { REQUEST_SOCKET, type RequestHead, type SocketMessage } from '../client/socket-protocol.ts';
import type { ControlClient } from '../control/client.ts';
import { runOwnersOf } from '../control/run-owners.ts';
import { hasRole } from './api-keys.ts';
import type { SocketExchange, SocketRoute } from './extension.ts';
import { KeyedSockets } from './keyed-sockets.ts';
import { type ServeSocketRequest, SocketRequest } from './socket-request.ts';

/** Further processes of an API key use HTTP, and connect their tools to one node each. */
const SOCKETS_PER_KEY = 128;
/** This is the limit of the headers of an HTTP request. */
const HEAD_LENGTH_MAX = 16_384;
const NODES_MS = 1_000;
/** The WebSocket status for a message that violates the protocol. */
const POLICY_VIOLATION = 1008;

const checkHead = checker(
  Type.Object({
    id: Type.Integer({ minimum: 0 }),
    path: Type.Optional(Type.String()),
    headers: Type.Optional(Type.Record(Type.String(), Type.String())),
    wantsOutput: Type.Optional(Type.Boolean()),
  }),
);

export interface RequestSocketParts {
  readonly node: ControlClient;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly serve: ServeSocketRequest;
  /** Returns whether a tenant has the quota `runsAtOnce`. */
  readonly limitsRuns: (tenant: TenantId) => Promise<boolean>;
}

/** Returns the route through which applications open request sockets. */
export function requestSocketRoute(parts: RequestSocketParts): SocketRoute {
  const sockets = new KeyedSockets(parts.ports, SOCKETS_PER_KEY, 'request sockets');
  const handle = async (exchange: SocketExchange): Promise<Result<void>> => {
    const { request, socket, head, authenticate } = exchange;
    const caller = authenticate();
    if (!caller.ok) return caller;
    const { id, role, tenant } = caller.value;
    if (!hasRole(role, 'reader')) return failure('ROLE_MISSING', { role: 'reader', has: role });
    const counted = sockets.admit(id, exchange);
    if (!counted.ok) return counted;
    const { WebSocketServer } = await import('ws');
    const settings = { noServer: true, clientTracking: false, autoPong: false };
    const server = new WebSocketServer({ ...settings, maxPayload: REQUEST_SOCKET.frameBytes });
    server.handleUpgrade(request, socket, head, (client) =>
      new RequestSocket(parts, { client, socket, request, tenant }).start(),
    );
    return success(undefined);
  };
  return { path: REQUEST_SOCKET.path, handle };
}

interface Peer {
  readonly client: WebSocket;
  readonly socket: Duplex;
  /** The request that has opened the socket. Its credential applies to every request. */
  readonly request: IncomingMessage;
  readonly tenant: TenantId;
}

class RequestSocket {
  readonly #parts: RequestSocketParts;
  readonly #peer: Peer;
  readonly #open = new Map<number, SocketRequest>();
  readonly #lines: string[] = [];
  /** The functions to call when those lines have been written. */
  readonly #onWritten: (() => void)[] = [];
  #listed = { text: '', atMs: 0 };
  #timer: TimerHandle | undefined;

  constructor(parts: RequestSocketParts, peer: Peer) {
    this.#parts = parts;
    this.#peer = peer;
  }

  start(): void {
    const { client, socket } = this.#peer;
    client.on('error', () => socket.destroy());
    // Automatic pongs would pile up for a client that pings and never reads.
    client.on('ping', (data) => socket.writableNeedDrain || client.pong(data));
    client.on('message', (frame) => {
      for (const line of String(frame).split('\n'))
        if (client.readyState === client.OPEN) this.#receive(line);
    });
    socket.on('drain', () => client.resume());
    socket.once('close', () => {
      this.#timer?.cancel();
      for (const request of this.#open.values()) request.close();
    });
    void this.#listNodes();
  }

  #receive(line: string): void {
    const at = line.indexOf(REQUEST_SOCKET.separator);
    const head = headIn(at < 0 ? line : line.slice(0, at));
    if (!head) return this.#refuse('a line must start with the head of a request');
    const { id, path, headers, wantsOutput = false } = head;
    if (path === undefined) return this.#open.get(id)?.close();
    if (this.#open.has(id)) return this.#refuse(`the ID ${id} belongs to an open request`);
    const { authorization, 'sec-websocket-protocol': offers } = this.#peer.request.headers;
    const request = new SocketRequest({
      id,
      url: path,
      headers: { ...headers, authorization, 'sec-websocket-protocol': offers },
      body: at < 0 ? undefined : line.slice(at + 1),
      wantsOutput,
      send: (message, onWritten) =>
        this.#send(at < 0 ? readLineOf(id, message) : JSON.stringify(message), onWritten),
    });
    this.#open.set(id, request);
    request.once('close', () => this.#open.delete(id));
    void this.#parts.serve(request);
  }

  #refuse(reason: string): void {
    this.#peer.client.close(POLICY_VIOLATION, reason);
  }

  #send(line: string, onWritten?: () => void): void {
    if (this.#lines.push(line) === 1) this.#parts.ports.timers.immediate(() => this.#flush());
    if (onWritten) this.#onWritten.push(onWritten);
  }

  /** A client that does not read its answers cannot send further requests. */
  #flush(): void {
    const { client, socket } = this.#peer;
    const waiting = this.#onWritten.splice(0);
    client.send(this.#lines.splice(0).join('\n'), () => {
      for (const onWritten of waiting) onWritten();
    });
    if (socket.writableNeedDrain) client.pause();
  }

  async #listNodes(): Promise<void> {
    const { node, ports, limitsRuns } = this.#parts;
    const { socket, tenant } = this.#peer;
    const [serving, isLimited] = await Promise.all([
      runOwnersOf(node).current(),
      limitsRuns(tenant),
    ]);
    if (socket.destroyed) return;
    const nodes = serving.map((each) => ({
      node: each.node,
      count: each.count,
      owned: each.owned,
    }));
    const listing: SocketMessage = { nodes, tenant, ...(isLimited && { limitsRuns: isLimited }) };
    const [text, atMs] = [JSON.stringify(listing), ports.clock.monotonicMs()];
    const isDue = atMs - this.#listed.atMs >= REQUEST_SOCKET.heartbeatMs - NODES_MS;
    if ((text !== this.#listed.text || isDue) && !socket.writableNeedDrain) {
      this.#listed = { text, atMs };
      this.#send(text);
    }
    this.#timer = ports.timers.after(NODES_MS, () => void this.#listNodes());
  }
}

/** A large result would delay every other response on the socket, and several could exceed the client's limit for a frame. */
function readLineOf(id: number, message: SocketMessage): string {
  const line = JSON.stringify(message);
  if (line.length <= REQUEST_SOCKET.frameBytes) return line;
  return JSON.stringify({ id, isTooLarge: true } satisfies SocketMessage);
}

function headIn(text: string): RequestHead | undefined {
  const checked = text.length <= HEAD_LENGTH_MAX ? checkHead(parseLeniently(text)) : undefined;
  return checked?.ok ? checked.value : undefined;
}

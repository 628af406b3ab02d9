/**
 * Checks a worker's API key, and then copies bytes between its WebSocket and a node. The worker
 * never reaches the control socket's routes: the node treats the connection as a stream of replies.
 */
import { type Duplex, pipeline } from 'node:stream';
import { WORKER_OPERATOR } from '../../../actors/index.ts';
import {
  type HttpContext,
  KeyedSockets,
  permit,
  type SocketExchange,
} from '../../../api/http/index.ts';
import { DEFAULT_TENANT, failure, type Result, success } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { Origin } from '../protocol.ts';
import { CHUNK_BYTES, chunked } from '../websocket-stream.ts';

/** The most workers that one API key may have connected to one gateway. */
const WORKERS_PER_KEY = 2_000;

export class WorkerGateway {
  readonly #context: HttpContext;
  readonly #sockets = new KeyedSockets(realPorts, WORKERS_PER_KEY, 'workers');

  constructor(context: HttpContext) {
    this.#context = context;
  }

  /** Fails with API_KEY_REFUSED, ROLE_MISSING, POLICY_DENIED or NODE_AWAY. */
  async connect(exchange: SocketExchange): Promise<Result<void>> {
    const { node, addressOf } = this.#context;
    const { request, authenticate } = exchange;
    const authenticated = authenticate();
    if (!authenticated.ok) return authenticated;
    const caller = authenticated.value;
    // A stronger key is refused too, because it must never be handed to a worker's operator.
    if (caller.role !== 'worker')
      return failure('ROLE_MISSING', { role: 'worker', has: caller.role });
    const counted = this.#sockets.admit(caller.id, exchange);
    if (!counted.ok) return counted;
    const address = addressOf(request);
    const permitted = await permit({ node, caller }, 'connectWorker', address);
    if (!permitted.ok) return permitted;
    // The ledger accepts only these characters in a name.
    const name = /^[\w.@+-]+$/.test(caller.name) ? caller.name : caller.id;
    const { tenant } = caller;
    const operator = `${WORKER_OPERATOR}${tenant === DEFAULT_TENANT ? '' : `${tenant}/`}${name}`;
    const origin: Origin = { operator, tenant, address };
    const hub = await node.openWorkerStream(new URLSearchParams(origin));
    if (!hub) return failure('NODE_AWAY', { reason: 'no node accepts workers now' });
    await relay(exchange, hub);
    return success(undefined);
  }
}

async function relay({ request, socket, head }: SocketExchange, hub: Duplex) {
  hub.on('error', () => hub.destroy());
  // The library is loaded by the first worker, because most gateways have none.
  const { createWebSocketStream, WebSocketServer } = await import('ws');
  if (socket.destroyed) return void hub.destroy();
  socket.once('close', () => hub.destroy());
  const settings = { noServer: true, clientTracking: false, autoPong: false };
  const server = new WebSocketServer({ ...settings, maxPayload: CHUNK_BYTES });
  server.handleUpgrade(request, socket, head, (webSocket) => {
    // Automatic pongs would pile up for a client that pings and never reads.
    webSocket.on('ping', (data) => socket.writableNeedDrain || webSocket.pong(data));
    const worker = createWebSocketStream(webSocket);
    hub.once('close', () => socket.destroy());
    pipeline(worker, hub, () => socket.destroy());
    pipeline(hub, chunked(), worker, () => socket.destroy());
  });
}

/** Reads the messages of one subscription, from server-sent events or from a WebSocket. */
import { createParser } from 'eventsource-parser';
import { hasProxy } from '../../host/proxy-route.ts';
import type { Connection } from './connection.ts';
import { type SubscriptionMessage, WEBSOCKET_PROTOCOL } from './protocol.ts';
import { refusesIdInQuery, withIdInQuery } from './request-target.ts';

/** A WebSocket has no backpressure. It is closed at this backlog, and reopened once that is read. */
const BACKLOG_CHARACTERS = 4 * 1024 * 1024;

export interface StreamRequest {
  readonly url: string;
  readonly path: string;
  readonly credential: string;
  /** Closes the connection. */
  readonly signal: AbortSignal;
}

type Messages = AsyncGenerator<readonly SubscriptionMessage[], void, undefined>;

/** Yields batches of messages until the connection ends. A refused request rejects as `Connection.sendTo` does. */
export async function* readMessages(connection: Connection, request: StreamRequest): Messages {
  const { transport } = connection;
  const url = connection.baseOf(request.url);
  const isBrowser = 'document' in globalThis || 'WorkerGlobalScope' in globalThis;
  const prefersWebSocket = transport === 'websocket' || (transport === undefined && isBrowser);
  if (prefersWebSocket && canOpenWebSocket(url)) {
    let hasMessages = false;
    for await (const messages of fromAnyRelease({ ...request, url })) {
      hasMessages = true;
      connection.markReached();
      yield messages;
    }
    if (hasMessages) return;
    // A WebSocket neither follows a redirect nor says who has refused it, but a request does.
    if (transport === 'websocket') {
      if (!connection.hasReachedSkein)
        await (await connection.sendTo(request.url, request.credential, request)).body?.cancel();
      return;
    }
  }
  // A proxy may not pass WebSockets.
  yield* fromEventStream(connection, request);
}

/** Opens the WebSocket again with the ID in its path, if the node does not take it in the query. */
async function* fromAnyRelease(request: StreamRequest): Messages {
  const path = withIdInQuery(request.path);
  for await (const messages of fromWebSocket({ ...request, path })) {
    const [first] = messages;
    if (path !== request.path && first && 'error' in first && refusesIdInQuery(first.error))
      return yield* fromWebSocket(request);
    yield messages;
  }
}

async function* fromEventStream(connection: Connection, request: StreamRequest): Messages {
  const { url, path, credential, signal } = request;
  const response = await connection.sendTo(url, credential, { path, signal });
  const texts: string[] = [];
  const parser = createParser({ onEvent: ({ data }) => texts.push(data) });
  const decoder = new TextDecoder();
  // Safari cannot iterate over a stream.
  const reader = response.body?.getReader();
  for (let read = await reader?.read(); read && !read.done; read = await reader?.read()) {
    parser.feed(decoder.decode(read.value, { stream: true }));
    if (texts.length > 0) yield texts.splice(0).map((text) => JSON.parse(text));
  }
}

/** The WebSocket of Node.js cannot use a forward proxy. */
export const canOpenWebSocket = (url: string): boolean =>
  typeof WebSocket !== 'undefined' && !hasProxy(url);

export function openWebSocket(url: string, path: string, credential: string): WebSocket {
  // A subprotocol cannot hold other characters. The server explains why it refuses the rest.
  const offers = /^[\w.-]+$/.test(credential) ? [credential] : [];
  return new WebSocket(`${url.replace(/^http/, 'ws')}${path}`, [WEBSOCKET_PROTOCOL, ...offers]);
}

async function* fromWebSocket({ url, path, credential, signal }: StreamRequest): Messages {
  const socket = openWebSocket(url, path, credential);
  const texts: string[] = [];
  let backlog = 0;
  let isClosed = false;
  let wake = (): void => undefined;
  const close = (): void => {
    if (isClosed) return;
    isClosed = true;
    socket.close();
    wake();
  };
  socket.addEventListener('message', ({ data }) => {
    if (isClosed) return;
    texts.push(data);
    backlog += data.length;
    if (backlog > BACKLOG_CHARACTERS) close();
    wake();
  });
  socket.addEventListener('close', close);
  socket.addEventListener('error', close);
  signal.addEventListener('abort', close);
  while (texts.length > 0 || !isClosed) {
    if (texts.length === 0)
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    const taken = backlog;
    if (texts.length > 0) yield texts.splice(0).map((text) => JSON.parse(text));
    backlog -= taken;
  }
}

/**
 * The WebSocket of Node.js waits for its peer to confirm a close, and has no method that ends it sooner. A frozen node
 * would therefore keep the application's process alive. Its HTTP client reports each connection on a diagnostics channel.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

const CHANNEL = 'undici:client:sendHeaders';
const HEADER = 'skein-socket';

export type AbortableSocket = WebSocket & {
  /** Ends the connection at once, as the method of the package `ws` does. */
  readonly terminate: () => void;
};

export function abortableSocket(address: string, headers: Record<string, string>): AbortableSocket {
  const id = crypto.randomUUID();
  let connection: Socket | undefined;
  const onRequest = (message: unknown): void => {
    const sent = message as { readonly headers: string; readonly socket: Socket };
    // With HTTP/2, the method is CONNECT and other requests share the connection.
    if (sent.headers.startsWith('GET ') && sent.headers.includes(id)) connection = sent.socket;
  };
  const socket = new WebSocket(address, { headers: { ...headers, [HEADER]: id } });
  subscribe(CHANNEL, onRequest);
  for (const event of ['open', 'error', 'close'])
    socket.addEventListener(event, () => unsubscribe(CHANNEL, onRequest));
  return Object.assign(socket, { terminate: () => void connection?.destroy() });
}

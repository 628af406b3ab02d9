/** Opens the WebSockets of an application, through a forward proxy if the environment names one. */
import type { Agent } from 'node:http';
import type { WebSocket as TunnelledSocket } from 'ws';
import { hasProxy, webSocketAgent } from '../../host/proxy-route.ts';
import type { Connection } from '../client/connection.ts';
import { type AbortableSocket, abortableSocket } from './abortable-socket.ts';
import type { ReplicaSocket, SocketEvents } from './tools/replica-socket.ts';

/** Opens a socket to a path of one of the connection's URLs. It reports no event before it has returned. */
export type OpenSocket = (
  url: string,
  path: string,
  events: SocketEvents & { readonly onError?: (error: Error) => void },
) => ReplicaSocket;

/** How long a peer has to read the last messages, and to confirm that the socket is closed. */
const CLOSE_MS = 2_000;

export const addressOf = (base: string, path: string): string =>
  `${base.replace(/^http/i, 'ws')}${path}`;

export async function socketOpener(connection: Connection, key: string): Promise<OpenSocket> {
  // The WebSocket of Node.js cannot use a forward proxy. A redirect may lead to one.
  const mayUseProxy = connection.urls.some(
    (each) => hasProxy(each) || hasProxy(each.replace(/^http:/i, 'https:')),
  );
  const Tunnelled = mayUseProxy ? (await import('ws')).WebSocket : undefined;
  const headers = { authorization: `Bearer ${key}` };
  return (url, path, { onOpen, onMessage, onClose, onError = () => undefined }) => {
    const base = connection.baseOf(url);
    const address = addressOf(base, path);
    let socket: AbortableSocket | TunnelledSocket | undefined;
    let isClosed = false;
    const open = (agent: Agent | undefined): void => {
      if (isClosed) return;
      socket =
        agent && Tunnelled
          ? new Tunnelled(address, { headers, agent, perMessageDeflate: false }).on(
              'error',
              onError,
            )
          : abortableSocket(address, headers);
      socket.onopen = onOpen;
      socket.onmessage = ({ data }: { readonly data: unknown }) => onMessage(String(data));
      socket.onerror = onClose;
      socket.onclose = onClose;
    };
    if (hasProxy(base))
      webSocketAgent(base)
        .then(open)
        .catch((error: Error) => {
          onError(error);
          onClose();
        });
    else open(undefined);
    return {
      send: (text) => socket?.send(text),
      close: () => {
        isClosed = true;
        socket?.close();
        setTimeout(() => socket?.terminate(), CLOSE_MS).unref();
      },
    };
  };
}

/** Opens the WebSockets of an application, through a forward proxy if the environment names one. */
import type { Agent } from 'node:http';
import { hasProxy, webSocketAgent } from '../../host/proxy-route.ts';
import type { Connection } from '../client/connection.ts';
import { type AbortableSocket, abortableSocket } from './abortable-socket.ts';
import type { ReplicaSocket, SocketEvents } from './tools/replica-socket.ts';
import { tunnelledSocket } from './tunnelled-socket.ts';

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

export function socketOpener(connection: Connection, key: string): OpenSocket {
  const headers = { authorization: `Bearer ${key}` };
  return (url, path, { onOpen, onMessage, onClose, onError = () => undefined }) => {
    const base = connection.baseOf(url);
    const address = addressOf(base, path);
    let socket: AbortableSocket | undefined;
    let isClosed = false;
    const open = (agent: Agent | undefined): void => {
      if (isClosed) return;
      socket = agent
        ? tunnelledSocket(address, headers, agent, onError)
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

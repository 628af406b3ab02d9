/**
 * A WebSocket of Node.js that connects through a forward proxy. The package `ws` accepts an HTTP agent, but it is
 * CommonJS, and fails to load once esbuild has bundled it into an ES module. Node.js accepts a dispatcher instead,
 * which is an object that sends the handshake: https://undici.nodejs.org/#/docs/api/Dispatcher.
 */
import type { Agent, ClientRequest, IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import { requestVia } from '../../host/proxy-agent.ts';
import type { AbortableSocket } from './abortable-socket.ts';

interface Handshake {
  readonly origin: string;
  readonly path: string;
  readonly headers: Record<string, string>;
}

interface Controller {
  readonly rawHeaders?: readonly Buffer[];
  abort(): void;
}

interface HandshakeHandler {
  onRequestStart(controller: Controller): void;
  onRequestUpgrade(
    controller: Controller,
    status: number,
    headers: IncomingHttpHeaders,
    socket: Duplex,
  ): void;
  onResponseError(controller: Controller, error: Error): void;
}

const UPGRADE = { connection: 'upgrade', upgrade: 'websocket' };

/** `onError` receives the reason for a failed handshake, which the socket's own error event omits. */
export function tunnelledSocket(
  address: string,
  headers: Record<string, string>,
  agent: Agent,
  onError: (error: Error) => void,
): AbortableSocket {
  let connection: ClientRequest | Duplex | undefined;
  const terminate = (): void => void connection?.destroy();

  const dispatch = (handshake: Handshake, handler: HandshakeHandler): boolean => {
    const url = `${handshake.origin}${handshake.path}`;
    const options = { agent, headers: { ...handshake.headers, ...UPGRADE } };
    const request = requestVia(undefined, url, options, ({ statusCode }) =>
      request.destroy(new Error(`Unexpected server response: ${statusCode}`)),
    );
    const controller = { abort: terminate };
    connection = request;
    request.on('error', (error) => {
      onError(error);
      handler.onResponseError(controller, error);
    });
    request.on('upgrade', (response, socket, firstFrames) => {
      // The agent's idle timeout is meant for unused tunnels.
      connection = socket.setTimeout(0).setNoDelay();
      if (firstFrames.length > 0) socket.unshift(firstFrames);
      const rawHeaders = response.rawHeaders.map((text) => Buffer.from(text, 'latin1'));
      handler.onRequestUpgrade({ ...controller, rawHeaders }, 101, response.headers, socket);
    });
    handler.onRequestStart(controller);
    request.end();
    return true;
  };

  const init = { headers, dispatcher: { dispatch } } as unknown as WebSocketInit;
  return Object.assign(new WebSocket(address, init), { terminate });
}

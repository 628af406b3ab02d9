/** A WebSocket of Node.js that can be ended without the consent of its peer. */
import { terminatorOf } from '../client/socket-terminator.ts';

const HEADER = 'skein-socket';

export type AbortableSocket = WebSocket & {
  /** Ends the connection at once, as the method of the package `ws` does. */
  readonly terminate: () => void;
};

export function abortableSocket(address: string, headers: Record<string, string>): AbortableSocket {
  const id = crypto.randomUUID();
  const socket = new WebSocket(address, { headers: { ...headers, [HEADER]: id } });
  return Object.assign(socket, { terminate: terminatorOf(socket, id) });
}

/** Node's IPC channel between a parent and its child, which is the only way to move an open socket between them. */
import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import type { SocketChannel } from '../contracts/index.ts';

type Peer = Pick<ChildProcess, 'send' | 'on' | 'once' | 'channel'>;

export function socketChannelTo(peer: Peer): SocketChannel {
  return {
    send: (message, socket) => {
      // Node would otherwise count the socket out of its server twice, here and when it is destroyed.
      if (socket) Reflect.set(socket, 'server', undefined);
      // A failure means that the peer has exited, which `onClose` reports.
      peer.send(message, socket as Socket | undefined, () => undefined);
    },
    onMessage: (receive) => {
      peer.on('message', (message, socket) => receive(message, socket));
      peer.channel?.unref();
    },
    onClose: (closed) => {
      peer.once('disconnect', closed);
      peer.channel?.unref();
    },
  };
}

/** Returns undefined unless this process was started with `sharesSockets`. */
export const parentSocketChannel = (): SocketChannel | undefined =>
  process.send && socketChannelTo(process as unknown as Peer);

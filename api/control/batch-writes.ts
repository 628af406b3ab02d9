/** Each write to a socket wakes its reader, which costs more than a small message does. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ByteStream } from '../../contracts/index.ts';
import { streamOver } from '../../host/index.ts';

/** Sends what is written during this callback in one system call. */
export function batchWrites(stream: Duplex): void {
  if (stream.writableCorked > 0) return;
  stream.cork();
  process.nextTick(() => stream.uncork());
}

export function batchedStreamOver(socket: Socket): ByteStream {
  const stream = streamOver(socket);
  return {
    ...stream,
    write: (bytes) => {
      batchWrites(socket);
      stream.write(bytes);
    },
    close: () => {
      socket.uncork();
      stream.close();
    },
  };
}

/**
 * A host's end of its pipe. It avoids Node's streams where it can: one of many hosts runs too seldom for
 * their code to be optimised or to stay in the CPU's cache.
 */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';

const FD = 3;
const READ_BYTES = 64 * 1024;

/** Returns the function that writes to the node. A chunk is valid only until `receive` returns. */
export function openNodePipe(
  receive: (chunk: Uint8Array) => void,
  closed: () => void,
): (bytes: Uint8Array) => void {
  const buffer = new Uint8Array(READ_BYTES);
  const callback = (length: number): boolean => {
    receive(buffer.subarray(0, length));
    return true;
  };
  const pipe = new Socket({ fd: FD, readable: true, writable: true, onread: { buffer, callback } });
  for (const end of ['error', 'end', 'close']) pipe.on(end, closed);
  pipe.resume();
  return (bytes) => {
    const written = pipe.writableLength === 0 ? writeNow(bytes) : 0;
    if (written < bytes.length) pipe.write(bytes.subarray(written));
  };
}

/** The socket deals with a pipe that is full or closed. */
function writeNow(bytes: Uint8Array): number {
  try {
    return writeSync(FD, bytes);
  } catch {
    return 0;
  }
}

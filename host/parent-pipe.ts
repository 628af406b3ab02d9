/** The pipe to the parent process on file descriptor 3. It closes when the parent exits. */
import { fstatSync } from 'node:fs';
import { Socket } from 'node:net';
import { type ByteStream, failure, type Result, success } from '../contracts/index.ts';
import { streamOver } from './streams.ts';

const FD = 3;

/** Opens the pipe to the parent. Fails with ARGUMENT_INVALID if there is none. */
export function openParentPipe(): Result<ByteStream> {
  let socket: Socket;
  try {
    if (!fstatSync(FD).isSocket()) throw new Error('not a socket');
    socket = new Socket({ fd: FD, readable: true, writable: true });
  } catch {
    const found = 'no pipe on file descriptor 3';
    const expected = 'a process started by a group supervisor (skein up --nodes)';
    return failure('ARGUMENT_INVALID', { argument: '--supervised', found, expected });
  }
  return success(streamOver(socket));
}

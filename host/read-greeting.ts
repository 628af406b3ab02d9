/** Reads the first line that a TCP server sends, then closes the connection. */
import net from 'node:net';
import { failure, type Result, success } from '../contracts/index.ts';

export interface GreetingOptions {
  readonly host: string;
  readonly port: number;
  /** The timeout for connecting, and again for the line; default 3,000. */
  readonly timeoutMs?: number;
}

/** The first line from a server. */
export interface Greeting {
  /** Undefined if the server accepted the connection but sent no complete line in time. */
  readonly line: string | undefined;
}

const LINE_BYTES = 64 * 1024;

/** Reads a server's first line. Fails with NODE_UNREACHABLE if the connection fails. */
export function readGreeting({
  host,
  port,
  timeoutMs = 3_000,
}: GreetingOptions): Promise<Result<Greeting>> {
  const { promise, resolve } = Promise.withResolvers<Result<Greeting>>();
  const socket = net.connect({ host, port });
  let isConnected = false;
  let received = '';
  const end = (result: Result<Greeting>): void => {
    resolve(result);
    socket.destroy();
  };
  const silent = (reason: string): void =>
    end(
      isConnected
        ? success({ line: undefined })
        : failure('NODE_UNREACHABLE', { endpoint: `${host}:${port}`, reason }),
    );
  socket.setEncoding('latin1');
  socket.setTimeout(timeoutMs, () => silent(`no response within ${timeoutMs} ms`));
  socket.once('connect', () => {
    isConnected = true;
  });
  socket.on('data', (text: string) => {
    received += text;
    const [line, ...rest] = received.split('\n');
    if (rest.length > 0) end(success({ line: (line ?? '').trimEnd() }));
    else if (received.length > LINE_BYTES) end(success({ line: undefined }));
  });
  socket.once('error', (error: NodeJS.ErrnoException) => silent(error.code ?? error.message));
  socket.once('close', () => silent('the server closed the connection'));
  return promise;
}

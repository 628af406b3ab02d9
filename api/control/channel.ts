/**
 * A connection to the control socket that carries many POST requests at once. The HTTP API sends
 * its frequent requests this way, because an HTTP exchange costs more than the turn of an actor.
 *
 * Each side writes one line of JSON per turn of the event loop: an array of `[id, path, body]` from
 * the client, and an array of `[id, result]` from the server, in any order.
 */
import type { Socket } from 'node:net';
import { StringDecoder } from 'node:string_decoder';
import { errorOf, type Result } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';

/** Only the client closes an idle channel, so no request can cross the close. */
const IDLE_MS = 5_000;

/** Returns a function that queues one item of JSON for the next line. */
function lineWriter(socket: Socket): (json: string) => void {
  const items: string[] = [];
  const flush = (): void => {
    const line = `[${items.splice(0).join(',')}]\n`;
    if (socket.writable) socket.write(line);
  };
  return (json) => {
    if (items.push(json) === 1) realPorts.timers.immediate(flush);
  };
}

/** Passes each item to `take`. A malformed line closes the connection. */
function readLines<Item>(socket: Socket, take: (item: Item) => void): void {
  // An HTTP server's socket refuses `setEncoding`.
  const decoder = new StringDecoder('utf8');
  let rest = '';
  socket.on('error', () => undefined);
  socket.on('end', () => socket.destroy());
  socket.on('data', (chunk: Buffer) => {
    const lines = decoder.write(chunk).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    try {
      for (const line of lines) for (const item of JSON.parse(line) as Item[]) take(item);
    } catch {
      socket.destroy();
    }
  });
}

/** Answers one request of a channel. `signal` aborts when the channel closes. */
export type ChannelHandler = (
  path: string,
  body: unknown,
  signal: AbortSignal,
) => Promise<Result<unknown>>;

export function serveChannel(socket: Socket, handle: ChannelHandler): void {
  const write = lineWriter(socket);
  const closed = new AbortController();
  socket.once('close', () => closed.abort());
  const answer = async (id: number, path: string, body: unknown): Promise<void> => {
    try {
      const result = await handle(path, body, closed.signal);
      write(JSON.stringify([id, result.ok ? { ok: true, value: result.value ?? null } : result]));
    } catch (thrown) {
      write(JSON.stringify([id, { ok: false, error: errorOf(thrown) }]));
    }
  };
  readLines<[number, string, unknown]>(socket, ([id, path, body]) => void answer(id, path, body));
}

/** The client's end of a channel. It keeps the process alive only while a request is open. */
export class Channel {
  readonly #socket: Socket;
  readonly #write: (json: string) => void;
  readonly #open = new Map<number, (result: Result<unknown> | undefined) => void>();
  #requests = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#write = lineWriter(socket);
    readLines<[number, Result<unknown>]>(socket, ([id, result]) => {
      this.#open.get(id)?.(result);
      this.#open.delete(id);
      if (this.#open.size === 0) socket.unref();
    });
    socket.once('close', () => {
      for (const settle of this.#open.values()) settle(undefined);
    });
    socket.setTimeout(IDLE_MS);
    socket.on('timeout', () => this.#open.size === 0 && socket.destroy());
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /**
   * Sends a request on an open channel. Resolves with undefined if the channel closes first, in
   * which case the request may have been processed.
   */
  post(path: string, body: object): Promise<Result<unknown> | undefined> {
    const id = ++this.#requests;
    this.#write(JSON.stringify([id, path, body]));
    if (this.#open.size === 0) this.#socket.ref();
    return new Promise((settle) => this.#open.set(id, settle));
  }
}

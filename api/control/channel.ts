/**
 * A connection to the control socket that carries many POST requests at once. The HTTP API sends
 * its frequent requests this way, because an HTTP exchange costs more than the turn of an actor.
 *
 * Each side writes lines of JSON, each an array of the items that it has collected. Answers come in any order.
 */
import type { Socket } from 'node:net';
import { StringDecoder } from 'node:string_decoder';
import { errorOf, onAbortDuring, type Result } from '../../contracts/index.ts';
import { currentWorkingDir, realPorts, withWorkingDir } from '../../host/index.ts';
import { DISCONNECTED } from './protocol.ts';

/** A request that names a working directory takes lines. An ID alone cancels such a request. */
type FromClient = [id: number, path?: string, body?: unknown, workingDir?: string];
type FromServer = [id: number, result: Result<unknown>] | [id: number, result: null, line: object];

/** Only the client closes an idle channel, so no request can cross the close. */
const IDLE_MS = 5_000;

/** Collects items for one line, which is sent at the end of the event loop's turn. */
class LineWriter {
  readonly #socket: Socket;
  readonly #items: string[] = [];
  #urgent: Promise<void> | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  add(item: FromClient | FromServer): void {
    if (this.#items.push(JSON.stringify(item)) === 1)
      realPorts.timers.immediate(() => this.#flush());
  }

  /**
   * Sends the line before any other callback runs, so that the client knows a run's ID before the journal
   * has it. Resolves when the operating system has the line, or the connection has closed.
   */
  sendSoon(): Promise<void> {
    this.#urgent ??= new Promise((sent) =>
      process.nextTick(() => {
        this.#urgent = undefined;
        this.#flush(sent);
      }),
    );
    return this.#urgent;
  }

  #flush(onSent?: () => void): void {
    const items = this.#items.splice(0);
    if (items.length > 0 && this.#socket.writable)
      this.#socket.write(`[${items.join(',')}]\n`, onSent);
    else onSent?.();
  }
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

/** The response to a request that takes lines. */
export interface ChannelLines {
  readonly write: (line: object) => void;
  /** Resolves when the result has been sent, or the client has left. */
  readonly sent: Promise<void>;
}

/** Answers one request of a channel. `signal` aborts when the client has left. */
export type ChannelHandler = (
  path: string,
  body: unknown,
  signal: AbortSignal,
  lines?: ChannelLines,
) => Promise<Result<unknown>>;

export function serveChannel(socket: Socket, handle: ChannelHandler): void {
  const writer = new LineWriter(socket);
  const closed = new AbortController();
  /** The functions that end the requests which take lines. */
  const streams = new Map<number, () => void>();
  const answer = async (id: number, serve: () => Promise<Result<unknown>>): Promise<void> => {
    try {
      const result = await serve();
      writer.add([id, result.ok ? { ok: true, value: result.value ?? null } : result]);
    } catch (thrown) {
      writer.add([id, { ok: false, error: errorOf(thrown) }]);
    }
  };
  const stream = async (id: number, path: string, body: unknown): Promise<void> => {
    const left = new AbortController();
    const { promise: sent, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      streams.delete(id);
      left.abort(DISCONNECTED);
      resolve();
    };
    const write = (line: object): void => {
      if (!streams.has(id)) return;
      writer.add([id, null, line]);
      void writer.sendSoon();
    };
    streams.set(id, end);
    await answer(id, () => handle(path, body, left.signal, { write, sent }));
    await writer.sendSoon();
    end();
  };
  socket.once('close', () => {
    closed.abort(DISCONNECTED);
    for (const end of streams.values()) end();
  });
  readLines<FromClient>(socket, ([id, path, body, workingDir]) => {
    if (path === undefined) streams.get(id)?.();
    else if (workingDir === undefined) void answer(id, () => handle(path, body, closed.signal));
    else void withWorkingDir(workingDir, () => stream(id, path, body));
  });
}

type Answer = Result<unknown> | undefined;

interface OpenRequest {
  readonly settle: (answer: Answer) => void;
  readonly onLine: ((line: object) => void) | undefined;
}

/** The client's end of a channel. It keeps the process alive only while a request is open. */
export class Channel {
  readonly #socket: Socket;
  readonly #writer: LineWriter;
  readonly #open = new Map<number, OpenRequest>();
  #requests = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#writer = new LineWriter(socket);
    readLines<FromServer>(socket, (item) => {
      if (item[1] === null) this.#open.get(item[0])?.onLine?.(item[2]);
      else this.#settle(item[0], item[1]);
    });
    socket.once('close', () => {
      for (const id of this.#open.keys()) this.#settle(id, undefined);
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
  post(path: string, body: object): Promise<Answer> {
    return this.#send([++this.#requests, path, body]);
  }

  /** Like `post`, for a route that writes lines before its result. It also resolves with undefined if `signal` aborts. */
  stream(
    path: string,
    body: object,
    onLine: (line: object) => void,
    signal: AbortSignal | undefined,
  ): Promise<Answer> {
    const id = ++this.#requests;
    return onAbortDuring(this.#send([id, path, body, currentWorkingDir()], onLine), signal, () => {
      this.#writer.add([id]);
      this.#settle(id, undefined);
    });
  }

  #send(request: FromClient, onLine?: OpenRequest['onLine']): Promise<Answer> {
    this.#writer.add(request);
    if (this.#open.size === 0) this.#socket.ref();
    return new Promise((settle) => this.#open.set(request[0], { settle, onLine }));
  }

  #settle(id: number, answer: Answer): void {
    this.#open.get(id)?.settle(answer);
    this.#open.delete(id);
    if (this.#open.size === 0) this.#socket.unref();
  }
}

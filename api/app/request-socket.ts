/** Keeps a request socket to one gateway open. While it is not, requests go by HTTP. */
import { SkeinHttpError } from '../client/http-error.ts';
import {
  type GatewayListing,
  REQUEST_SOCKET,
  type RequestHead,
  type SocketMessage,
} from '../client/socket-protocol.ts';
import { backoffMs } from '../client/waiting.ts';
import type { ReplicaSocket, SocketEvents } from './tools/replica-socket.ts';

/** The output of a run, or undefined if the application must ask for the result. */
export type EarlyOutput = { readonly output: unknown } | undefined;

export interface SocketCall {
  readonly path: string;
  readonly body: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /** Called before the response resolves, if the output of the started run may follow. */
  readonly onOutput?: ((output: Promise<EarlyOutput>) => void) | undefined;
  /** The response to a wait whose run has moved to another node, upon which the caller asks again. */
  readonly answerIfMoved?: unknown;
  /** The ID of the run, if this socket was chosen because it leads to the owner. */
  readonly run?: string | undefined;
}

/** Stands for a response that the gateway sends only by HTTP. */
export const TOO_LARGE = Symbol('too large');

export interface SocketAnswer {
  /** Resolves to the JSON of the response, or to `TOO_LARGE`. Rejects with a `SkeinHttpError`, or if the socket closes. */
  readonly body: Promise<unknown>;
  /** Ends the request on the gateway. `body` then never settles. */
  readonly cancel: () => void;
}

interface OpenCall extends Pick<SocketCall, 'onOutput' | 'answerIfMoved' | 'run'> {
  readonly resolve: (body: unknown) => void;
  readonly reject: (error: Error) => void;
}

interface OpenOutput extends Pick<SocketCall, 'run'> {
  readonly end: (output: EarlyOutput) => void;
}

/** Ticks are counted instead of time, so that a tool that blocks the event loop does not end the connection. */
const TICK_MS = 1_000;
const SILENT_TICKS = (3 * REQUEST_SOCKET.heartbeatMs) / TICK_MS;
/** A gateway that keeps refusing may be of an earlier release, or behind a proxy that does not pass this path. */
const EAGER_FAILURES = 8;
const REFUSED_DELAY_MS = 15_000;
/** A frame is sent once it has this length. A character takes up to three bytes, so one more request always fits. */
const FRAME_LENGTH = REQUEST_SOCKET.frameBytes / 8;
/** A longer request goes by HTTP, where it delays no other. */
export const SOCKET_BODY_LENGTH_MAX = FRAME_LENGTH;
/** An application that starts many runs at once may never ask for their results. */
const OUTPUTS_MAX = 256;

export class RequestSocket {
  /** It is undefined while the socket is not open. */
  gateway: GatewayListing | undefined;
  readonly #connect: (events: SocketEvents) => ReplicaSocket;
  readonly #onChange: () => void;
  readonly #calls = new Map<number, OpenCall>();
  readonly #outputs = new Map<number, OpenOutput>();
  #socket: ReplicaSocket | undefined;
  #timer: NodeJS.Timeout | undefined;
  #frame = '';
  #lastId = 0;
  #failures = 0;
  #ticksLeft = 0;
  #isClosing = false;

  /** `onChange` is called whenever the gateway lists its nodes, or a connection ends. */
  constructor(connect: (events: SocketEvents) => ReplicaSocket, onChange: () => void) {
    this.#connect = connect;
    this.#onChange = onChange;
    this.#open();
  }

  /** Whether the first attempt to connect has succeeded or failed. */
  get isSettled(): boolean {
    return this.gateway !== undefined || this.#failures > 0;
  }

  /** The socket must be open. */
  send({ path, body, headers, onOutput, answerIfMoved, run }: SocketCall): SocketAnswer {
    const id = ++this.#lastId;
    const wantsOutput = onOutput !== undefined && this.#outputs.size < OUTPUTS_MAX;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    this.#calls.set(id, { resolve, reject, onOutput, answerIfMoved, run });
    this.#write({ id, path, headers, wantsOutput }, body);
    const cancel = (): void => {
      if (this.#calls.delete(id)) this.#write({ id });
      this.#closeIfIdle();
    };
    return { body: promise, cancel };
  }

  /** Ends the waits for runs that have another owner now. A frozen node would hold them until they time out. */
  endWaits(hasMoved: (run: string) => boolean): void {
    for (const [id, { run, end }] of this.#outputs) {
      if (run === undefined || !hasMoved(run)) continue;
      this.#outputs.delete(id);
      this.#write({ id });
      end(undefined);
    }
    for (const [id, { run, answerIfMoved, resolve }] of this.#calls) {
      if (run === undefined || answerIfMoved === undefined || !hasMoved(run)) continue;
      this.#calls.delete(id);
      this.#write({ id });
      resolve(answerIfMoved);
    }
    this.#closeIfIdle();
  }

  /** Takes no further requests, and disconnects when the open ones have their responses. */
  close(): void {
    this.#isClosing = true;
    this.gateway = undefined;
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#isClosing && this.#calls.size === 0) this.#disconnect();
  }

  #write(head: RequestHead, body?: string): void {
    if (this.#frame === '') setImmediate(() => this.#flush());
    else this.#frame += '\n';
    this.#frame += JSON.stringify(head);
    if (body !== undefined) this.#frame += REQUEST_SOCKET.separator + body;
    if (this.#frame.length >= FRAME_LENGTH) this.#flush();
  }

  #flush(): void {
    if (this.#frame !== '') this.#socket?.send(this.#frame);
    this.#frame = '';
  }

  #open(): void {
    const socket: ReplicaSocket = this.#connect({
      onOpen: () => undefined,
      onMessage: (frame) => {
        for (const line of frame.split('\n')) if (socket === this.#socket) this.#receive(line);
      },
      onClose: () => socket === this.#socket && this.#reconnect(),
    });
    this.#socket = socket;
    this.#ticksLeft = SILENT_TICKS;
    this.#timer = setInterval(() => this.#ticksLeft-- > 0 || this.#reconnect(), TICK_MS);
  }

  #receive(line: string): void {
    const message = parse(line);
    if (!message) return this.#reconnect();
    this.#ticksLeft = SILENT_TICKS;
    if ('nodes' in message) {
      this.#failures = 0;
      if (!this.#isClosing) this.gateway = message;
      return this.#onChange();
    }
    const { id } = message;
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    if ('problem' in message) call?.reject(new SkeinHttpError(message.problem));
    else if ('isTooLarge' in message) call?.resolve(TOO_LARGE);
    else if ('body' in message) {
      if (message.isOpen)
        call?.onOutput?.(new Promise((end) => this.#outputs.set(id, { run: call.run, end })));
      call?.resolve(message.body);
    } else {
      this.#outputs.get(id)?.end('output' in message ? { output: message.output } : undefined);
      this.#outputs.delete(id);
    }
    this.#closeIfIdle();
  }

  #reconnect(): void {
    this.#disconnect();
    if (this.#isClosing) return;
    const delayMs = this.#failures < EAGER_FAILURES ? backoffMs(this.#failures) : REFUSED_DELAY_MS;
    this.#failures++;
    this.#timer = setTimeout(() => this.#open(), delayMs);
    this.#onChange();
  }

  #disconnect(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.gateway = undefined;
    this.#frame = '';
    clearTimeout(this.#timer);
    socket?.close();
    for (const { reject } of this.#calls.values()) reject(new Error('the WebSocket has closed'));
    for (const { end } of this.#outputs.values()) end(undefined);
    this.#calls.clear();
    this.#outputs.clear();
  }
}

function parse(line: string): SocketMessage | undefined {
  try {
    const message: unknown = JSON.parse(line);
    return typeof message === 'object' && message !== null ? (message as SocketMessage) : undefined;
  } catch {
    return undefined;
  }
}

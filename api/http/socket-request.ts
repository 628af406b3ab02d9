/** One request on a request socket. The router treats it as it treats an HTTP request with its response. */
import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { type Json, type SkeinError, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { SocketMessage } from '../client/socket-protocol.ts';
import { OUTPUT_WAIT_MS } from '../control/owner-start.ts';
import { DISCONNECTED } from '../control/protocol.ts';
import { problemOf, retryHeadersOf } from './responses.ts';

export interface SocketRequestParts {
  readonly id: number;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** The JSON of a POST. */
  readonly body: string | undefined;
  readonly wantsOutput: boolean;
  /** `onWritten` is called when the message has left this process, or the socket has closed. */
  readonly send: (message: SocketMessage, onWritten: () => void) => void;
}

/** Answers a request. It never rejects. */
export type ServeSocketRequest = (request: SocketRequest) => Promise<void>;

const TOO_MANY_REQUESTS = 429;
/** A node that is frozen does not end its wait for an output. */
const OUTPUT_LIMIT_MS = OUTPUT_WAIT_MS + 2_000;

/** Emits `close` when its last message has been sent, or the client has left. */
export class SocketRequest extends EventEmitter {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string | undefined;
  readonly wantsOutput: boolean;
  /**
   * Emits `close` when the response has been written, although an output may still follow. Until then the request
   * counts against its tenant's limits, and a closing gateway waits for it.
   */
  readonly response = new EventEmitter();
  readonly #id: number;
  readonly #send: SocketRequestParts['send'];
  readonly #closed = new AbortController();
  #output: Promise<Json | undefined> | undefined;
  #hasResponded = false;

  constructor({ id, url, headers, body, wantsOutput, send }: SocketRequestParts) {
    super();
    this.method = body === undefined ? 'GET' : 'POST';
    this.url = url;
    this.headers = headers;
    this.body = body;
    this.wantsOutput = wantsOutput;
    this.#id = id;
    this.#send = send;
  }

  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  readonly sendOutput = (output: Promise<Json | undefined>): void => {
    this.#output = output;
  };

  async respond(body: unknown): Promise<void> {
    const id = this.#id;
    if (!this.#output || this.signal.aborted) return this.#end({ id, body });
    this.#write({ id, body, isOpen: true });
    const wrapped = this.#output.then((output) => ({ output }));
    const ended = await within(realPorts.timers, OUTPUT_LIMIT_MS, wrapped);
    this.#end(ended === 'late' ? { id } : { id, ...ended });
  }

  refuse(error: SkeinError): void {
    const problem = problemOf(error);
    const delay = problem.status === TOO_MANY_REQUESTS && retryHeadersOf(error)['retry-after'];
    const advice = delay ? { retryAfterMs: Number(delay) * 1_000 } : {};
    this.#end({ id: this.#id, problem: { ...problem, ...advice } });
  }

  close(): void {
    if (this.signal.aborted) return;
    this.#closed.abort(DISCONNECTED);
    if (!this.#hasResponded) this.response.emit('close');
    this.emit('close');
  }

  #end(message: SocketMessage): void {
    if (!this.signal.aborted) this.#write(message);
    this.close();
  }

  #write(message: SocketMessage): void {
    this.#send(message, () => this.response.emit('close'));
    this.#hasResponded = true;
  }
}

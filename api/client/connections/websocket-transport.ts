/** Opens the WebSockets of one connection, on the nodes and with the credentials of a client. */
import type { ActorAddress, Connection } from '../connection.ts';
import { canOpenWebSocket, openWebSocket } from '../event-transports.ts';
import { invalidArgument, SkeinHttpError } from '../http-error.ts';
import { queryOf, randomId } from '../request-parts.ts';
import { withIdInQuery } from '../request-target.ts';
import { awaitCredential, backoffMs } from '../waiting.ts';
import { RESUMING } from './protocol.ts';
import type {
  ClientSocket,
  ConnectionTransport,
  SocketListener,
  SocketQuery,
} from './transport.ts';

const NORMAL_CLOSURE = 1_000;
const CONGESTED_BYTES = 256 * 1024;
const CREDENTIAL_MS = 20_000;

/** Marks an error that no further socket can avoid, such as one that the token function has thrown. */
class FinalError extends Error {}

export class WebSocketTransport implements ConnectionTransport {
  readonly nowMs = (): number => performance.now();
  readonly backoffMs = backoffMs;
  readonly randomId = randomId;
  readonly #connection: Connection;
  readonly #actor: ActorAddress;
  /** The node and the credential of the last socket. */
  #last:
    | { readonly url: string; readonly credential: Promise<string>; hasCredential: boolean }
    | undefined;
  /** The tokens that were refused in a row. */
  #refusals = 0;

  /** Throws ARGUMENT_INVALID if this runtime cannot open the WebSocket. */
  constructor(connection: Connection, actor: ActorAddress) {
    if (!canOpenWebSocket(connection.url)) {
      const found = 'a runtime without WebSocket, or behind a forward proxy';
      throw invalidArgument(
        'connect',
        found,
        'a direct route to the node; otherwise use call and events',
      );
    }
    this.#connection = connection;
    this.#actor = actor;
  }

  readonly after = (delayMs: number, act: () => void): (() => void) => {
    const timer = setTimeout(act, delayMs);
    return () => clearTimeout(timer);
  };

  open(query: SocketQuery, { onMessage, onClose }: SocketListener): ClientSocket {
    const connection = this.#connection;
    const { kind, key } = this.#actor;
    const { url } = connection;
    const last = { url, credential: connection.credentialFor(this.#actor), hasCredential: false };
    this.#last = last;
    const path = `/v1/actors/${encodeURIComponent(kind)}/events?${queryOf({ key, ...query })}`;
    const waiting = new AbortController();
    let socket: WebSocket | undefined;
    let isClosed = false;
    const fail = (error: Error): void => {
      if (!isClosed) onClose(error);
      isClosed = true;
    };
    const connect = (credential: string | Error): void => {
      if (credential instanceof Error) return fail(credential);
      if (isClosed) return;
      last.hasCredential = true;
      socket = openWebSocket(connection.baseOf(url), withIdInQuery(path), credential);
      socket.addEventListener('message', ({ data }) => isClosed || onMessage(data));
      const lose = (): void => fail(new Error(`the WebSocket to ${url} was closed or refused`));
      socket.addEventListener('close', lose);
      socket.addEventListener('error', lose);
    };
    awaitCredential(CREDENTIAL_MS, waiting, last.credential)
      .then(connect)
      .catch((cause: unknown) => fail(new FinalError('', { cause })));
    return {
      send: (text) => socket?.send(text),
      isCongested: () => (socket?.bufferedAmount ?? 0) > CONGESTED_BYTES,
      close: (isResuming) => {
        isClosed = true;
        waiting.abort();
        socket?.close(isResuming ? RESUMING : NORMAL_CLOSURE);
      },
    };
  }

  recover(error: Error, hasOpened: boolean): void {
    const connection = this.#connection;
    if (error instanceof FinalError) throw error.cause;
    if (!this.#last) return;
    const { url, credential, hasCredential } = this.#last;
    if (hasOpened) this.#refusals = 0;
    const refusal = error instanceof SkeinHttpError ? error : undefined;
    if (!hasCredential || (refusal && connection.mayRenew(refusal, ++this.#refusals)))
      connection.discard(this.#actor, credential);
    else if (refusal && !refusal.retryable) throw refusal;
    else connection.failOver(url);
  }
}

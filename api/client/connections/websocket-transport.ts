/** Opens the WebSockets of one connection, on the nodes and with the credentials of a client. */
import type { ActorAddress, Connection } from '../connection.ts';
import { canOpenWebSocket, openWebSocket } from '../event-transports.ts';
import { invalidArgument, SkeinHttpError } from '../http-error.ts';
import { queryOf, randomId } from '../request-parts.ts';
import { withIdInQuery } from '../request-target.ts';
import { terminatorOf } from '../socket-terminator.ts';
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
/** A socket that is closed has this long for its handshakes. */
const CLOSING_MS = 5_000;
const CREDENTIAL_MS = 20_000;

/** The server that creates tokens may be restarting, so a connection that was open asks it again for this long. */
const TOKEN_PATIENCE_MS = 60_000;

/** Its cause is what the token function has thrown. */
class TokenError extends Error {}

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
  /** When the last socket that had opened was lost. */
  #lostMs = Number.NEGATIVE_INFINITY;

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
    // Another user may have logged in since the client has cached its token.
    const credential = this.#last
      ? connection.credentialFor(this.#actor)
      : connection.freshCredentialFor(this.#actor);
    const last = { url, credential, hasCredential: false };
    this.#last = last;
    const path = `/v1/actors/${encodeURIComponent(kind)}/events?${queryOf({ key, ...query })}`;
    const waiting = new AbortController();
    let socket: WebSocket | undefined;
    let terminate = (): void => undefined;
    let isClosed = false;
    const fail = (error: Error): void => {
      if (!isClosed) onClose(error);
      isClosed = true;
    };
    const connect = (token: string | Error): void => {
      if (token instanceof Error) return fail(token);
      if (isClosed) return;
      last.hasCredential = true;
      socket = openWebSocket(connection.baseOf(url), withIdInQuery(path), token.trim());
      terminate = terminatorOf(socket, query.connection);
      socket.addEventListener('message', ({ data }) => isClosed || onMessage(data));
      const lose = (): void => fail(new Error(`the WebSocket to ${url} was closed or refused`));
      socket.addEventListener('close', lose);
      socket.addEventListener('error', lose);
    };
    awaitCredential(CREDENTIAL_MS, waiting, last.credential)
      .then(connect)
      .catch((cause: unknown) =>
        fail(new TokenError(`the token function threw ${cause}`, { cause })),
      );
    return {
      send: (text) => socket?.send(text),
      isCongested: () => (socket?.bufferedAmount ?? 0) > CONGESTED_BYTES,
      close: (isResuming) => {
        isClosed = true;
        waiting.abort();
        if (socket) this.#close(socket, isResuming ? RESUMING : NORMAL_CLOSURE, terminate);
      },
    };
  }

  #close(socket: WebSocket, status: number, terminate: () => void): void {
    if (socket.readyState === socket.CLOSED) return;
    const cancel = this.after(CLOSING_MS, () => {
      socket.close();
      terminate();
    });
    socket.addEventListener('close', cancel);
    // A socket that is closed during its handshake sends no status, so the actor would wait for its client to return.
    if (socket.readyState === socket.CONNECTING && status !== RESUMING)
      socket.addEventListener('open', () => socket.close(status));
    else socket.close(status);
  }

  /** If this fails, the next socket asks again. */
  renewToken(): void {
    this.#connection.freshCredentialFor(this.#actor).catch(() => undefined);
  }

  /** A browser keeps the sockets of a page in its back/forward cache open, and answers their pings. */
  watchPage(onChange: (isShown: boolean) => void): () => void {
    if (!('document' in globalThis)) return () => undefined;
    const page = globalThis as unknown as EventTarget;
    const watching = new AbortController();
    page.addEventListener('pagehide', () => onChange(false), { signal: watching.signal });
    page.addEventListener('pageshow', () => onChange(true), { signal: watching.signal });
    return () => watching.abort();
  }

  recover(error: Error, hasOpened: boolean): void {
    const connection = this.#connection;
    if (hasOpened) this.#lostMs = this.nowMs();
    if (error instanceof TokenError && this.nowMs() - this.#lostMs > TOKEN_PATIENCE_MS)
      throw error.cause;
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

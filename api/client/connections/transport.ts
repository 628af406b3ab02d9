/** What a connection needs of its surroundings. A browser has WebSockets and real time, and the simulator has its own. */

/** Where a socket resumes. Without `after` and `since` it starts at the opening of the connection. */
export interface SocketQuery {
  readonly connection: string;
  readonly after: number | undefined;
  readonly since: number | undefined;
}

export interface SocketListener {
  readonly onMessage: (text: string) => void;
  /** Called once, unless the client has closed the socket. A `SkeinHttpError` is a refusal, and any other error may pass. */
  readonly onClose: (error: Error) => void;
}

export interface ClientSocket {
  readonly send: (text: string) => void;
  /** Whether so much waits to be sent that a transient event should be dropped. */
  readonly isCongested?: () => boolean;
  /** With `isResuming`, the actor keeps the connection for a few seconds. */
  readonly close: (isResuming: boolean) => void;
}

export interface ConnectionTransport {
  readonly open: (query: SocketQuery, listener: SocketListener) => ClientSocket;
  /** Prepares the next socket after the last has failed, such as with another node or a fresh token. Throws if none can help. */
  readonly recover: (error: Error, hasOpened: boolean) => void;
  /** Fetches the token for the next socket, because that of the current one expires soon. */
  readonly renewToken?: () => void;
  /** Reports when the user leaves the page, and returns to it from the browser's cache. Returns a function that ends this. */
  readonly watchPage?: (onChange: (isShown: boolean) => void) => () => void;
  /** Calls `act` after a delay, and returns a function that cancels this. */
  readonly after: (delayMs: number, act: () => void) => () => void;
  readonly nowMs: () => number;
  readonly backoffMs: (failures: number) => number;
  /** Returns 32 random hexadecimal digits. */
  readonly randomId: () => string;
}

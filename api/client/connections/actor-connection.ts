/** A client's connection to one actor. It outlives its sockets: after a failure it resumes on the next, on any node. */
import type {
  ActorCallOptions,
  ActorConnectOptions,
  ActorEventOptions,
} from '../../../contracts/authoring/actor/index.ts';
import { actorRequestBody } from '../actor-values.ts';
import type { ActorAddress } from '../connection.ts';
import { invalidArgument, refuseUnknown, SkeinHttpError } from '../http-error.ts';
import { PendingCalls } from './pending-calls.ts';
import { CLIENT_EVENT_BYTES, type ConnectionFrame } from './protocol.ts';
import { type ReceivedEvent, ReceivedEvents } from './received-events.ts';
import type { ClientSocket, ConnectionTransport } from './transport.ts';

/** A socket counts as lost after two missed heartbeats. */
const SILENCE_MS = 25_000;
/** A socket that lasted this long resets the backoff. */
const STABLE_MS = 1_000;
/** The next token is fetched this long before the current one expires, or else after half of its time. */
const RENEWAL_MS = 30_000;
const CONFLICT = 409;
/** A connection that has been open waits for these to end. A kind that existed is missing only while its hosts restart. */
const OUTLASTED: ReadonlySet<unknown> = new Set(['HALTED', 'TENANT_SUSPENDED', 'SKILL_NOT_FOUND']);

export class ClientConnection {
  id: string | undefined;
  readonly #actor: ActorAddress;
  readonly #transport: ConnectionTransport;
  readonly #onStatus: ActorConnectOptions['onStatus'];
  readonly #secret: string;
  readonly #calls: PendingCalls;
  readonly #events = new ReceivedEvents();
  #socket: ClientSocket | undefined;
  /** When the current socket has opened. */
  #openedMs: number | undefined;
  /** The transient events that this client may send. Undefined until the connection has opened. */
  #clientEvents: readonly string[] | undefined;
  #heardMs = 0;
  #failures = 0;
  #isConnected = false;
  /** Cancels the wait for the next socket, or the watch of the current one. */
  #cancelTimer = (): void => undefined;
  #cancelRenewal = (): void => undefined;
  #isPageHidden = false;
  #closing: Promise<void> | undefined;
  /** Set once the connection has ended. It has an error unless the client has closed it. */
  #end: { readonly error?: unknown } | undefined;
  /** Set if durable events were lost, which only the reader must learn. */
  #gap: SkeinHttpError | undefined;
  #wakeReader = (): void => undefined;
  /** Identifies the current reader of the events. */
  #reader: object | undefined;
  readonly #stopWatching: () => void;

  constructor(
    actor: ActorAddress,
    transport: ConnectionTransport,
    { signal, onStatus }: Omit<ActorConnectOptions, 'identity'>,
  ) {
    this.#actor = actor;
    this.#transport = transport;
    this.#onStatus = onStatus;
    this.#secret = transport.randomId();
    this.#calls = new PendingCalls(actor, transport);
    const abort = (): void => this.#finish({});
    const stopWatchingPage = transport.watchPage?.((isShown) => this.#followPage(isShown));
    this.#stopWatching = () => {
      signal?.removeEventListener('abort', abort);
      stopWatchingPage?.();
    };
    signal?.addEventListener('abort', abort);
    if (signal?.aborted) abort();
    else this.#open();
  }

  async call(
    message: { readonly type: string; readonly payload: unknown },
    options: ActorCallOptions = {},
  ): Promise<unknown> {
    if (this.#end || this.#closing) throw this.#end?.error ?? this.#closedError();
    return this.#calls.add(message, options);
  }

  /** Throws ARGUMENT_INVALID, because a gateway ends the whole connection at an event that it refuses. */
  broadcast(type: string, payload: unknown): void {
    if (this.#clientEvents?.includes(type) === false) {
      const allowed = this.#clientEvents.join(', ') || 'none';
      throw invalidArgument(
        'broadcast',
        String(type),
        `one of the actor's clientEvents that the token allows: ${allowed}`,
      );
    }
    const json = actorRequestBody({ broadcast: type, payload });
    const bytes = 3 * json.length > CLIENT_EVENT_BYTES ? new TextEncoder().encode(json).length : 0;
    if (bytes > CLIENT_EVENT_BYTES)
      throw invalidArgument('payload', `${bytes} bytes`, `less than ${CLIENT_EVENT_BYTES} bytes`);
    if (this.#openedMs !== undefined && !this.#socket?.isCongested?.()) this.#socket?.send(json);
  }

  async *events(
    options: Omit<ActorEventOptions, 'onStatus'> = {},
  ): AsyncGenerator<ReceivedEvent, void, undefined> {
    refuseUnknown('the events of a connection', options, ['after', 'signal']);
    const { after, signal } = options;
    if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0))
      throw invalidArgument('after', String(after), 'an integer of at least 0');
    if (this.#reader)
      throw invalidArgument('events', 'a second reader', 'one reader of a connection at a time');
    if (signal?.aborted) return;
    const reader = {};
    // An aborted reader makes room at once, so that the caller can start the next without waiting for it.
    const leave = (): void => {
      if (this.#reader !== reader) return;
      this.#reader = undefined;
      this.#wakeReader();
    };
    this.#reader = reader;
    signal?.addEventListener('abort', leave);
    try {
      while (this.id === undefined && !this.#end && this.#reader === reader)
        await this.#nextChange();
      if (after !== undefined && this.#reader === reader) this.#seek(after);
      while (this.#reader === reader) {
        const next = this.#take();
        if (next) yield next;
        else if (this.#end && 'error' in this.#end) throw this.#end.error;
        else if (this.#end) return;
        else await this.#nextChange();
      }
    } finally {
      signal?.removeEventListener('abort', leave);
      leave();
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#calls.idle().then(() => this.#finish({}));
    return this.#closing;
  }

  #seek(after: number): void {
    this.#gap = undefined;
    if (this.#events.seek(after)) this.#reopen();
  }

  #take(): ReceivedEvent | undefined {
    const gap = this.#gap;
    this.#gap = undefined;
    if (gap) throw gap;
    const next = this.#events.take();
    if (next !== 'behind') return next;
    this.#reopen();
    return undefined;
  }

  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wakeReader = resolve;
    });
  }

  #open(): void {
    const { after, since } = this.#events;
    this.#heardMs = this.#transport.nowMs();
    this.#socket = this.#transport.open(
      { connection: this.#secret, after, since },
      { onMessage: (text) => this.#receive(text), onClose: (error) => this.#lose(error) },
    );
    this.#watch(SILENCE_MS);
  }

  #watch(delayMs: number): void {
    this.#cancelTimer = this.#transport.after(delayMs, () => {
      const leftMs = this.#heardMs + SILENCE_MS - this.#transport.nowMs();
      if (leftMs > 0) this.#watch(leftMs);
      else this.#lose(new Error('the node did not answer'));
    });
  }

  #receive(text: string): void {
    const frame = JSON.parse(text) as ConnectionFrame;
    this.#heardMs = this.#transport.nowMs();
    if ('id' in frame) return this.#calls.answer(frame);
    if ('error' in frame) return this.#lose(new SkeinHttpError(frame.error));
    if ('sequence' in frame)
      this.#events.addDurable(frame as ReceivedEvent & typeof frame, text.length);
    else if ('position' in frame) this.#events.addTransient(frame, text.length);
    else if ('connection' in frame) {
      this.id = frame.connection;
      this.#clientEvents = frame.clientEvents;
      this.#openedMs = this.#heardMs;
      this.#renewBefore(frame.expiresInMs);
      this.#events.opened(frame.after, frame.since);
      this.#calls.opened((call) => this.#socket?.send(call));
    }
    this.#wakeReader();
    if (this.#isConnected || this.#openedMs === undefined) return;
    this.#isConnected = true;
    this.#onStatus?.({ isConnected: true });
  }

  #renewBefore(expiresInMs: number | undefined): void {
    if (expiresInMs === undefined) return;
    const delayMs = Math.max(expiresInMs - RENEWAL_MS, expiresInMs / 2);
    this.#cancelRenewal = this.#transport.after(delayMs, () => this.#transport.renewToken?.());
  }

  /** A user who leaves the page has left the actor, and connects anew on returning. */
  #followPage(isShown: boolean): void {
    if (isShown !== this.#isPageHidden) return;
    this.#isPageHidden = !isShown;
    if (isShown) this.#open();
    else this.#dropSocket(new Error('the user has left the page'), false);
  }

  /** Replaces a healthy socket, because the events must continue from another place. */
  #reopen(): void {
    if (!this.#socket) return;
    this.#dropSocket(new Error('the connection did not open again'), true);
    this.#open();
  }

  #lose(error: Error): void {
    const { nowMs, after, backoffMs } = this.#transport;
    const openedMs = this.#openedMs;
    const refusal = error instanceof SkeinHttpError ? error : undefined;
    this.#dropSocket(error, true);
    try {
      if (refusal?.code === 'EVENTS_EXPIRED') this.#skipLostEvents(refusal);
      else
        this.#transport.recover(
          this.#mayPass(refusal) ? new Error(error.message) : error,
          openedMs !== undefined,
        );
    } catch (thrown) {
      return this.#finish({ error: thrown });
    }
    if (openedMs !== undefined && nowMs() - openedMs > STABLE_MS) this.#failures = 0;
    this.#cancelTimer = after(backoffMs(this.#failures++), () => this.#open());
    // The renewal of a token is no outage.
    if (refusal?.code === 'TOKEN_EXPIRED' && openedMs !== undefined) return;
    this.#isConnected = false;
    this.#onStatus?.({ isConnected: false, error });
  }

  /** Returns whether a refusal that is final for a call only delays this connection. */
  #mayPass(refusal: SkeinHttpError | undefined): boolean {
    if (refusal?.code === 'ACTOR_PAUSED') return true;
    return this.id !== undefined && OUTLASTED.has(refusal?.code);
  }

  #skipLostEvents(gap: SkeinHttpError): void {
    this.#gap = gap;
    this.#events.skipToLatest();
    this.#events.since ??= 0;
    this.#wakeReader();
  }

  #dropSocket(why: Error, isResuming: boolean): void {
    this.#cancelTimer();
    this.#cancelRenewal();
    this.#socket?.close(isResuming);
    this.#socket = undefined;
    this.#openedMs = undefined;
    this.#calls.lost(why);
  }

  #finish(end: { readonly error?: unknown }): void {
    if (this.#end) return;
    this.#end = end;
    this.#stopWatching();
    this.#dropSocket(this.#closedError(), false);
    this.#calls.rejectAll(end.error ?? this.#closedError(), !('error' in end));
    this.#wakeReader();
  }

  #closedError(): SkeinHttpError {
    const detail = `the connection to ${this.#actor.kind}/${this.#actor.key} is closed: the client has closed it`;
    return new SkeinHttpError({
      code: 'CONNECTION_CLOSED',
      status: CONFLICT,
      detail,
      retryable: false,
    });
  }
}

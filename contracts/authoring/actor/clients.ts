/** The clients of a durable actor. */
import type { AnyDurableActor } from './definition.ts';
import type {
  Broadcast,
  EventOf,
  IdentityOf,
  InputOf,
  ReplyOf,
  TransientEventOf,
} from './messages.ts';
import type { Argument } from './schemas.ts';

/** The options of one method call. */
export interface ActorCallOptions {
  /** Makes the call safe to retry: it is processed once, and a repeat gets the first reply. */
  readonly idempotencyKey?: string;
  /** Runs from the call. The default of 10,000 does not count the time for which the call waits in a client. */
  readonly timeoutMs?: number;
  /** Texts about the caller, for the tools of the runs that the call leads to. It needs an API key, and not a token. */
  readonly context?: Readonly<Record<string, string>>;
  /** Becomes the method's `ctx.identity`, for a server that calls on behalf of a user. It needs an API key, and not a token. */
  readonly identity?: unknown;
}

/** The options of a subscription. */
export interface ActorEventOptions {
  /** The sequence of the last event that is already known. Default: only new events are delivered. */
  readonly after?: number;
  /** Ends the subscription. */
  readonly signal?: AbortSignal;
  /** Called when the subscription has connected, and after each failure from which it will recover. */
  readonly onStatus?: (status: SubscriptionStatus) => void;
}

/** The state of a subscription's connection, for example to show that a page is offline. */
export type SubscriptionStatus =
  { readonly isConnected: true } | { readonly isConnected: false; readonly error: Error };

/**
 * The typed client of one actor. It is the same in process, over HTTP and in a browser.
 * @example
 * const lobby = node.actors.actor<typeof room>('room', 'lobby');
 * await lobby.call.say({ text: 'hi' });
 */
export interface ActorClient<Actor extends AnyDurableActor, Options = ActorCallOptions> {
  readonly kind: Actor['kind'];
  readonly key: string;
  /** The actor's methods. A failed call rejects with an error that has a `code`. */
  readonly call: {
    readonly [Name in keyof Actor['methods']]: (
      ...rest: [...Argument<InputOf<Actor, Name>>, options?: Options]
    ) => Promise<ReplyOf<Actor, Name>>;
  };
  /** Yields each event once and in order, through passivation and failover. */
  readonly events: (options?: ActorEventOptions) => AsyncGenerator<EventOf<Actor>, void, undefined>;
}

/** The options of an actor token. */
export interface ActorTokenOptions<Actor extends AnyDurableActor = AnyDurableActor> {
  /** The methods that the token may call, and the `clientEvents` that it may send. Default: all. An empty list allows only subscribing. */
  readonly methods?: readonly (object extends Actor['methods']
    ? string
    : keyof Actor['methods'] | TransientEventOf<Actor>['type'])[];
  /** Whether the token may subscribe and connect. Default true. */
  readonly events?: boolean;
  /** Default 15 minutes, at most one hour. */
  readonly expiresInMs?: number;
  /** Who holds the token, in up to 4 KiB. The actor reads it as `ctx.identity`. The holder can read it too, but cannot change it. */
  readonly identity?: IdentityOf<Actor>;
}

/** The options of a connection. */
export interface ActorConnectOptions<Actor extends AnyDurableActor = AnyDurableActor> {
  /** Who connects. It needs an API key, because a token has its own identity. */
  readonly identity?: IdentityOf<Actor>;
  /** Closes the connection. */
  readonly signal?: AbortSignal;
  /** Called when the connection has opened, and after each failure from which it will recover. */
  readonly onStatus?: (status: SubscriptionStatus) => void;
}

/** One WebSocket to an actor, which reconnects by itself. */
export interface ActorConnection<Actor extends AnyDurableActor> {
  /** The ID by which the actor knows this connection, once it is open. It changes if the connection was lost for long. */
  readonly id: string | undefined;
  /** The actor's methods. The calls of one connection are processed once each, in the order in which they were made. */
  readonly call: ActorClient<Actor, Pick<ActorCallOptions, 'idempotencyKey' | 'timeoutMs'>>['call'];
  /**
   * Yields the events and the transient events since the connection was opened, or the events `after` a sequence. It
   * ends after `close`, and throws if the actor refuses or closes the connection. A connection has one reader at a time.
   */
  readonly events: (
    options?: Omit<ActorEventOptions, 'onStatus'>,
  ) => AsyncGenerator<EventOf<Actor> | TransientEventOf<Actor>, void, undefined>;
  /**
   * Sends one of the actor's `clientEvents`, of up to 16 KiB, to its other connections. It is dropped while this one is not open.
   * @signature (type: ClientEventName, payload: Payload): void
   */
  readonly broadcast: Broadcast<Actor>;
  /** Closes the connection once its open calls have ended. It never rejects. */
  readonly close: () => Promise<void>;
}

/** The client of an actor in another process. */
export interface RemoteActorClient<Actor extends AnyDurableActor> extends ActorClient<Actor> {
  /**
   * Opens a connection, which the actor learns of.
   * @example
   * const lobby = skein.actor<typeof room>('room', 'lobby').connect();
   * await lobby.call.say({ text: 'hi' });
   * for await (const event of lobby.events()) console.log(event.type, event.payload);
   */
  readonly connect: (options?: ActorConnectOptions<Actor>) => ActorConnection<Actor>;
  /** Creates a token with which a browser can use this actor and nothing else. It needs an API key. */
  readonly createToken: (
    options?: ActorTokenOptions<Actor>,
  ) => Promise<{ readonly token: string; readonly expiresAt: string }>;
}

/** The typed client of one actor, over HTTP. */

import type {
  ActorCallOptions,
  ActorClient,
  ActorConnection,
  ActorConnectOptions,
  ActorTokenOptions,
  AnyDurableActor,
  EventOf,
  RemoteActorClient,
} from '../../contracts/authoring/actor/index.ts';
import { callActor } from './actor-calls.ts';
import { actorRequestBody, unpackEvent } from './actor-values.ts';
import type { ActorAddress, Connection } from './connection.ts';
import { ClientConnection } from './connections/actor-connection.ts';
import type { ConnectionTransport } from './connections/transport.ts';
import { WebSocketTransport } from './connections/websocket-transport.ts';
import { invalidArgument, refuseUnknown, SkeinHttpError } from './http-error.ts';
import { queryOf } from './request-parts.ts';
import { type EventSourceOf, subscribe } from './subscription.ts';
import { returnable } from './waiting.ts';

/** `await` and `JSON.stringify` look these up, which must not call the actor. */
const NOT_METHODS: ReadonlySet<string> = new Set(['then', 'toJSON']);

type Call = (
  message: { readonly type: string; readonly payload: unknown },
  options?: ActorCallOptions,
) => Promise<unknown>;

/** What the owner of a client does with its work, so that it can end that when it closes. */
export interface ActorClientOwner {
  /** Gets each call, and returns what its caller awaits. */
  readonly track?: (call: Promise<unknown>) => Promise<unknown>;
  /** Closes the connections. */
  readonly closing?: AbortSignal;
}

export function actorClient<Actor extends AnyDurableActor>(
  connection: Connection,
  kind: Actor['kind'],
  key: string,
  { track = (call) => call, closing }: ActorClientOwner = {},
): RemoteActorClient<Actor> {
  const address = { kind, key };
  const source: EventSourceOf<EventOf<Actor>> = {
    address,
    pathOf: (after) => `/v1/actors/${encodeURIComponent(kind)}/events?${queryOf({ key, after })}`,
    decode: (event) => unpackEvent(event as EventOf<Actor>),
  };
  return actorClientOf(kind, key, {
    call: (message, options) => track(callActor(connection, address, message, options)),
    events: (options = {}) => subscribe(connection, source, options),
    createToken: (options) => createActorToken(connection, address, options),
    transportFor: (identity) =>
      new WebSocketTransport(connectionAs(identity, connection, address), address),
    closing,
  });
}

/** Rejects with a `SkeinHttpError`. */
export async function createActorToken(
  connection: Connection,
  { kind, key }: ActorAddress,
  options: { readonly [Name in keyof ActorTokenOptions]?: unknown } = {},
): ReturnType<RemoteActorClient<AnyDurableActor>['createToken']> {
  refuseUnknown('createToken', options, ['methods', 'events', 'expiresInMs', 'identity']);
  const path = `/v1/actors/${encodeURIComponent(kind)}/tokens`;
  const body = actorRequestBody({ key, ...options });
  const response = await connection.send({ path, body, isRepeatable: true });
  return response.json() as Promise<{ token: string; expiresAt: string }>;
}

/** A WebSocket can name neither an identity nor a tenant, so a client with an API key then creates its own tokens. */
function connectionAs(identity: unknown, connection: Connection, actor: ActorAddress): Connection {
  if (identity === undefined && connection.tenant === undefined) return connection;
  if (!connection.hasApiKey)
    throw invalidArgument(
      'identity',
      'an identity',
      'none with a token, whose identity is set by the server that creates it',
    );
  return connection.withTokens(() =>
    createActorToken(connection, actor, { identity }).then(
      ({ token }) => token,
      (thrown: unknown) => {
        // A token function is called again after a TypeError.
        const mayPass = thrown instanceof SkeinHttpError && thrown.retryable;
        throw mayPass ? new TypeError(thrown.message, { cause: thrown }) : thrown;
      },
    ),
  );
}

/** How a client reaches its actor. */
interface ActorTransport<Actor extends AnyDurableActor>
  extends Pick<RemoteActorClient<Actor>, 'events' | 'createToken'> {
  readonly call: Call;
  readonly transportFor: (identity: unknown) => ConnectionTransport;
  readonly closing?: AbortSignal | undefined;
}

/** Throws ARGUMENT_INVALID. */
export function actorClientOf<Actor extends AnyDurableActor>(
  kind: Actor['kind'],
  key: string,
  { call, events, createToken, transportFor, closing }: ActorTransport<Actor>,
): RemoteActorClient<Actor> {
  for (const [name, value] of Object.entries({ kind, key }))
    if (typeof value !== 'string' || value === '')
      throw invalidArgument(name, `${JSON.stringify(value)}`, 'a string that is not empty');
  const connect = (options: ActorConnectOptions<Actor> = {}): ActorConnection<Actor> => {
    refuseUnknown('connect', options, ['identity', 'signal', 'onStatus']);
    const { identity, ...own } = options;
    const signals = closing && {
      signal: AbortSignal.any(own.signal ? [closing, own.signal] : [closing]),
    };
    const opened = new ClientConnection({ kind, key }, transportFor(identity), {
      ...own,
      ...signals,
    });
    return {
      get id() {
        return opened.id;
      },
      call: methodsOf<Actor>((message, given) => opened.call(message, given)),
      events: (given) =>
        returnable((signal) => opened.events({ ...given, signal }), given?.signal) as ReturnType<
          ActorConnection<Actor>['events']
        >,
      broadcast: (type, ...[payload]) => opened.broadcast(type, payload),
      close: () => opened.close(),
    };
  };
  return { kind, key, call: methodsOf<Actor>(call), events, connect, createToken };
}

const methodsOf = <Actor extends AnyDurableActor>(call: Call): ActorClient<Actor>['call'] =>
  new Proxy({} as ActorClient<Actor>['call'], {
    get: (_, type) =>
      typeof type === 'symbol' || NOT_METHODS.has(type)
        ? undefined
        : (payload?: unknown, options?: ActorCallOptions) => call({ type, payload }, options),
  });

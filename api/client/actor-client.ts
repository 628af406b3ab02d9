/** The typed client of one actor, over HTTP. */
import type { ActorCallOptions, ActorClient, AnyDurableActor, EventOf } from '../../entry/actor.ts';
import { callActor } from './actor-calls.ts';
import type { Connection } from './connection.ts';
import { invalidArgument } from './http-error.ts';
import { queryOf } from './request-parts.ts';
import { type EventSourceOf, subscribe } from './subscription.ts';

/** `await` and `JSON.stringify` look these up, which must not call the actor. */
const NOT_METHODS: ReadonlySet<string> = new Set(['then', 'toJSON']);

/** `track` gets each call, and returns what its caller awaits. */
export function actorClient<Actor extends AnyDurableActor>(
  connection: Connection,
  kind: Actor['kind'],
  key: string,
  track = (call: Promise<unknown>): Promise<unknown> => call,
): ActorClient<Actor> {
  const address = { kind, key };
  const source: EventSourceOf<EventOf<Actor>> = {
    address,
    pathOf: (after) => `/v1/actors/${encodeURIComponent(kind)}/events?${queryOf({ key, after })}`,
    decode: (event) => event as EventOf<Actor>,
  };
  return actorClientOf(kind, key, {
    call: (message, options) => track(callActor(connection, address, message, options)),
    events: (options = {}) => subscribe(connection, source, options),
  });
}

/** How a client reaches its actor. */
interface ActorTransport<Actor extends AnyDurableActor> extends Pick<ActorClient<Actor>, 'events'> {
  readonly call: (
    message: { readonly type: string; readonly payload: unknown },
    options?: ActorCallOptions,
  ) => Promise<unknown>;
}

/** Throws ARGUMENT_INVALID. */
export function actorClientOf<Actor extends AnyDurableActor>(
  kind: Actor['kind'],
  key: string,
  transport: ActorTransport<Actor>,
): ActorClient<Actor> {
  for (const [name, value] of Object.entries({ kind, key }))
    if (typeof value !== 'string' || value === '')
      throw invalidArgument(name, `${JSON.stringify(value)}`, 'a string that is not empty');
  const call = new Proxy({} as ActorClient<Actor>['call'], {
    get: (_, type) =>
      typeof type === 'symbol' || NOT_METHODS.has(type)
        ? undefined
        : (payload?: unknown, options?: ActorCallOptions) =>
            transport.call({ type, payload }, options),
  });
  return { kind, key, call, events: transport.events };
}

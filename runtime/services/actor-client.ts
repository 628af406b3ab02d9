/** The typed client of a durable actor, for the program that embeds the node. */

import { type ActorMessage, packArguments, readActorMessage } from '../../actors/index.ts';
import type {
  ActorCallOptions,
  ActorClient,
  ActorEventOptions,
  AnyDurableActor,
} from '../../contracts/authoring/actor/index.ts';
import {
  activeTrace,
  assertKnownOptions,
  type Json,
  knownOptions,
  type Result,
  readTraceHeaders,
  resultOf,
  unpackValue,
  valueIn,
} from '../../contracts/index.ts';
import { returnable } from '../../host/index.ts';
import type { ActorLocator } from './actor-locator.ts';

const CALL_OPTIONS = knownOptions<ActorCallOptions>({
  context: true,
  identity: true,
  idempotencyKey: true,
  timeoutMs: true,
});
const EVENT_OPTIONS = knownOptions<ActorEventOptions>({
  after: true,
  signal: true,
  onStatus: true,
});

/** @throws SkeinException with ARGUMENT_INVALID for an invalid kind, key or tenant. */
export function actorClient<Actor extends AnyDurableActor>(
  target: Pick<ActorMessage, 'skill' | 'key' | 'tenant'>,
  actors: ActorLocator & { readonly ask: (message: ActorMessage) => Promise<Result<Json>> },
): ActorClient<Actor> {
  const {
    skill: kind,
    key,
    tenant,
    timeoutMs,
  } = valueIn(readActorMessage({ ...target, type: 'any' }));
  const method =
    (type: string) =>
    async (input?: unknown, options: ActorCallOptions = {}): Promise<unknown> => {
      assertKnownOptions(type, CALL_OPTIONS, options);
      const callerTrace = readTraceHeaders(activeTrace());
      const traced = callerTrace && { callerTrace };
      const values = valueIn(packArguments({ payload: input, identity: options.identity }));
      const message = { ...target, type, ...traced, ...options, ...values };
      return unpackValue(valueIn(await actors.ask(message as ActorMessage)));
    };
  // `await` and `JSON.stringify` look up `then` and `toJSON`, which must not call the actor.
  const call = new Proxy(
    {},
    {
      get: (_, name) =>
        typeof name === 'string' && name !== 'then' && name !== 'toJSON' ? method(name) : undefined,
    },
  );
  const events = (options: ActorEventOptions = {}) => {
    assertKnownOptions('events', EVENT_OPTIONS, options);
    const { after, onStatus } = options;
    const { queries } = actors.virtual;
    // The position is read now, because a generator does not start before its first `next`.
    const position = resultOf(async () => {
      const stored = valueIn(await actors.locate({ kind, tenant, key }, { timeoutMs }));
      return { stored, last: after ?? valueIn(await queries.events(stored.kind, stored.key)).last };
    });
    return returnable(async function* (signal) {
      const { stored, last } = valueIn(await position);
      onStatus?.({ isConnected: true });
      for await (const event of queries.subscribe(stored.kind, stored.key, { after: last, signal }))
        yield { ...event, payload: unpackValue(event.payload) };
    }, options.signal);
  };
  return { kind, key, call, events } as ActorClient<Actor>;
}

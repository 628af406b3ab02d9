/**
 * The node's key-value store as an actor, so that skills on any thread share one store, and the
 * proxy that calls it.
 */
import { failure, type Json, type KeyValue } from '../../contracts/index.ts';
import {
  type ActorRef,
  type AskResult,
  type Detached,
  defineActor,
  type RefOf,
} from '../../kernel/index.ts';

interface PutRequest {
  readonly space: string;
  readonly key: string;
  readonly value: Json;
  readonly expectedRevision: number | null;
  /** Absent in requests from older nodes. */
  readonly expiresInMs?: number | null;
}

/**
 * Other nodes reach the store through a proxy actor. A malformed request from one must fail on its
 * own, and not count towards the restart limit.
 */
const guarded = async <T>(request: () => Promise<T>): Promise<T> => request();

/** Serves a node's key-value store to its other threads. */
export const kvActor = defineActor({
  kind: 'kv',
  initial: (store: KeyValue) => store,
  receive: {
    get: (store, at: { space: string; key: string }, ctx) =>
      ctx.replyLater(guarded(() => store.get(at.space, at.key))),
    put: (store, { space, key, value, ...terms }: PutRequest, ctx) => {
      const { expectedRevision, expiresInMs = null } = terms;
      const options = {
        ...(expectedRevision !== null && { expectedRevision }),
        ...(expiresInMs !== null && { expiresInMs }),
      };
      return ctx.replyLater(guarded(() => store.put(space, key, value, options)));
    },
    list: (
      store,
      { space, prefix, limit }: { space: string; prefix: string; limit: number },
      ctx,
    ) => ctx.replyLater(guarded(() => store.list(space, { prefix, limit }))),
    delete: (store, at: { space: string; key: string }, ctx) =>
      ctx.replyLater(guarded(() => store.delete(at.space, at.key))),
  },
});

/**
 * Returns a `KeyValue` that calls the actor. An unanswered request fails with JOURNAL_UNAVAILABLE.
 */
export function remoteKeyValue(ref: ActorRef, send: Detached): KeyValue {
  const kv = ref as RefOf<typeof kvActor>;
  const unwrap = <T>(answer: AskResult<T>) =>
    answer.kind === 'answered'
      ? answer.value
      : failure('JOURNAL_UNAVAILABLE', { reason: answer.error.message });
  return {
    get: async (space, key) => unwrap(await send.ask(kv, 'get', { space, key })),
    put: async (space, key, value, { expectedRevision = null, expiresInMs = null } = {}) =>
      unwrap(await send.ask(kv, 'put', { space, key, value, expectedRevision, expiresInMs })),
    delete: async (space, key) => unwrap(await send.ask(kv, 'delete', { space, key })),
    list: async (space, { prefix = '', limit = 100 } = {}) =>
      unwrap(await send.ask(kv, 'list', { space, prefix, limit })),
    close: async () => undefined,
  };
}
